package holdfast

import (
	"sync"
	"time"
)

// event is a condition variable whose waiters also wake up at a deadline. The caller of each method
// holds the lock L.
type event struct {
	sync.Cond
	deadline time.Time // The zero value means that there is no deadline.
	timer    *time.Timer
}

// setDeadline also applies to the goroutines that are waiting already.
func (e *event) setDeadline(deadline time.Time) {
	e.deadline = deadline
	e.Broadcast()
}

func (e *event) expired() bool {
	return !e.deadline.IsZero() && time.Until(e.deadline) <= 0
}

// wait returns after a Broadcast or at the deadline. It may also return earlier.
func (e *event) wait() {
	if !e.deadline.IsZero() {
		if e.timer == nil {
			e.timer = time.AfterFunc(time.Until(e.deadline), e.wake)
		} else {
			e.timer.Reset(time.Until(e.deadline))
		}
	}
	e.Wait()
}

func (e *event) wake() {
	e.L.Lock()
	defer e.L.Unlock()
	e.Broadcast()
}

// stop wakes the waiters and stops the timer, which would otherwise keep the event in memory.
func (e *event) stop() {
	if e.timer != nil {
		e.timer.Stop()
	}
	e.Broadcast()
}
