package replica

import (
	"errors"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// errAgain ends a handshake after which the node has something else to say.
var errAgain = errors.New("the node must introduce itself anew")

// Hello says who the node is and where its files stand, after it has repaired
// what an error between their transactions may have left. It is to be sent at
// once.
func (r *Replica) Hello() (*syncproto.Hello, error) {
	if err := errors.Join(r.journal.Mend(), r.base.Mend()); err != nil {
		return nil, err // what it would tell may not last
	}
	if err := r.reconcile(); err != nil {
		return nil, err
	}
	r.tellLost()
	if err := r.journalSound(); err != nil && r.gate.barred.Load() {
		return nil, fmt.Errorf("stay with what the masters had before they were restored: %w", err) // what they would send could not be kept
	}
	if len(r.suspected()) > 0 || r.position().isIdle() {
		// What is staged may be part of a repair that cannot be finished as it began,
		// or help nobody.
		if err := r.unstage(); err != nil {
			return nil, err
		}
	}
	h := &syncproto.Hello{ProtoMin: syncproto.MinVersion, ProtoMax: r.cfg.Protocol, Cluster: r.cfg.ID.Cluster, Node: r.cfg.ID.Node}
	err := r.journal.View(func(j *store.JTx) error {
		return r.base.View(func(tx *store.Tx) error {
			id, err := j.Identity()
			if err != nil {
				return err
			}
			p, err := readPosition(tx)
			if err == nil {
				h.Resend, err = resend(tx, p)
			}
			h.Incarnation, h.NextSeq, h.Chain = id.Incarnation, id.NextSeq, id.Chain
			err = errors.Join(err, r.showFork(j, &id, h))
			h.Timeline, h.Cursor, h.Staged, h.Schema = p.timeline, p.rev, p.staged, tx.Schema().Version
			h.Bootstrap = p.rev == 0 && p.staged == 0
			return err
		})
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	h.LowBase = r.low
	h.Sent = r.cfg.Now().UnixMilli()
	return h, err
}

// showFork has one Hello end where the masters do, if this disk was seen to have gone
// further from another edit there: by that they see that its history forked.
func (r *Replica) showFork(j *store.JTx, id *store.Identity, h *syncproto.Hello) error {
	r.mu.Lock()
	at := r.forked
	r.forked = 0
	r.mu.Unlock()
	if at == 0 {
		return nil
	}
	hash, known, err := chainAt(j, id, at)
	if known {
		h.NextSeq, h.Chain = at+1, hash
	}
	return err
}

// resend returns the territories to be asked for whole: all of them while the base
// is moved to another timeline, or those that are staged as such, because who goes on
// with them might have sent less.
func resend(tx *store.Tx, p position) ([]crm.TerritoryID, error) {
	switch {
	case p.isMoving():
		return everywhere(tx)
	case p.rev > 0 && p.staged > 0:
		return stagedWhole(tx)
	}
	return nil, nil
}

// refusal is the error for a frame that is no Welcome, or that ends a session.
func refusal(f syncproto.Frame) error {
	switch f := f.(type) {
	case *syncproto.Refused:
		return &refusedBy{&crm.Error{Code: f.Code, Op: "connect", Message: f.Message}}
	case *syncproto.Fenced:
		return &crm.Error{Code: crm.CodeFenced, Op: "connect",
			Message: fmt.Sprintf("the masters know incarnation %d of this node: %s", f.Incarnation, f.Reason)}
	case *syncproto.Frozen:
		return &crm.Error{Code: crm.CodeFrozen, Op: "connect", Message: "the masters take no edits of this node: " + f.Reason}
	case *syncproto.Busy:
		return &crm.Error{Code: crm.CodeUnavailable, Op: "connect", Message: "the master is busy: " + f.Reason}
	}
	return &crm.Error{Code: syncproto.CodeFrame, Op: "connect", Message: fmt.Sprintf("a %s was not expected here", f.Kind())}
}

// A refusedBy is what a master said in a Refused.
type refusedBy struct{ cause *crm.Error }

func (r *refusedBy) Error() string { return r.cause.Error() }
func (r *refusedBy) Unwrap() error { return r.cause }

// judge compares what the masters have of this node with its own files, and
// mends what a restore on either side has put out of step.
func (r *Replica) judge(h *syncproto.Hello, w *syncproto.Welcome) error {
	if err := r.keepTimeline(h, w); err != nil {
		return err
	}
	if what := r.isSpoiled(); what != "" && h.Cursor > 0 {
		r.cfg.Logger.Error("the base is damaged and is fetched anew; edits stay", "cause", what)
		return errors.Join(errAgain, r.resetBase())
	}
	var moved *renumbering
	err := r.journal.Update(func(j *store.JTx) error {
		id, err := j.Identity()
		if err != nil {
			return err
		}
		if moved, err = r.compare(j, &id, h, w); err != nil {
			return err
		}
		if moved != nil {
			id.Incarnation = 0 // the next one is of the new numbers alone
			return errors.Join(j.SetIdentity(id), setNumber(j, metaParted, uint64(w.LastSeq)))
		}
		id.Incarnation, id.Timeline = w.Incarnation, w.Timeline
		if err := r.tolerate(r.keepTail(j, w)); err != nil {
			return err
		}
		return j.SetIdentity(id)
	})
	if moved != nil && (err == nil || crm.CodeOf(err) == crm.CodeUnsynced) { // then it is seen already
		r.renumbered(moved)
		r.setUnfolded()
	}
	if err != nil || moved == nil {
		return err
	}
	if err := r.refoldAll(); err != nil {
		return err
	}
	return errAgain
}

// compare tells a history that goes on where the masters' one ends from an old
// copy of it, or one that a thaw has let in, which it renumbers, and from a fork,
// which the next Hello shows to the masters.
func (r *Replica) compare(j *store.JTx, id *store.Identity, h *syncproto.Hello, w *syncproto.Welcome) (*renumbering, error) {
	if w.LastSeq >= id.NextSeq || r.chainLost() {
		return renumber(j, id, w, r.position())
	}
	if w.LastSeq == 0 {
		return nil, nil
	}
	hash, known, err := chainAt(j, id, w.LastSeq)
	if crm.CodeOf(err) == crm.CodeCorrupt && w.Incarnation == h.Incarnation {
		return nil, r.tolerate(err) // the masters compare the hash with that in the edit behind it
	}
	if err != nil || !known || hash == w.LastHash {
		return nil, err
	}
	further := w.LastSeq+1 < id.NextSeq
	switch {
	case w.Incarnation != h.Incarnation:
		return renumber(j, id, w, r.position())
	case further && h.NextSeq != w.LastSeq+1: // this Hello did not show the fork
		r.mu.Lock()
		defer r.mu.Unlock()
		r.forked = w.LastSeq
		return nil, errAgain
	}
	return nil, &crm.Error{Code: crm.CodeFrozen, Op: "connect", Item: fmt.Sprintf("node %d", id.Node),
		Message: fmt.Sprintf("edit %d of this disk is not the one that the masters have under that number: it was rolled back or copied; an admin must choose one history", w.LastSeq)}
}

// chainAt returns the chain hash after an own Mutation, and whether it is known.
func chainAt(j *store.JTx, id *store.Identity, seq crm.Seq) (crm.ChainHash, bool, error) {
	if seq+1 == id.NextSeq {
		return id.Chain, true, nil
	}
	e, where, err := j.Entry(seq)
	return e.Chain, where != store.Nowhere, err
}

// welcomed makes a session known.
func (r *Replica) welcomed(t *Talk, w *syncproto.Welcome, asked time.Time) {
	offset, rtt := syncproto.Offset(w.HelloSent, w.Received, w.Sent, r.cfg.Now().UnixMilli())
	r.mu.Lock()
	r.pos.timeline = w.Timeline
	r.mu.Unlock()
	r.change(func(l *link) {
		l.talk, l.trouble, l.backup, l.version = t, nil, w.Backup, w.Proto
		if told, err := lineageOf(w); err == nil {
			l.lineage = told
		}
		l.masters = w.Masters
		l.heads = nil
	})
	r.heard(w.Head, asked, w.AgeMillis, offset, rtt)
	nudge(r.dirty) // the tail may have become shorter
}
