package blobsync

import (
	"context"
	"sync"
	"time"
)

// A signal wakes any number of goroutines. The zero value is ready.
type signal struct {
	mu sync.Mutex
	c  chan struct{}
}

// next returns a channel that the next broadcast closes.
func (s *signal) next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.c == nil {
		s.c = make(chan struct{})
	}
	return s.c
}

func (s *signal) broadcast() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.c != nil {
		close(s.c)
		s.c = nil
	}
}

// notify wakes the receiver of a channel with a buffer of one.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// wait returns when ctx ends, wake delivers or the deadline passes. wake may be nil, and the deadline zero.
func wait(ctx context.Context, wake <-chan struct{}, deadline time.Time) {
	var timeout <-chan time.Time
	if !deadline.IsZero() {
		left := time.Until(deadline)
		if left <= 0 { // in virtual time, expired timers can crash the race detector: go.dev/issue/78156
			return
		}
		timeout = time.After(left)
	}
	select {
	case <-ctx.Done():
	case <-wake:
	case <-timeout:
	}
}

// earliest returns the earlier of two deadlines, where zero means never.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// A backoff doubles the delay between attempts. The zero value allows an attempt at once.
type backoff struct {
	delay   time.Duration
	retryAt time.Time
}

func (b *backoff) fail(limit time.Duration) {
	b.delay = min(max(2*b.delay, 500*time.Millisecond), limit)
	b.retryAt = time.Now().Add(b.delay)
}
