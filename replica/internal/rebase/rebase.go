package rebase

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

// metaOverlayBase is the journal key of the base that the overlay was last updated for: its timeline, revision and
// commit number, 8 bytes each.
const metaOverlayBase = "replica/overlay"

// A Rebaser applies pending mutations on top of the base and writes the results to the overlay, in one journal
// transaction. After an error from a method that writes, the transaction must be rolled back.
type Rebaser struct {
	j          *store.JournalTx
	tx         *store.Tx
	view       *trackingView
	env        decide.Env
	decidedSeq crm.Seq // mutations up to this one are in the base, even if they are still in the outbox
}

// New returns a Rebaser that is valid while both transactions are open. rd must read the overlay in j over the base
// in tx. env is the environment of every decision, except that its Rev and HLC are ignored.
func New(j *store.JournalTx, tx *store.Tx, rd *store.Reader, env decide.Env) *Rebaser {
	return &Rebaser{j: j, tx: tx, view: newTrackingView(rd), env: env}
}

// Reader returns the base with the overlay as written so far. Reads through it are not dependencies of any mutation.
func (rb *Rebaser) Reader() *store.Reader { return rb.view.Reader }

// Lineage returns the lineage that mutations are decided in.
func (rb *Rebaser) Lineage() crm.Lineage { return rb.env.Lineage }

// Decide evaluates m against the current base and overlay. It writes nothing.
func (rb *Rebaser) Decide(m *crm.Mutation) (crm.Decision, error) {
	rb.view.reset()
	if slices.ContainsFunc(m.Guards, func(g crm.Guard) bool { return g.Field == crm.FieldCreatedAt || g.Field == crm.FieldUpdatedAt }) {
		rb.view.deps[readKey(timestampsSubject)] = true // the masters correct these timestamps; see matchesOverlay
	}
	env := rb.env
	env.Rev, env.HLC = crm.Pending, m.HLC
	return decide.Decide(rb.view, m, env)
}

// Add writes the result of the last call of Decide to the overlay. seq must be new in the outbox.
func (rb *Rebaser) Add(seq crm.Seq, dec crm.Decision) error {
	return rb.writeOverlay(seq, dec, rb.j.TouchNew)
}

// writeOverlay stores the records that the decision wrote, and passes its dependency keys to touch. Call it
// right after Decide.
func (rb *Rebaser) writeOverlay(seq crm.Seq, dec crm.Decision, touch func(crm.Seq, map[store.RecordKey]bool) error) error {
	for _, rec := range dec.Writes {
		if err := rb.j.PutOverlay(rb.view.Schema(), rec); err != nil {
			return err
		}
		rb.view.trackWrite(rec)
	}
	return touch(seq, rb.view.dependencyKeys())
}

// Pending returns the sequence numbers in the outbox that are in (since, last].
func Pending(j *store.JournalTx, since, last crm.Seq) ([]crm.Seq, error) {
	return firstPending(j, since, last, math.MaxInt)
}

// firstPending returns the first n sequence numbers in the outbox that are in (since, last].
func firstPending(j *store.JournalTx, since, last crm.Seq, n int) (out []crm.Seq, err error) {
	if n == 0 {
		return nil, nil
	}
	for e, err := range j.Outbox(since) {
		if err != nil || e.Seq > last || len(out) == n {
			return out, err
		}
		out = append(out, e.Seq)
	}
	return out, nil
}

// Rebuild rebuilds the overlay from the whole outbox.
func (rb *Rebaser) Rebuild() error {
	for _, k := range slices.Collect(rb.j.OverlayKeys()) {
		if err := rb.j.DropOverlay(rb.view.Schema(), k.Entity, k.ID); err != nil {
			return err
		}
	}
	if err := rb.reapplyAfter(0); err != nil {
		return err
	}
	return rb.MarkCurrent()
}

// reapplyAfter reapplies the mutations after since, in order.
func (rb *Rebaser) reapplyAfter(since crm.Seq) error {
	seqs, err := Pending(rb.j, since, maxSeq)
	if err != nil {
		return err
	}
	for _, seq := range seqs {
		if err := rb.reapply(seq); err != nil {
			return err
		}
	}
	return nil
}

// baseState identifies the contents of the base; see metaOverlayBase.
func (rb *Rebaser) baseState() ([]byte, error) {
	rev, err := rb.tx.Rev()
	var b []byte
	for _, n := range []uint64{rb.env.Lineage.Timeline, uint64(rev), uint64(rb.tx.CommitNumber())} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b, err
}

// MarkCurrent records that the overlay is up to date with the base, so that the next start need not rebuild it.
func (rb *Rebaser) MarkCurrent() error {
	state, err := rb.baseState()
	if err != nil {
		return err
	}
	return rb.j.SetMeta(metaOverlayBase, state)
}

// IsCurrent reports whether the base is unchanged since MarkCurrent.
func (rb *Rebaser) IsCurrent() bool {
	state, err := rb.baseState()
	marked, markedErr := rb.j.Meta(metaOverlayBase)
	return err == nil && markedErr == nil && bytes.Equal(state, marked)
}

const maxSeq = ^crm.Seq(0)

// reapply decides a pending mutation again. Its writes go to the overlay whatever the outcome, including
// the review item that explains a conflict or rejection.
func (rb *Rebaser) reapply(seq crm.Seq) error {
	e, where, err := rb.j.Entry(seq)
	if err != nil {
		return err
	}
	if where != store.InOutbox || e.Redacted || seq <= rb.decidedSeq {
		rb.view.reset()
		_, err := rb.j.Untouch(seq)
		return err
	}
	m, err := crm.DecodeMutation(e.Bytes)
	if err != nil {
		return fmt.Errorf("outbox entry %d: %w", seq, err)
	}
	dec, err := rb.Decide(m)
	if err != nil {
		return err
	}
	return rb.writeOverlay(seq, dec, rb.j.Touch)
}
