package sqlengine

import "sync/atomic"

// A Pool is an amount of memory that statements share. It is safe for concurrent use.
type Pool struct {
	Limit int64 // bytes
	used  atomic.Int64
}

// A Reservation is the part of a Pool that one statement or result uses.
type Reservation struct {
	Pool  *Pool
	bytes int64
}

var errOutOfMemory = &Error{stateOutOfMemory, "the SQL endpoint's memory limit was reached; select fewer columns or rows, close open cursors, or raise the node's sql.memory_mb"}

// Grow reserves more bytes, or returns an *Error if the pool does not have them.
func (r *Reservation) Grow(bytes int) error {
	if r.Pool.used.Add(int64(bytes)) > r.Pool.Limit {
		r.Pool.used.Add(-int64(bytes))
		return errOutOfMemory
	}
	r.bytes += int64(bytes)
	return nil
}

// Release returns everything to the pool.
func (r *Reservation) Release() {
	r.Pool.used.Add(-r.bytes)
	r.bytes = 0
}

// rowBytes estimates the memory of a row, including the record ID that the caller keeps for it.
func rowBytes(row []Value) int {
	n := 48 + 16*len(row)
	for _, v := range row {
		if s, ok := v.(string); ok {
			n += 24 + len(s)
		} else if v != nil {
			n += 8
		}
	}
	return n
}
