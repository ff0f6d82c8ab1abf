package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// salvage brings a journal in which something is damaged back to use, as far as that
// takes no guess. The journal holds what exists nowhere else, so what cannot be read
// is told of by name and never replaced by something like it.
//
// Simple version: the overlay is made anew from the outbox, and an edit that cannot
// be read is given up: its number goes to the masters with the chain hash that it
// left, they reject it, and what is behind it goes on. What complicates it:
//
//   - The chain hash is a second checksum, over the Mutation alone. Where it is
//     right only what stands beside the Mutation was hit, and nothing is lost.
//   - The hash after a Mutation that is given up must be the one that was made of it:
//     the masters may have it already. It is believed where it stands a second time,
//     in the Mutation behind it or in the identity.
//   - A decided edit is only asked for by masters that were restored from a backup.
//     One whose hash is not known is dropped. The base knows of some in the outbox
//     that they are decided.
//
// A journal of which that makes no sound one stays in doubt: a person must decide.
func (r *Replica) salvage(ctx context.Context) error {
	if r.journalSound() == nil {
		return nil
	}
	s := &salvager{r: r}
	if err := r.folding(func(bool) error { return r.journal.Update(s.all) }); err != nil {
		return err
	}
	s.tell()
	if err := r.reconcile(); err != nil {
		return err
	}
	if err := r.verifyJournal(ctx); err != nil {
		return err
	}
	nudge(r.kick) // what waited behind it is sent
	return r.readOutbox()
}

// verifyJournal reads all of the journal, and takes edits again if it is sound.
func (r *Replica) verifyJournal(ctx context.Context) error {
	const budget = 10_000 // entries
	for at, first := []byte(nil), true; first || at != nil; first = false {
		next, n, err := r.journal.Scrub(ctx, at, budget)
		if err != nil || len(n) > 0 {
			return err
		}
		at = next
	}
	r.trustJournal()
	return nil
}

// A salvager goes through the entries of a journal that cannot be read.
type salvager struct {
	r     *Replica
	j     *store.JTx
	id    store.Identity
	upTo  crm.Seq // decided, as the base says
	list  []store.Unreadable
	whole []crm.Seq // nothing of them is lost
	gone  []crm.Seq // decided
	lost  []givenUp
	keys  int // idempotency keys that were dropped
}

// A givenUp is an edit whose bytes are damaged, as far as the overlay shows what it
// was.
type givenUp struct {
	seq     crm.Seq
	changes []Loss
}

// all mends what can be mended, in one transaction: nobody sees the overlay without
// what is pending.
func (s *salvager) all(j *store.JTx) error {
	*s = salvager{r: s.r, j: j}
	if err := s.entries(); err != nil {
		return err
	}
	var err error
	if s.keys, err = j.DropDamagedKeys(); err != nil {
		return err
	}
	if err := j.ClearOverlay(); err != nil {
		return err
	}
	err = s.r.base.View(func(tx *store.Tx) error { return s.r.refoldIn(j, tx) })
	if errors.Is(err, errNothing) {
		return nil
	}
	return err
}

// entries amends what cannot be read of outbox and tail.
func (s *salvager) entries() (err error) {
	if s.list, err = s.j.Unreadable(); err != nil || len(s.list) == 0 {
		return err
	}
	if s.id, err = s.j.Identity(); err != nil {
		return err
	}
	err = s.r.base.View(func(tx *store.Tx) error {
		p, err := readPosition(tx)
		s.upTo = p.decided
		return err
	})
	if err != nil {
		return err
	}
	for _, u := range s.list {
		if err := s.entry(u); err != nil {
			return err
		}
	}
	// No purge looks for an edit that is not kept: its bytes go at once.
	return setNumber(s.j, metaCompact, 0)
}

