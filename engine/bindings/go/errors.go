package holdfast

/*
#include <stdlib.h>

#include "holdfast/c.h"
*/
import "C"

import (
	"errors"
	"unsafe"
)

// IsUncertain reports whether err is or wraps an error reply after which the command may or may
// not have taken effect. A node of a cluster gives such a reply when its leader fails.
func IsUncertain(err error) bool { return hasErrorCode(err, C.HF_ERROR_UNCERTAIN) }

// IsUnavailable reports whether err is or wraps an error reply, such as CLUSTERDOWN or LOADING,
// which says that the command did not run and may work later.
func IsUnavailable(err error) bool { return hasErrorCode(err, C.HF_ERROR_UNAVAILABLE) }

func hasErrorCode(err error, code C.int) bool {
	for ; err != nil; err = errors.Unwrap(err) {
		text := C.CString(err.Error())
		found := C.hf_error_code(text)
		C.free(unsafe.Pointer(text))
		if found == code {
			return true
		}
	}
	return false
}
