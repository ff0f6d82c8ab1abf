package simnet

import (
	"sync"
	"time"
)

// A condVar is a condition variable for the state that Network.mu guards. Unlike sync.Cond, it supports a
// deadline.
type condVar struct{ ch chan struct{} }

// wait releases mu until wake is called, the deadline until passes (if non-zero), or done is closed (if
// non-nil), and then reacquires it. The caller must recheck its condition, because every wakeup reaches
// all waiters.
func (c *condVar) wait(mu *sync.Mutex, until time.Time, done <-chan struct{}) {
	if c.ch == nil {
		c.ch = make(chan struct{})
	}
	changed := c.ch
	mu.Unlock()
	defer mu.Lock()
	var alarm <-chan time.Time
	if !until.IsZero() {
		t := time.NewTimer(time.Until(until))
		defer t.Stop()
		alarm = t.C
	}
	select {
	case <-changed:
	case <-alarm:
	case <-done:
	}
}

func (c *condVar) wake() {
	if c.ch != nil {
		close(c.ch)
		c.ch = nil
	}
}

// due reports whether t has been reached. The zero time is never due.
func due(t, now time.Time) bool { return !t.IsZero() && !t.After(now) }

// earliestTime returns the earliest non-zero time in ts.
func earliestTime(ts ...time.Time) time.Time {
	var earliest time.Time
	for _, t := range ts {
		if !t.IsZero() && (earliest.IsZero() || t.Before(earliest)) {
			earliest = t
		}
	}
	return earliest
}

func laterTime(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
