package main

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// waitTimes are the times from when something was due until it had finished.
type waitTimes []time.Duration

// percentile returns 0 if there are no times. p is less than 100.
func (t waitTimes) percentile(p int) time.Duration {
	if len(t) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(t))[len(t)*p/100]
}

func (t waitTimes) String() string {
	return "p50 " + formatDuration(t.percentile(50)) + ", p99 " + formatDuration(t.percentile(99))
}

// A dayLog collects the results of all users. Its methods are safe for concurrent use.
type dayLog struct {
	events atomic.Int64

	mu           sync.Mutex
	actions      waitTimes
	routes       map[string]waitTimes
	failures     int
	firstFailure error
}

// discardTimes ends the warm-up. Its failures still count.
func (l *dayLog) discardTimes() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.actions, l.routes = nil, nil
	l.events.Store(0)
}

func (l *dayLog) addAction(took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.actions = append(l.actions, took)
}

func (l *dayLog) actionsFrom(i int) waitTimes {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.actions[i:])
}

func (l *dayLog) addRequest(route string, took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.routes == nil {
		l.routes = map[string]waitTimes{}
	}
	l.routes[route] = append(l.routes[route], took)
}

func (l *dayLog) fail(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failures, l.firstFailure = l.failures+1, cmp.Or(l.firstFailure, err)
}

func (l *dayLog) failureCount() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failures
}
