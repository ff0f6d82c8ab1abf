package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// salvage makes a corrupt journal usable again, as far as that is possible without guessing. The journal's
// edits may exist nowhere else, so each unreadable one is reported and never approximated.
//
// The overlay is rebuilt from the outbox, and an unreadable edit is abandoned: only its Seq and chain hash
// are sent, the masters reject it, and later edits proceed. There are three special cases:
//
//   - The chain hash acts as a second checksum of the mutation alone. If it matches, only the entry's
//     metadata is corrupt, and nothing is lost.
//   - An abandoned mutation must keep its original chain hash, because the masters may already have it.
//     The hash is trusted only if the next mutation or the journal's identity confirms it.
//   - Only masters restored from a backup need a decided edit, so one with an unknown hash is dropped. The
//     base may show that entries still in the outbox are decided.
//
// If the journal is still corrupt afterwards, it stays marked as corrupt until an operator acts.
func (ob *outbox) salvage(ctx context.Context) error {
	if ob.repairer.journalErr() == nil {
		return nil
	}
	s := &salvager{cfg: ob.cfg, files: ob.files, repairer: ob.repairer}
	if err := ob.files.withStaleOverlayFlag(func(bool) error { return ob.files.journal.Update(s.run) }); err != nil {
		return err
	}
	s.report()
	if err := ob.reconcile(); err != nil {
		return err
	}
	if err := ob.repairer.verifyJournal(ctx); err != nil {
		return err
	}
	notify(ob.wake.send) // send the edits that were blocked
	return ob.loadStats()
}

// A salvager repairs the unreadable entries of a journal.
type salvager struct {
	cfg      *Config
	files    *files
	repairer *repairer

	j           *store.JournalTx
	id          store.Identity
	decidedSeq  crm.Seq // highest decided Seq, according to the base
	unreadable  []store.Unreadable
	recovered   []crm.Seq // entries recovered without loss
	dropped     []crm.Seq // decided entries whose content was dropped
	abandoned   []abandonedEdit
	droppedKeys int // idempotency keys that were dropped
}

// An abandonedEdit is a corrupt edit, with its changes as far as the overlay shows them.
type abandonedEdit struct {
	seq     crm.Seq
	changes []Loss
}

// run repairs what it can in one transaction, so that readers never see the overlay without the pending
// edits.
func (s *salvager) run(j *store.JournalTx) error {
	*s = salvager{cfg: s.cfg, files: s.files, repairer: s.repairer, j: j}
	if err := s.repairEntries(); err != nil {
		return err
	}
	var err error
	if s.droppedKeys, err = j.DropCorruptIdempotencyKeys(); err != nil {
		return err
	}
	if err := j.ClearOverlay(); err != nil {
		return err
	}
	err = s.files.base.View(func(tx *store.Tx) error { return s.files.rebaseIn(j, tx) })
	if errors.Is(err, errNothingToWrite) {
		return nil
	}
	return err
}

// repairEntries repairs the unreadable entries of the outbox and the tail.
func (s *salvager) repairEntries() (err error) {
	if s.unreadable, err = s.j.UnreadableEntries(); err != nil || len(s.unreadable) == 0 {
		return err
	}
	if s.id, err = s.j.Identity(); err != nil {
		return err
	}
	err = s.files.base.View(func(tx *store.Tx) error {
		p, err := readPosition(tx)
		s.decidedSeq = p.decidedSeq
		return err
	})
	if err != nil {
		return err
	}
	for _, u := range s.unreadable {
		if err := s.repairEntry(u); err != nil {
			return err
		}
	}
	// A later purge would not find a dropped edit, so compact its bytes away now.
	return setNumber(s.j, metaCompact, 0)
}

// repairEntry repairs one unreadable entry.
func (s *salvager) repairEntry(u store.Unreadable) error {
	chain, known := s.chainHashAfter(u)
	e := store.Entry{Seq: u.Seq, SavedAtMillis: u.SavedAtMillis, Chain: chain}
	decided := u.Location == store.InTail || u.Seq <= s.decidedSeq
	if decided {
		e.Rev = unknownRev
	}
	m, err := crm.DecodeMutation(u.Bytes)
	switch {
	case known && err == nil && m.Seq == u.Seq && crm.Chain(m.Prev, u.Bytes) == chain:
		e.SavedAtMillis, e.Bytes = m.HLC.Millis(), u.Bytes
		s.recovered = append(s.recovered, u.Seq)
	case decided && !known:
		s.dropped = append(s.dropped, u.Seq)
		return s.j.DiscardUnreadable(u)
	case decided:
		s.dropped = append(s.dropped, u.Seq)
	case !known:
		return &crm.Error{Code: crm.CodeCorrupt, Op: "salvage", Item: s.files.journal.Path(),
			Message: fmt.Sprintf("edit %d and the next edit are both damaged, so later edits cannot be sent", u.Seq)}
	default:
		changes, err := s.visibleChanges(u.Seq)
		if err != nil {
			return err
		}
		e.Rev = crm.Pending // redacted, and not known to be decided
		s.abandoned = append(s.abandoned, abandonedEdit{u.Seq, changes})
	}
	if previous, _, err := s.j.Entry(u.Seq - 1); err == nil && e.Bytes == nil {
		e.Prev = previous.Chain // needed if the previous entry is damaged later
	}
	return s.j.ReplaceUnreadable(u, e)
}

