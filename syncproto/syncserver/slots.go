package syncserver

import (
	"slices"
	"sync"
	"time"
)

const (
	// maxCatchUps is how many sessions may read and send a catch-up part concurrently. Each buffers up to
	// Config.PartSize, twice that during encoding, and they share the disk with sessions that are up to date.
	maxCatchUps = 16
	// maxSlotHoldTime is the longest time that a session holds a slot for one part, so that a replica on a
	// slow link does not block faster ones.
	maxSlotHoldTime = 5 * time.Second
)

// slots is a FIFO semaphore for catch-ups. A session acquires a slot for each part, so that all replicas
// take turns during a reconnect storm. The zero value is ready and safe for concurrent use.
type slots struct {
	mu      sync.Mutex // protects the rest
	inUse   int
	waiting []*slot
}

// A slot is a granted or pending request for the semaphore.
type slot struct {
	granted  chan struct{} // closed when the slot is granted
	released bool
}

// acquire requests a slot without blocking. The caller must release it.
func (s *slots) acquire() *slot {
	request := &slot{granted: make(chan struct{})}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = append(s.waiting, request)
	s.grantToWaiters()
	return request
}

// grantToWaiters grants free slots to waiting requests, oldest first. s.mu must be held.
func (s *slots) grantToWaiters() {
	for s.inUse < maxCatchUps && len(s.waiting) > 0 {
		close(s.waiting[0].granted)
		s.waiting = s.waiting[1:]
		s.inUse++
	}
}

// release frees a slot or cancels the request for it. It is idempotent.
func (s *slots) release(request *slot) {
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
