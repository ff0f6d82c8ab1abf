package store

import (
	"context"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
)

// MaxUnreadChanges limits the changes buffered for one subscriber.
const MaxUnreadChanges = 1024

// Subscribers broadcasts a node's changes to its subscribers. The zero value is ready to use, and it is
// safe for concurrent use.
type Subscribers struct {
	mu   sync.Mutex               // protects subs; nothing blocks while it is held
	subs map[chan crm.Change]bool // open channels
}

// Subscribe returns a channel of future changes. It is closed when ctx ends, or earlier if more than
// MaxUnreadChanges changes are unread. In that case the subscriber has missed changes and must reload its
// data.
func (s *Subscribers) Subscribe(ctx context.Context) <-chan crm.Change {
	c := make(chan crm.Change, MaxUnreadChanges)
	s.mu.Lock()
	if s.subs == nil {
		s.subs = map[chan crm.Change]bool{}
	}
	s.subs[c] = true
	s.mu.Unlock()
	context.AfterFunc(ctx, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.drop(c)
	})
	return c
}

// drop unsubscribes and closes c, unless that was already done. The caller must hold s.mu.
func (s *Subscribers) drop(c chan crm.Change) {
	if s.subs[c] {
		delete(s.subs, c)
		close(c)
	}
}

// Publish sends the changes to every subscriber in order. A subscriber without buffer space for all of
// them is disconnected, so none misses a change silently.
func (s *Subscribers) Publish(list []crm.Change) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.subs {
		if len(list) > cap(c)-len(c) {
			s.drop(c)
			continue
		}
		for _, ch := range list {
			c <- ch
		}
	}
}
