package replica

import (
	"iter"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A History reads the node's own durable edits from the journal: the pending ones, and the committed ones that no
// backup of the masters covers yet. It never delays a commit, and is safe for concurrent use.
type History struct {
	files *files
	state *state
}

// Version changes when edits have been redacted, renumbered or backdated. It starts at 0 in each process.
func (h History) Version() uint64 { return h.files.historyVersion.Load() }

// ClockOffset returns how far the masters' clock was ahead when it was last measured, or 0 if it has not been.
func (h History) ClockOffset() time.Duration { return h.state.clockOffset() }

// Span returns the range of the edits: after start, up to end. Renumbering can leave unused numbers in it.
func (h History) Span() (start, end crm.Seq, err error) {
	end = h.state.position().lastSeq
	err = h.files.journal.View(func(j *store.JournalTx) error {
		first, found, err := entryAfter(j, 0)
		if start = end; found {
			start = min(end, first.Seq-1)
		}
		return err
	})
	return start, end, err
}

// Includes reports whether the edit seq has the given chain hash, or is older than the journal.
func (h History) Includes(seq crm.Seq, chain crm.ChainHash) (ok bool, err error) {
	if start, _, err := h.Span(); err != nil || seq <= start {
		return err == nil, err
	}
	err = h.files.journal.View(func(j *store.JournalTx) error {
		e, where, err := j.Entry(seq)
		ok = err == nil && where != store.Nowhere && e.Chain == chain
		return err
	})
	return ok, err
}

// After returns the edits after seq, until they have at least maxBytes. Their Bytes are those that a push would send.
func (h History) After(seq crm.Seq, maxBytes int) (out []store.Entry, err error) {
	end := h.state.position().lastSeq
	if err := h.files.journal.RecoverSync(); err != nil {
		return nil, err // a crash could still lose the newest edits, and their numbers would be used again
	}
	err = h.files.journal.View(func(j *store.JournalTx) error {
		for _, entries := range []iter.Seq2[store.Entry, error]{j.Tail(seq), j.Outbox(seq)} {
			for e, err := range entries {
				if err == nil && e.Redacted {
					e.Bytes, err = placeholderOf(j, e)
				}
				if err != nil || e.Seq > end || maxBytes <= 0 {
					return err
				}
				out, maxBytes = append(out, e), maxBytes-len(e.Bytes)
			}
		}
		return nil
	})
	return out, err
}

// placeholderOf is like redactedPlaceholder, with the previous chain hash that the journal has.
func placeholderOf(j *store.JournalTx, e store.Entry) ([]byte, error) {
	if e.Prev != (crm.ChainHash{}) {
		return redactedPlaceholder(j, e, e.Prev)
	}
	previous, _, err := j.Entry(e.Seq - 1)
	if err != nil {
		return nil, err
	}
	return redactedPlaceholder(j, e, previous.Chain)
}
