package concurrency

import (
	"slices"
	"sync"
)

// A Semaphore grants slots in the order of the requests. A caller can wait for its slot in a select statement.
// It is safe for concurrent use.
type Semaphore struct {
	Size int // the number of slots; constant

	mu      sync.Mutex // protects the rest
	inUse   int
	waiting []*Slot
}

// A Slot is a granted or pending request for the semaphore.
type Slot struct {
	granted  chan struct{}
	released bool
}

// Granted returns a channel that is closed when the slot is granted.
func (s *Slot) Granted() <-chan struct{} { return s.granted }

// Acquire requests a slot without blocking. The caller must release it.
func (s *Semaphore) Acquire() *Slot {
	request := &Slot{granted: make(chan struct{})}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = append(s.waiting, request)
	s.grantToWaiters()
	return request
}

// grantToWaiters grants free slots to waiting requests, oldest first. s.mu must be held.
func (s *Semaphore) grantToWaiters() {
	for s.inUse < s.Size && len(s.waiting) > 0 {
		close(s.waiting[0].granted)
		s.waiting = s.waiting[1:]
		s.inUse++
	}
}

// Release frees a slot or cancels the request for it. It is idempotent.
func (s *Semaphore) Release(request *Slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if request.released {
		return
	}
	request.released = true
	if i := slices.Index(s.waiting, request); i >= 0 {
		s.waiting = slices.Delete(s.waiting, i, i+1)
		return
	}
	s.inUse--
	s.grantToWaiters()
}
