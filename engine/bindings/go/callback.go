package holdfast

// #include <stdint.h>
// #include <stdlib.h>
import "C"

import (
	"runtime/cgo"
	"unsafe"
)

// callback lets the C library call a Go function. C must not keep Go pointers, so the context that
// it passes back is C memory that holds a handle of the function. The zero value has no function.
type callback struct {
	context unsafe.Pointer
}

func newCallback(function any) callback {
	context := C.malloc(C.sizeof_uintptr_t)
	*(*cgo.Handle)(context) = cgo.NewHandle(function)
	return callback{context}
}

// free may be called once the library no longer calls the function.
func (c callback) free() {
	if c.context != nil {
		(*cgo.Handle)(c.context).Delete()
		C.free(c.context)
	}
}

//export holdfastOnLog
func holdfastOnLog(context unsafe.Pointer, level C.int, line *C.char) {
	log := (*cgo.Handle)(context).Value().(func(LogLevel, string))
	log(LogLevel(level), C.GoString(line))
}

//export holdfastOnShutdown
func holdfastOnShutdown(context unsafe.Pointer) {
	// Listener.Close holds its lock while it waits for this call. The function may call Close too,
	// so it has to run in another goroutine.
	go (*cgo.Handle)(context).Value().(func())()
}
