package holdfast

// #include "holdfast/c.h"
import "C"

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
	"unsafe"
)

// bufferSize limits the requests that Write queues, and the memory that an empty buffer keeps.
// Replies are not limited, because a client may write a whole pipeline before it reads.
const bufferSize = 256 << 10

// conn is a net.Conn whose other end is a session of the store.
//
// Only one thread may use a session at a time, and a call into C ignores deadlines. The session
// therefore belongs to the goroutine that runs serve, and Read and Write only use buffers.
type conn struct {
	session *C.hf_session
	freed   chan struct{} // It is closed once the session has been freed.

	writing sync.Mutex // It keeps the bytes of concurrent Write calls from being interleaved.

	mu        sync.Mutex
	requests  []byte       // These bytes have been written, but not yet fed to the session.
	replies   bytes.Buffer // These bytes have come from the session, but have not yet been read.
	readers   int          // This many Read calls are waiting for replies.
	blocked   bool         // A command such as BLPOP is waiting. Later requests wait for it.
	receiving bool         // serve is in hf_session_read.
	ended     bool         // The session has ended, for example because of QUIT.
	closed    bool
	work      sync.Cond // serve waits for it.
	readable  event
	writable  event
}

func newConn(session *C.hf_session) *conn {
	C.hf_session_set_protocol(session, 2) // A connection uses RESP2 until the client sends HELLO.
	c := &conn{session: session, freed: make(chan struct{})}
	c.work.L, c.readable.L, c.writable.L = &c.mu, &c.mu, &c.mu
	return c
}

// serve runs the requests and collects the replies until the connection ends. It then frees the
// session. As with a socket, requests that were written before Close still run unless they have to
// wait.
func (c *conn) serve() {
	var spare []byte
	c.mu.Lock()
	for !c.ended {
		switch {
		case len(c.requests) > 0 && !c.blocked:
			spare = c.feed(spare)
		case c.closed:
			c.ended = true
		case c.blocked || c.readers > 0 && c.replies.Len() == 0:
			c.receive()
		default:
			c.work.Wait()
		}
	}
	c.requests = nil
	c.writable.Broadcast()
	c.mu.Unlock()
	C.hf_session_free(c.session)
	close(c.freed)
}

// feed runs the queued requests. It releases c.mu meanwhile, so Write continues in the buffer
// spare. The result is the spare buffer for the next call.
func (c *conn) feed(spare []byte) []byte {
	requests := c.requests
	c.requests = spare
	c.writable.Broadcast()
	c.mu.Unlock()
	var replies *C.char
	var size C.size_t
	status := C.hf_session_feed(c.session, (*C.char)(unsafe.Pointer(&requests[0])),
		C.size_t(len(requests)), &replies, &size)
	c.mu.Lock()
	c.deliver(status, replies, size)
	return requests[:0]
}

// receive waits for the reply of a blocked command, for a push, or for hf_session_wake. It
// releases c.mu meanwhile.
func (c *conn) receive() {
	c.receiving = true
	c.mu.Unlock()
	var replies *C.char
	var size C.size_t
	status := C.hf_session_read(c.session, -1, &replies, &size)
	c.mu.Lock()
	c.receiving = false
	c.deliver(status, replies, size)
}

func (c *conn) deliver(status C.int, replies *C.char, size C.size_t) {
	c.replies.Write(unsafe.Slice((*byte)(unsafe.Pointer(replies)), size))
	c.blocked = status == C.HF_STREAM_WAITING
	c.ended = status == C.HF_STREAM_CLOSED
	if size > 0 || c.ended {
		c.readable.Broadcast()
	}
}

// Read implements net.Conn.
func (c *conn) Read(buffer []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for {
		switch {
		case c.closed:
			return 0, opError("read", net.ErrClosed)
		case c.readable.expired():
			return 0, opError("read", os.ErrDeadlineExceeded)
		case len(buffer) == 0:
			return 0, nil
		case c.replies.Len() > 0:
			return c.takeReplies(buffer), nil
		case c.ended:
			return 0, io.EOF
		}
		c.readers++
		c.work.Signal()
		c.readable.wait()
		c.readers--
	}
}

func (c *conn) takeReplies(buffer []byte) int {
	count := copy(buffer, c.replies.Next(len(buffer)))
	if c.replies.Len() == 0 && c.replies.Cap() > bufferSize {
		c.replies = bytes.Buffer{}
	}
	return count
}

// Write implements net.Conn.
func (c *conn) Write(data []byte) (int, error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	written := 0
	for {
		switch {
		case c.closed:
			return written, opError("write", net.ErrClosed)
		case c.writable.expired():
			return written, opError("write", os.ErrDeadlineExceeded)
		case c.ended:
			return written, opError("write", syscall.EPIPE)
		}
		written += c.queue(data[written:])
		if written == len(data) {
			return written, nil
		}
		c.writable.wait()
	}
}

// queue passes as much of data to serve as the buffer holds, and returns how much that was.
func (c *conn) queue(data []byte) int {
	if space := bufferSize - len(c.requests); len(data) > space {
		data = data[:space]
	}
	c.requests = append(c.requests, data...)
	c.work.Signal()
	if c.receiving && !c.blocked {
		C.hf_session_wake(c.session)
	}
	return len(data)
}

// Close implements net.Conn. If a command is blocked, Close waits until it has been cancelled, so
// that it cannot take an element that is pushed afterwards.
func (c *conn) Close() error {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return opError("close", net.ErrClosed)
	}
	c.closed = true
	c.work.Signal()
	c.readable.stop()
	c.writable.stop()
	if !c.ended { // Otherwise the session may have been freed.
		C.hf_session_wake(c.session)
	}
	blocked := c.blocked
	c.mu.Unlock()
	if blocked {
		<-c.freed
	}
	return nil
}

// SetDeadline implements net.Conn.
func (c *conn) SetDeadline(deadline time.Time) error {
	return c.setDeadline(deadline, &c.readable, &c.writable)
}

// SetReadDeadline implements net.Conn.
func (c *conn) SetReadDeadline(deadline time.Time) error {
	return c.setDeadline(deadline, &c.readable)
}

// SetWriteDeadline implements net.Conn.
func (c *conn) SetWriteDeadline(deadline time.Time) error {
	return c.setDeadline(deadline, &c.writable)
}

func (c *conn) setDeadline(deadline time.Time, events ...*event) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return opError("set", net.ErrClosed)
	}
	for _, e := range events {
		e.setDeadline(deadline)
	}
	return nil
}

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return address{} }

// RemoteAddr implements net.Conn.
func (c *conn) RemoteAddr() net.Addr { return address{} }

// address stands for both ends of a connection.
type address struct{}

func (address) Network() string { return "holdfast" }
func (address) String() string  { return "embedded" }

func opError(operation string, err error) error {
	return &net.OpError{Op: operation, Net: address{}.Network(), Addr: address{}, Err: err}
}
