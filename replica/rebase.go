package replica

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/store"
)

// A rebaser applies pending mutations on top of the base and writes the results to the overlay, in one
// journal transaction. It uses the same Decide function as the master.
type rebaser struct {
	j               *store.JournalTx
	tx              *store.Tx
	view            *trackingView
	node            crm.NodeID
	grants          siteGrants
	lineage         crm.Lineage // lineage of the base
	decidedSeq      crm.Seq     // mutations up to this one are in the base, even if they are still in the outbox
	confirmedSeq    crm.Seq     // the outbox is known to have no mutations up to this one
	confirmed       []crm.Seq   // the mutations that confirm moved to the tail
	needsCompaction bool        // a confirmed mutation must be redacted; see hasOrphans
}

func (r *Replica) newRebaser(j *store.JournalTx, tx *store.Tx) (*rebaser, error) {
	rd, err := store.NewReader(tx, j)
	if err != nil {
		return nil, err
	}
	f := &rebaser{j: j, tx: tx, view: newTrackingView(rd, r.cfg.Business), node: r.cfg.ID.Node}
	if f.grants, err = r.currentGrants(f); err != nil {
		return nil, err
	}
	f.lineage, err = tx.Lineage()
	return f, err
}

// decide evaluates m against the current base and overlay.
func (f *rebaser) decide(m *crm.Mutation) (crm.Decision, error) {
	f.view.reset()
	if slices.ContainsFunc(m.Guards, func(g crm.Guard) bool { return g.Field == crm.FieldCreatedAt || g.Field == crm.FieldUpdatedAt }) {
		f.view.deps[readKey(catchAllSubject)] = true // the masters correct these timestamps; see matchesOverlay
	}
	env := f.grants.decideEnv(m.HLC)
	env.Lineage, env.Business = f.lineage, f.view.business
	return decide.Decide(f.view, m, env)
}

// writeOverlay stores the records that the decision wrote, and passes its dependency keys to touch. Call it
// right after decide.
func (f *rebaser) writeOverlay(seq crm.Seq, dec crm.Decision, touch func(crm.Seq, map[store.RecordKey]bool) error) error {
	for _, rec := range dec.Writes {
		if err := f.j.PutOverlay(f.view.Schema(), rec); err != nil {
			return err
		}
		f.view.trackWrite(rec)
	}
	return touch(seq, f.view.dependencyKeys())
}

// confirm removes the mutations up to seq from the outbox, marks them as decided at or before rev, and
// returns the dependency keys of each.
func (f *rebaser) confirm(seq crm.Seq, rev crm.Rev) ([][]store.RecordKey, error) {
	var keys [][]store.RecordKey
	confirmed, err := f.pendingSeqs(seq)
	if err != nil {
		return nil, err
	}
	if f.needsCompaction, err = f.hasOrphans(seq); err != nil {
		return nil, err
	}
	if f.needsCompaction {
		if err := setNumber(f.j, metaCompact, uint64(rev)); err != nil {
			return nil, err
		}
	}
	f.confirmed = confirmed
	for _, s := range confirmed {
		touched, err := f.j.Untouch(s)
		if err != nil {
			return nil, err
		}
		keys = append(keys, touched)
	}
	_, err = f.j.ConfirmAfter(f.confirmedSeq, seq, rev)
	return keys, err
}

// hasOrphans reports whether any outbox mutation up to last must be redacted: it contains erased data, or
// it was applied and refers to a record that is not on this node. The second case happens when a record
// moves out before its creation is confirmed. The base never had the record, so nothing else triggers a
// scan of the tail.
func (f *rebaser) hasOrphans(last crm.Seq) (bool, error) {
	for e, err := range f.j.Outbox(f.confirmedSeq) {
		if err != nil || e.Seq > last {
			return false, err
		}
		o, _, err := f.tx.Outcome(f.node, e.Seq)
		if err != nil {
			return false, err
		}
		orphan, hasErasedData, err := redactionReasons(f.tx, e)
		if crm.CodeOf(err) == crm.CodeCorrupt {
			continue // the record exists and will be repaired
		}
		if applied := o.Kind == 0 || o.Applied(); hasErasedData || orphan && applied || err != nil {
			return err == nil, err
		}
	}
	return false, nil
}

// pendingSeqs returns the sequence numbers in the outbox up to last.
func (f *rebaser) pendingSeqs(last crm.Seq) ([]crm.Seq, error) {
	return f.firstPending(f.confirmedSeq, last, math.MaxInt)
}

// firstPending returns the first n sequence numbers in the outbox that are in (since, last].
func (f *rebaser) firstPending(since, last crm.Seq, n int) (out []crm.Seq, err error) {
	if n == 0 {
		return nil, nil
	}
	for e, err := range f.j.Outbox(since) {
		if err != nil || e.Seq > last || len(out) == n {
			return out, err
		}
		out = append(out, e.Seq)
	}
	return out, nil
}

// rebaseAll rebuilds the overlay from the whole outbox.
func (f *rebaser) rebaseAll() error {
	for _, k := range slices.Collect(f.j.OverlayKeys()) {
		if err := f.j.DropOverlay(f.view.Schema(), k.Entity, k.ID); err != nil {
			return err
		}
	}
	seqs, err := f.pendingSeqs(maxSeq)
	if err != nil {
		return err
	}
	for _, seq := range seqs {
		if err := f.reapply(seq); err != nil {
			return err
		}
	}
	return f.markCurrent()
}

// baseState identifies the contents of the base; see metaOverlayBase.
func (f *rebaser) baseState() ([]byte, error) {
	rev, err := f.tx.Rev()
	var b []byte
	for _, n := range []uint64{f.lineage.Timeline, uint64(rev), uint64(f.tx.CommitNumber())} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b, err
}

// markCurrent records that the overlay is up to date with the base, so that the next start need not rebuild it.
func (f *rebaser) markCurrent() error {
	state, err := f.baseState()
	if err != nil {
		return err
	}
	return f.j.SetMeta(metaOverlayBase, state)
}

// isCurrent reports whether the base is unchanged since markCurrent.
func (f *rebaser) isCurrent() bool {
	state, err := f.baseState()
	marked, markedErr := f.j.Meta(metaOverlayBase)
	return err == nil && markedErr == nil && bytes.Equal(state, marked)
}

const maxSeq = ^crm.Seq(0)

// reapply decides a pending mutation again. Its writes go to the overlay whatever the outcome, including
// the review item that explains a conflict or rejection.
func (f *rebaser) reapply(seq crm.Seq) error {
	e, where, err := f.j.Entry(seq)
	if err != nil {
		return err
	}
	if where != store.InOutbox || e.Redacted || seq <= f.decidedSeq {
		f.view.reset()
		_, err := f.j.Untouch(seq)
		return err
	}
	m, err := crm.DecodeMutation(e.Bytes)
	if err != nil {
		return fmt.Errorf("outbox entry %d: %w", seq, err)
	}
	dec, err := f.decide(m)
	if err != nil {
		return err
	}
	return f.writeOverlay(seq, dec, f.j.Touch)
}
