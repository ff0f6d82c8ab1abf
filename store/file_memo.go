package store

import "sync/atomic"

// A memo caches a small value that nearly every read transaction needs, until the next commit to the file.
// Opening a bucket for such a value costs about as much as reading a record. It is safe for concurrent use.
type memo[T any] struct {
	latest atomic.Pointer[memoEntry[T]]
}

type memoEntry[T any] struct {
	version fileVersion
	value   T
}

// get returns the result of load, which must depend only on the contents of the file as t sees them. Errors
// are not cached.
func (m *memo[T]) get(t *transaction, load func() (T, error)) (T, error) {
	if t.Writable() {
		return load()
	}
	version := t.fileVersion()
	e := m.latest.Load()
	if e != nil && e.version == version {
		return e.value, nil
	}
	value, err := load()
	isOlder := e != nil && e.version.epoch == version.epoch && e.version.commit > version.commit
	if err == nil && !isOlder { // a slow transaction must not displace the value of all the others
		m.latest.Store(&memoEntry[T]{version, value})
	}
	return value, err
}
