package raftlog

import (
	"errors"
	"fmt"
	"sync"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/metrics"
	"github.com/hashicorp/raft-wal/verifier"
)

// A verifiedLog proves that what the masters have in their logs is what the
// leader logged. The leader seals each range between two marks with a checksum,
// which it takes before it writes them and keeps in the extensions of the second
// mark; every master reads the range back from its own disk and compares; see
// raft-wal's verifier. Any other outcome is told to failed.
//
// The verifier adds up what is stored and does not notice when some of that is
// replaced, so each time the end of the log is cut off another one begins, and
// what the former still says does not count.
type verifiedLog struct {
	Store
	isCheckpoint verifier.IsCheckpointFn
	failed       func(error)
	checked      func()

	mu      sync.Mutex // protects current; not held while reading or writing
	current *verifier.LogStore
}

// NewVerified wraps log so that each range between two checkpoints is read back and compared with the
// leader's checksum. It calls checked after a match and failed after anything else. The caller closes it.
func NewVerified(log Store, isCheckpoint verifier.IsCheckpointFn, checked func(), failed func(error)) Store {
	v := &verifiedLog{Store: log, isCheckpoint: isCheckpoint, checked: checked, failed: failed}
	v.begin()
	return v
}

// begin starts a verifier that has added up nothing yet.
func (v *verifiedLog) begin() {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.current != nil {
		v.current.Close() // ends its goroutine when that is through; it cannot close the log
	}
	var next *verifier.LogStore
	next = verifier.NewLogStore(struct{ raft.LogStore }{v.Store}, v.isCheckpoint,
		func(r verifier.VerificationReport) { v.report(next, r) }, &metrics.NoOpCollector{})
	v.current = next
}

func (v *verifiedLog) now() *verifier.LogStore {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.current
}

// StoreLog appends an entry.
func (v *verifiedLog) StoreLog(log *raft.Log) error { return v.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends entries and has a range verified behind each mark.
func (v *verifiedLog) StoreLogs(logs []*raft.Log) error { return v.now().StoreLogs(logs) }

// DeleteRange drops entries.
func (v *verifiedLog) DeleteRange(low, high uint64) error {
	last, err := v.LastIndex()
	if err != nil {
		return err
	}
	if high >= last {
		v.begin()
	}
	return v.Store.DeleteRange(low, high)
}

// Close ends the verifier and closes the log.
func (v *verifiedLog) Close() error {
	return errors.Join(v.now().Close(), v.Store.Close())
}

// report passes on what a verifier found. It cannot verify what is truncated by
// then, or what the log that closes will not read any more.
func (v *verifiedLog) report(by *verifier.LogStore, r verifier.VerificationReport) {
	mismatch := verifier.ErrChecksumMismatch("")
	switch {
	case by != v.now():
	case r.Err == nil:
		v.checked()
	case errors.As(r.Err, &mismatch):
		v.failed(fmt.Errorf("%w: %w", ErrDamaged, r.Err))
	case errors.Is(r.Err, verifier.ErrRangeMismatch), errors.Is(r.Err, raft.ErrLogNotFound), errors.Is(r.Err, wal.ErrClosed):
	default:
		v.failed(r.Err)
	}
}
