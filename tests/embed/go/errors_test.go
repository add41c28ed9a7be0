// This test classifies error replies.

package embed_test

import (
	"errors"
	"fmt"
	"testing"

	"holdfast"
)

func TestUncertainDiffersFromUnavailable(t *testing.T) {
	uncertain := errors.New("UNCERTAIN this node is no longer the leader")
	for _, each := range []struct {
		err                    error
		uncertain, unavailable bool
	}{
		{uncertain, true, false},
		{fmt.Errorf("counting: %w", uncertain), true, false},
		{errors.New("CLUSTERDOWN The cluster is down"), false, true},
		{errors.New("ERR syntax error"), false, false},
		{nil, false, false},
	} {
		if holdfast.IsUncertain(each.err) != each.uncertain ||
			holdfast.IsUnavailable(each.err) != each.unavailable {
			t.Errorf("%v is classified wrongly", each.err)
		}
	}
}
