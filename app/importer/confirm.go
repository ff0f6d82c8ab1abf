package importer

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// ErrOffline means that an outcome is not known and the node has no connection to the masters.
var ErrOffline = errors.New("the node is offline")

// A Tentative is the result of a row, or of a record created for a link, that the masters have
// yet to confirm.
type Tentative struct {
	Line   int // of the row; 0: a record created for a link
	Entity crm.EntityID
	Record crm.RecordID
	Key    crm.FieldID // that identifies the row; 0: none
	Counts api.Counts  // what it added to the counts of the import, apart from Pending
	Seqs   []crm.Seq   // the Mutations that it depends on; none: the row was deferred, and is always retried
	Merged bool        // set by Unconfirmed: the masters merged the new record into a duplicate
}

// Unconfirmed returns the results that the outcomes of their Mutations do not confirm. It waits for
// outcomes while the node is connected, and returns ErrOffline otherwise.
func Unconfirmed(ctx context.Context, n Node, list []Tentative) (out []Tentative, err error) {
	outcomes := map[crm.Seq]crm.Outcome{}
	for _, t := range list {
		for _, seq := range t.Seqs {
			if _, ok := outcomes[seq]; ok {
				continue
			}
			if outcomes[seq], err = Outcome(ctx, n, seq); err != nil {
				return nil, err
			}
		}
	}
	_, err = n.Read(ctx, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		for _, t := range list {
			rejected, parked := len(t.Seqs) == 0, false
			for _, seq := range t.Seqs {
				rejected, parked = rejected || !outcomes[seq].Stands(), parked || outcomes[seq].Kind == crm.Parked
			}
			// An outcome does not say what became of each op, but the record of a creation does.
			if !rejected && t.Counts.Created+t.Counts.Linked > 0 {
				rec, err := rd.Record(t.Entity, t.Record)
				if err != nil {
					return err
				}
				into, err := mergedInto(rd, t.Entity, t.Record, rec)
				if err != nil {
					return err
				}
				rejected, parked, t.Merged = parked && rec == nil || lostKey(rec, t.Key), false, into != nil
			}
			if rejected || parked || t.Merged {
				out = append(out, t)
			}
		}
		return nil
	})
	return out, err
}

// mergedInto returns the record into which the one with that id was merged, or nil. rec is what
// the reader shows for the id, and may be nil.
func mergedInto(rd *store.Reader, e crm.EntityID, id crm.RecordID, rec *crm.Record) (*crm.Record, error) {
	if rec != nil && !rec.Deleted {
		return nil, nil
	}
	return crm.Survivor(rd.Record, e, id)
}

// lostKey reports whether the masters created a record without its key, as they do if a record in
// another territory has that key. rec may be nil.
func lostKey(rec *crm.Record, key crm.FieldID) bool {
	if rec == nil || rec.Deleted {
		return false
	}
	cell, created := rec.Cell(key), rec.Cell(crm.FieldCreatedAt)
	return cell != nil && created != nil && cell.Value.IsNull() && cell.Stamp == created.Stamp
}

// connectionCheck is how often a wait for an outcome checks that the node is still connected.
const connectionCheck = 250 * time.Millisecond

// Outcome returns the outcome of one of the node's Mutations. It waits while the node is
// connected, and returns ErrOffline otherwise.
func Outcome(ctx context.Context, n Node, seq crm.Seq) (crm.Outcome, error) {
	for {
		f, err := freshness(ctx, n)
		if err != nil {
			return crm.Outcome{}, err
		}
		timeout := connectionCheck
		if !f.Connected {
			timeout = 0
		}
		wait, cancel := context.WithTimeout(ctx, timeout)
		o, err := n.Await(wait, seq)
		cancel()
		switch {
		case crm.CodeOf(err) != crm.CodeTimeout || ctx.Err() != nil:
			return o, err
		case !f.Connected:
			return o, ErrOffline
		}
	}
}

func freshness(ctx context.Context, n Node) (crm.Freshness, error) {
	return n.Read(ctx, crm.Demand{Level: crm.Local}, func(*store.Reader) error { return nil })
}

// submit commits a request. It returns the number of the Mutation if its outcome is open, parked
// or merged, and 0 if it is known to be stored as sent.
func submit(ctx context.Context, n Node, req crm.Request) (crm.Seq, error) {
	receipt, err := n.Commit(ctx, req)
	switch o := receipt.Outcome; {
	case err != nil:
		return 0, err
	case o != nil && !o.Stands():
		return 0, outcomeError(*o)
	case o != nil && o.Kind == crm.Accepted:
		return 0, nil
	}
	return receipt.Seq, nil
}

// outcomeError returns why a Mutation is not stored in full, nil if it is.
func outcomeError(o crm.Outcome) error {
	if o.Kind != crm.Rejected && o.Kind != crm.Parked {
		return nil
	}
	return &crm.Error{Code: o.Code, Message: o.Message}
}

// pendingSeqs returns the undecided Mutations that have set values of a record, which may be nil.
func (c *current) pendingSeqs() (seqs []crm.Seq) {
	if c == nil {
		return nil
	}
	for _, cell := range c.Cells {
		if s := cell.Stamp; s.Rev == crm.Pending && !s.Derived() && !slices.Contains(seqs, s.Seq) {
			seqs = append(seqs, s.Seq)
		}
	}
	return seqs
}