// chainHashAfter returns the chain hash after the unreadable mutation, and whether that hash could be
// confirmed.
func (s *salvager) chainHashAfter(u store.Unreadable) (crm.ChainHash, bool) {
	if u.Seq+1 == s.id.NextSeq {
		return s.id.Chain, true
	}
	if m, err := crm.DecodeMutation(u.Bytes); err == nil && m.Seq == u.Seq && crm.Chain(m.Prev, u.Bytes) == u.Chain {
		return u.Chain, true
	}
	for _, next := range s.unreadable {
		if next.Seq == u.Seq+1 {
			return u.Chain, bytes.Contains(next.Bytes, u.Chain[:])
		}
	}
	next, where, err := s.j.Entry(u.Seq + 1)
	if err != nil || where == store.Nowhere {
		return crm.ChainHash{}, false
	}
	if next.Redacted {
		return next.Prev, next.Prev != crm.ChainHash{}
	}
	m, err := crm.DecodeMutation(next.Bytes)
	if err != nil {
		return crm.ChainHash{}, false
	}
	return m.Prev, true
}

// visibleChanges returns what readers saw of a pending edit: the fields that it set in each record that it
// was the last to change.
func (s *salvager) visibleChanges(seq crm.Seq) ([]Loss, error) {
	touched, err := s.j.Touched(seq)
	if err != nil {
		return nil, err
	}
	var out []Loss
	err = s.files.base.View(func(tx *store.Tx) error {
		for _, k := range touched {
			e := tx.Schema().EntityByID(k.Entity)
			if e == nil {
				continue // a dependency key that is not a record
			}
			l := Loss{Kind: "edit", Entity: e.Name, Record: k.ID.String(), Node: s.id.Node}
			rec, err := s.j.Overlay(k.Entity, k.ID)
			if err != nil && crm.CodeOf(err) != crm.CodeCorrupt {
				return err
			}
			if err == nil && rec != nil {
				l.fillFrom(e, rec, seq)
			}
			out = append(out, l)
		}
		return nil
	})
	return out, err
}

// fillFrom completes a Loss from the cells that the edit set.
func (l *Loss) fillFrom(e *crm.Entity, rec *crm.Record, seq crm.Seq) {
	fromEdit := func(s crm.Stamp) bool { return s.Node == l.Node && s.Seq == seq }
	if fromEdit(rec.Stamp) {
		l.Actor, l.At = rec.Stamp.Actor, rec.Stamp.HLC.Time().UTC()
	}
	for _, c := range rec.Cells {
		if f := e.FieldByID(c.Field); f != nil && f.ID >= crm.FirstField && fromEdit(c.Stamp) {
			l.Fields = append(l.Fields, f.Name)
			l.Actor, l.At = c.Stamp.Actor, c.Stamp.HLC.Time().UTC()
		}
	}
}

// report logs what happened to the unreadable entries.
func (s *salvager) report() {
	log := s.cfg.Logger
	for _, edit := range s.abandoned {
		log.Error("ALARM: an edit is damaged; "+
			"unless a master already has it, it will be rejected with code redacted and must be entered again",
			"edit", edit.seq, "changes", edit.changes)
	}
	if len(s.recovered)+len(s.dropped) > 0 {
		log.Warn("journal entries were damaged", "recovered_edits", s.recovered, "dropped_decided_edits", s.dropped)
	}
	if s.droppedKeys > 0 {
		log.Warn("damaged idempotency keys were dropped; a retry with one of them counts as a new request", "keys", s.droppedKeys)
	}
	s.repairer.count(func(n *repairCounts) {
		n.abandonedEdits += len(s.abandoned)
		n.discardedCorruptRecords += len(s.recovered) + len(s.dropped) // the alarm itself may end before anyone reads the status
	})
}
