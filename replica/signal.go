package replica

import "sync"

// A signal wakes all goroutines that wait for a state change. To avoid missing a change, a waiter first
// gets the channel, then checks the state, and only then waits.
type signal struct {
	mu sync.Mutex    // protects ch
	ch chan struct{} // closed by fire; nil until someone waits
}

func (s *signal) wait() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ch == nil {
		s.ch = make(chan struct{})
	}
	return s.ch
}

func (s *signal) fire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ch != nil {
		close(s.ch)
		s.ch = nil
	}
}

// wakeups lets any part of the node wake the loops of Run without depending on them; see notify.
type wakeups struct {
	send     chan struct{} // the session may have something to send
	repair   chan struct{} // the session may need to request a repair
	maintain chan struct{} // purged data may still be in free pages, or the journal is corrupt
}

func newWakeups() wakeups {
	return wakeups{send: make(chan struct{}, 1), repair: make(chan struct{}, 1), maintain: make(chan struct{}, 1)}
}

// notify signals a channel of capacity 1 without blocking.
func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