// entry amends one.
func (s *salvager) entry(u store.Unreadable) error {
	after, known := s.after(u)
	e := store.Entry{Seq: u.Seq, At: u.At, Chain: after}
	decided := u.Where == store.InTail || u.Seq <= s.upTo
	if decided {
		e.Rev = undated
	}
	m, err := crm.DecodeMutation(u.Bytes)
	switch {
	case known && err == nil && m.Seq == u.Seq && crm.Chain(m.Prev, u.Bytes) == after:
		e.At, e.Bytes = m.HLC.Millis(), u.Bytes
		s.whole = append(s.whole, u.Seq)
	case decided && !known:
		s.gone = append(s.gone, u.Seq)
		return s.j.Discard(u)
	case decided:
		s.gone = append(s.gone, u.Seq)
	case !known:
		return &crm.Error{Code: crm.CodeCorrupt, Op: "salvage", Item: s.r.journal.Path(),
			Message: fmt.Sprintf("edit %d cannot be read, and those behind it cannot be sent without it: the edit behind it is damaged too", u.Seq)}
	default:
		changes, err := s.shown(u.Seq)
		if err != nil {
			return err
		}
		e.Rev = crm.Pending // withheld, and never decided as far as is known here
		s.lost = append(s.lost, givenUp{u.Seq, changes})
	}
	return s.j.Amend(u, e)
}

// after returns the chain hash that the Mutation left, and whether that is certain.
func (s *salvager) after(u store.Unreadable) (crm.ChainHash, bool) {
	if u.Seq+1 == s.id.NextSeq {
		return s.id.Chain, true
	}
	if m, err := crm.DecodeMutation(u.Bytes); err == nil && m.Seq == u.Seq && crm.Chain(m.Prev, u.Bytes) == u.Chain {
		return u.Chain, true
	}
	for _, next := range s.list {
		if next.Seq == u.Seq+1 {
			return u.Chain, bytes.Contains(next.Bytes, u.Chain[:])
		}
	}
	next, where, err := s.j.Entry(u.Seq + 1)
	if err != nil || where == store.Nowhere || next.Withheld {
		return crm.ChainHash{}, false
	}
	m, err := crm.DecodeMutation(next.Bytes)
	if err != nil {
		return crm.ChainHash{}, false
	}
	return m.Prev, true
}

// shown returns what readers were shown of a pending edit: of each record that it was
// the last to change, the fields that it set.
func (s *salvager) shown(seq crm.Seq) ([]Loss, error) {
	touched, err := s.j.Touched(seq)
	if err != nil {
		return nil, err
	}
	var out []Loss
	err = s.r.base.View(func(tx *store.Tx) error {
		for _, k := range touched {
			e := tx.Schema().EntityByID(k.Entity)
			if e == nil {
				continue // a trace of something else than a record
			}
			l := Loss{Kind: "edit", Entity: e.Name, Record: k.ID.String(), Node: s.id.Node}
			rec, err := s.j.Overlay(k.Entity, k.ID)
			if err != nil && crm.CodeOf(err) != crm.CodeCorrupt {
				return err
			}
			if err == nil && rec != nil {
				l.of(e, rec, seq)
			}
			out = append(out, l)
		}
		return nil
	})
	return out, err
}

// of completes a Loss by the cells that the edit set.
func (l *Loss) of(e *crm.Entity, rec *crm.Record, seq crm.Seq) {
	mine := func(s crm.Stamp) bool { return s.Node == l.Node && s.Seq == seq }
	if mine(rec.Stamp) {
		l.Actor, l.At = rec.Stamp.Actor, rec.Stamp.HLC.Time().UTC()
	}
	for _, c := range rec.Cells {
		if f := e.FieldByID(c.Field); f != nil && f.ID >= crm.FirstField && mine(c.Stamp) {
			l.Fields = append(l.Fields, f.Name)
			l.Actor, l.At = c.Stamp.Actor, c.Stamp.HLC.Time().UTC()
		}
	}
}

// tell says what became of what could not be read.
func (s *salvager) tell() {
	log := s.r.cfg.Logger
	for _, g := range s.lost {
		log.Error("ALARM: the bytes of an edit are damaged; unless a master has it already it is rejected with code withheld, and is to be made anew", "edit", g.seq, "changes", g.changes)
	}
	if len(s.whole)+len(s.gone) > 0 {
		log.Warn("entries of the journal were damaged", "edits_whole", s.whole, "decided_edits_not_kept_for_a_restore", s.gone)
	}
	if s.keys > 0 {
		log.Warn("damaged idempotency keys were dropped; a retry with one of them counts as a new request", "keys", s.keys)
	}
	s.r.change(func(l *link) { l.givenUp += len(s.lost) })
}
