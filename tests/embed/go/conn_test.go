// These tests check the contract of net.Conn.

package embed_test

import (
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"holdfast"
)

// dial returns a connection to a new store, and a client of the same store.
func dial(t *testing.T) (net.Conn, *redis.Client) {
	store := open(t, "", nil)
	return dialStore(t, store), connect(t, redis.Options{Dialer: store.Dial})
}

func dialStore(t *testing.T, store *holdfast.Store) net.Conn {
	t.Helper()
	conn, err := store.Dial(ctx, "", "")
	must(t, err)
	return conn
}

func send(t *testing.T, conn net.Conn, requests string) {
	t.Helper()
	_, err := io.WriteString(conn, requests)
	must(t, err)
}

func expect(t *testing.T, conn net.Conn, want string) {
	t.Helper()
	must(t, conn.SetReadDeadline(time.Now().Add(patience)))
	got := make([]byte, len(want))
	_, err := io.ReadFull(conn, got)
	must(t, err)
	equal(t, string(got), want)
}

func errorIs(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got the error %v, want %v", err, want)
	}
}

// inBackground starts a Read or a Write, and returns the channel that receives its error.
func inBackground(call func([]byte) (int, error), buffer []byte) <-chan error {
	result := make(chan error, 1)
	go func() {
		_, err := call(buffer)
		result <- err
	}()
	return result
}

// manyPings is longer than the buffer of a connection.
var manyPings = []byte(strings.Repeat("PING\r\n", 100_000))

func TestRequestsMayBeSplitAnywhere(t *testing.T) {
	conn, _ := dial(t)
	for _, part := range "*2\r\n$4\r\nECHO\r\n$2\r\nhi\r\nGET missing\r\n" {
		send(t, conn, string(part))
	}
	expect(t, conn, "$2\r\nhi\r\n$-1\r\n")
}

func TestPastDeadlineFailsCallsUntilItIsChanged(t *testing.T) {
	conn, _ := dial(t)
	send(t, conn, "PING\r\n")
	must(t, conn.SetDeadline(time.Now().Add(-time.Second)))
	errorIs(t, <-inBackground(conn.Read, make([]byte, 1)), os.ErrDeadlineExceeded)
	errorIs(t, <-inBackground(conn.Write, []byte("ECHO no\r\n")), os.ErrDeadlineExceeded)
	must(t, conn.SetDeadline(time.Time{}))
	send(t, conn, "ECHO yes\r\n")
	expect(t, conn, "+PONG\r\n$3\r\nyes\r\n")
}

func TestDeadlinesAndWritesDoNotEndABlockedCommand(t *testing.T) {
	conn, rdb := dial(t)
	read := inBackground(conn.Read, make([]byte, 1))
	send(t, conn, "BLPOP jobs 0\r\n")
	awaitBlocked(t, rdb, 1)
	write := inBackground(conn.Write, manyPings)
	must(t, conn.SetDeadline(time.Now().Add(20*time.Millisecond)))
	errorIs(t, <-read, os.ErrDeadlineExceeded)
	errorIs(t, <-write, os.ErrDeadlineExceeded)
	must(t, rdb.RPush(ctx, "jobs", "a").Err())
	expect(t, conn, "*2\r\n$4\r\njobs\r\n$1\r\na\r\n")
}

// A Write ends the wait for pushes. That wake-up must neither be lost nor end the command.
func TestWriteDuringReadStartsABlockingCommand(t *testing.T) {
	conn, rdb := dial(t)
	const reply = "*2\r\n$4\r\njobs\r\n$1\r\na\r\n"
	for i := 0; i < 300; i++ {
		got := make([]byte, len(reply))
		read := inBackground(func(b []byte) (int, error) { return io.ReadFull(conn, b) }, got)
		time.Sleep(time.Duration(i%30) * time.Microsecond)
		send(t, conn, "BLPOP jobs 0\r\n")
		awaitBlocked(t, rdb, 1)
		must(t, rdb.RPush(ctx, "jobs", "a").Err())
		must(t, <-read)
		equal(t, string(got), reply)
	}
}

func TestDeadlineAppliesWhileAScriptRuns(t *testing.T) {
	store := open(t, "", &holdfast.Options{Settings: map[string]string{"busy-reply-threshold": "1"}})
	rdb := connect(t, redis.Options{Dialer: store.Dial})
	must(t, rdb.Ping(ctx).Err())
	conn := dialStore(t, store)
	send(t, conn, "EVAL \"while true do end\" 0\r\n")
	must(t, conn.SetReadDeadline(time.Now().Add(10*time.Millisecond)))
	errorIs(t, <-inBackground(conn.Read, make([]byte, 1)), os.ErrDeadlineExceeded)
	eventually(t, "the script is killed", func() bool { return rdb.ScriptKill(ctx).Err() == nil })
	expect(t, conn, "-ERR Script killed")
}

func TestCloseEndsReadWriteAndABlockedCommand(t *testing.T) {
	conn, rdb := dial(t)
	send(t, conn, "PING\r\nBLPOP jobs 0\r\nSET after 1\r\n")
	expect(t, conn, "+PONG\r\n")
	awaitBlocked(t, rdb, 1)
	read := inBackground(conn.Read, make([]byte, 1))
	write := inBackground(conn.Write, manyPings)
	must(t, conn.Close())
	must(t, rdb.RPush(ctx, "jobs", "kept").Err())
	errorIs(t, <-read, net.ErrClosed)
	errorIs(t, <-write, net.ErrClosed)
	errorIs(t, conn.Close(), net.ErrClosed)
	errorIs(t, conn.SetDeadline(time.Time{}), net.ErrClosed)
	equal(t, rdb.LPop(ctx, "jobs").Val(), "kept")
	equal(t, rdb.Get(ctx, "after").Err(), redis.Nil)
}

func TestRequestsThatWereWrittenBeforeCloseRun(t *testing.T) {
	conn, rdb := dial(t)
	send(t, conn, "SET key value\r\n")
	must(t, conn.Close())
	eventually(t, "the key is set", func() bool { return rdb.Get(ctx, "key").Val() == "value" })
}

func TestQuitAndProtocolErrorsEndTheConnection(t *testing.T) {
	store := open(t, "", nil)
	for requests, replies := range map[string]string{
		"QUIT\r\nPING\r\n": "+OK\r\n",
		"*1\r\n?\r\n":      "-ERR Protocol error: expected '$', got '?'\r\n",
	} {
		conn := dialStore(t, store)
		send(t, conn, requests)
		got, err := io.ReadAll(conn)
		must(t, err)
		equal(t, string(got), replies)
		errorContains(t, <-inBackground(conn.Write, []byte("PING\r\n")), "broken pipe")
		must(t, conn.Close())
	}
}

func TestConcurrentWritesAreNotInterleaved(t *testing.T) {
	conn, _ := dial(t)
	request := "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1000000\r\n" + strings.Repeat("v", 1_000_000) + "\r\n"
	var writes []<-chan error
	for i := 0; i < 8; i++ {
		writes = append(writes, inBackground(conn.Write, []byte(request)))
	}
	expect(t, conn, strings.Repeat("+OK\r\n", len(writes)))
	for _, write := range writes {
		must(t, <-write)
	}
}
