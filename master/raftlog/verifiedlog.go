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

// A verifiedLog checks that each master's stored log matches what the leader logged, using raft-wal's
// verifier. The leader computes a checksum of each range between two checkpoints before writing it, and
// stores that in the extensions of the second checkpoint. Every master reads the range back from its own
// disk and compares. Any result other than a match is reported to onFailure.
//
// The verifier keeps a running checksum and does not notice replaced entries. So whenever the tail of the
// log is truncated, a new verifier starts and reports from the old one are ignored.
type verifiedLog struct {
	Store
	isCheckpoint verifier.IsCheckpointFn
	onFailure    func(error)
	onVerified   func()

	mu      sync.Mutex // protects current; not held while reading or writing
	current *verifier.LogStore
}

// NewVerified wraps log so that each range between two checkpoints is read back and compared with the
// leader's checksum. It calls onVerified after a match and onFailure after anything else. The caller
// closes it.
func NewVerified(log Store, isCheckpoint verifier.IsCheckpointFn, onVerified func(), onFailure func(error)) Store {
	v := &verifiedLog{Store: log, isCheckpoint: isCheckpoint, onVerified: onVerified, onFailure: onFailure}
	v.resetVerifier()
	return v
}

// resetVerifier starts a new verifier with an empty running checksum.
func (v *verifiedLog) resetVerifier() {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.current != nil {
		v.current.Close() // stops its goroutine once that is idle; it does not close the log
	}
	var next *verifier.LogStore
	next = verifier.NewLogStore(struct{ raft.LogStore }{v.Store}, v.isCheckpoint,
		func(r verifier.VerificationReport) { v.report(next, r) }, &metrics.NoOpCollector{})
	v.current = next
}

func (v *verifiedLog) currentVerifier() *verifier.LogStore {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.current
}

// StoreLog appends an entry.
func (v *verifiedLog) StoreLog(log *raft.Log) error { return v.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends entries. Each checkpoint triggers verification of the range before it.
func (v *verifiedLog) StoreLogs(logs []*raft.Log) error { return v.currentVerifier().StoreLogs(logs) }

// DeleteRange removes the entries from low to high, inclusive. If that includes the last entry, it starts
// a new verifier.
func (v *verifiedLog) DeleteRange(low, high uint64) error {
	last, err := v.LastIndex()
	if err != nil {
		return err
	}
	if high >= last {
		v.resetVerifier()
	}
	return v.Store.DeleteRange(low, high)
}

// Close stops the verifier and closes the log.
func (v *verifiedLog) Close() error {
	return errors.Join(v.currentVerifier().Close(), v.Store.Close())
}

// report handles a verifier's result. It ignores ranges that could not be read because they were truncated
// or the log is closing.
func (v *verifiedLog) report(source *verifier.LogStore, r verifier.VerificationReport) {
	mismatch := verifier.ErrChecksumMismatch("")
	switch {
	case source != v.currentVerifier():
	case r.Err == nil:
		v.onVerified()
	case errors.As(r.Err, &mismatch):
		v.onFailure(fmt.Errorf("%w: %w", ErrCorrupt, r.Err))
	case errors.Is(r.Err, verifier.ErrRangeMismatch), errors.Is(r.Err, raft.ErrLogNotFound), errors.Is(r.Err, wal.ErrClosed):
	default:
		v.onFailure(r.Err)
	}
}
