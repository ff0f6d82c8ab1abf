// Package concurrency limits how many operations each caller has in progress, contains their panics, and pauses
// background loops. It also has a semaphore and a concurrent map.
package concurrency

import (
	"context"
	"errors"
	"sync"
	"time"
)

// ErrLimit means that an operation did not get a turn: the queue was full, or the wait timed out.
var ErrLimit = errors.New("concurrency limit exceeded")

// A Limiter limits concurrent operations per key. It is safe for concurrent use, and uses no memory for a key
// without operations. Set the fields before first use.
type Limiter struct {
	Running int           // operations that may run at once; at least 1
	Waiting int           // further operations that may wait for a turn, in order of arrival
	Timeout time.Duration // how long an operation may wait for a turn and for the budget
	Budget  *Budget       // shared by all keys; an operation that has a turn also waits for it; may be nil

	mu     sync.Mutex
	queues map[string]*queue
}

type queue struct {
	running    chan struct{} // one element per running operation
	operations int           // running and waiting; protected by Limiter.mu
}

// Do calls fn when the key has a turn, and returns its error. If fn is not called, the error is [ErrLimit] or
// that of ctx.
func (l *Limiter) Do(ctx context.Context, key string, fn func() error) error {
	release, err := l.Acquire(ctx, key)
	if err != nil {
		return err
	}
	defer release()
	return fn()
}

// Acquire waits until the key has a turn. The caller must call release exactly once to end it. The error is [ErrLimit]
// or that of ctx.
func (l *Limiter) Acquire(ctx context.Context, key string) (release func(), err error) {
	q := l.join(key)
	if q == nil {
		return nil, ErrLimit
	}
	if err := l.awaitTurn(ctx, q); err != nil {
		l.leave(key, q)
		return nil, err
	}
	return func() {
		<-q.running
		l.leave(key, q)
	}, nil
}

// awaitTurn adds an element to q.running, unless it returns an error.
func (l *Limiter) awaitTurn(ctx context.Context, q *queue) (err error) {
	deadline := time.Now().Add(l.Timeout)
	select {
	case q.running <- struct{}{}:
	default:
		select {
		case q.running <- struct{}{}:
		case <-time.After(l.Timeout):
			return ErrLimit
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	delay := l.Budget.delay()
	if delay <= 0 {
		return nil
	}
	select {
	case <-time.After(delay):
		return nil
	case <-time.After(time.Until(deadline)):
		err = ErrLimit
	case <-ctx.Done():
		err = ctx.Err()
	}
	<-q.running
	return err
}

// join adds an operation to the key's queue. It returns nil if the queue is full.
func (l *Limiter) join(key string) *queue {
	l.mu.Lock()
	defer l.mu.Unlock()
	q := l.queues[key]
	if q == nil {
		if l.queues == nil {
			l.queues = map[string]*queue{}
		}
		q = &queue{running: make(chan struct{}, l.Running)}
		l.queues[key] = q
	}
	if q.operations == l.Running+l.Waiting {
		return nil
	}
	q.operations++
	return q
}

func (l *Limiter) leave(key string, q *queue) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if q.operations--; q.operations == 0 {
		delete(l.queues, key)
	}
}
