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
	Line   int // the row's line; 0 for a record created for a link
	Entity crm.EntityID
	Record crm.RecordID
	Key    crm.FieldID   // the field that identifies the row; 0 if there is none
	Counts api.JobCounts // its contribution to the import's counts, excluding Pending
	Seqs   []crm.Seq     // the mutations that it depends on; empty for a deferred row, which is always retried
	Merged bool          // set by Unconfirmed: the masters merged the new record into a duplicate
}

// Unconfirmed returns the results in list that the second pass must revisit: rows that were deferred,
// rejected, parked or merged into a duplicate, and records that were created without their key. It waits
// for outcomes while the node is connected, and returns ErrOffline otherwise.
func Unconfirmed(ctx context.Context, n Node, list []Tentative) (out []Tentative, err error) {
	outcomes := map[crm.Seq]crm.Outcome{}
	for _, t := range list {
		for _, seq := range t.Seqs {
			if _, ok := outcomes[seq]; ok {
				continue
			}
			if outcomes[seq], err = AwaitOutcome(ctx, n, seq); err != nil {
				return nil, err
			}
		}
	}
	_, err = n.Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
		for _, t := range list {
			rejected, parked := len(t.Seqs) == 0, false
			for _, seq := range t.Seqs {
				rejected, parked = rejected || !outcomes[seq].Applied(), parked || outcomes[seq].Kind == crm.Parked
			}
			// An outcome has no per-op results, so check the created record instead.
			if !rejected && t.Counts.Created+t.Counts.Linked > 0 {
				rec, err := rd.Record(t.Entity, t.Record)
				if err != nil {
					return err
				}
				survivor, err := mergedInto(rd, t.Entity, t.Record, rec)
				if err != nil {
					return err
				}
				rejected, parked, t.Merged = parked && (rec == nil || rec.ImportUndone()) || keyWasDropped(rec, t.Key), false, survivor != nil
			}
			if rejected || parked || t.Merged {
				out = append(out, t)
			}
		}
		return nil
	})
	return out, err
}

// mergedInto returns the record that id was merged into, or nil. rec is the result of reading id from rd,
// and may be nil.
func mergedInto(rd *store.Reader, e crm.EntityID, id crm.RecordID, rec *crm.Record) (*crm.Record, error) {
	if rec != nil && !rec.Deleted {
		return nil, nil
	}
	return crm.Survivor(rd.Record, e, id)
}

// keyWasDropped reports whether the masters created a record without its key, as they do if a record in
// another territory has that key. rec may be nil.
func keyWasDropped(rec *crm.Record, key crm.FieldID) bool {
	if rec == nil || rec.Deleted {
		return false
	}
	cell, created := rec.Cell(key), rec.Cell(crm.FieldCreatedAt)
	return cell != nil && created != nil && cell.Value.IsNull() && cell.Stamp == created.Stamp
}

// connectionCheckInterval is how often a wait for an outcome checks that the node is still connected.
const connectionCheckInterval = 250 * time.Millisecond

// AwaitOutcome returns the outcome of one of the node's mutations. It waits while the node is connected,
// and returns ErrOffline if the node is offline and the outcome is not known.
func AwaitOutcome(ctx context.Context, n Node, seq crm.Seq) (crm.Outcome, error) {
	for {
		f, err := freshness(ctx, n)
		if err != nil {
			return crm.Outcome{}, err
		}
		timeout := connectionCheckInterval
		if !f.Connected {
			timeout = 0
		}
		waitCtx, cancel := context.WithTimeout(ctx, timeout)
		o, err := n.Await(waitCtx, seq)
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
	return n.Read(ctx, crm.Consistency{Level: crm.Local}, func(*store.Reader) error { return nil })
}

// submit commits a request. It returns 0 if the masters have already accepted the mutation unchanged. If
// the outcome is pending, parked or merged, it returns the mutation's sequence number.
func submit(ctx context.Context, n Node, req crm.Request) (crm.Seq, error) {
	receipt, err := n.Commit(ctx, req)
	switch o := receipt.Outcome; {
	case err != nil:
		return 0, err
	case o != nil && !o.Applied():
		return 0, outcomeError(*o)
	case o != nil && o.Kind == crm.Accepted:
		return 0, nil
	}
	return receipt.Seq, nil
}

// commitAndAwait commits a request, and returns an error unless the masters apply it.
func commitAndAwait(ctx context.Context, n Node, req crm.Request) error {
	seq, err := submit(ctx, n, req)
	if seq == 0 {
		return err
	}
	o, err := AwaitOutcome(ctx, n, seq)
	if err != nil {
		return err
	}
	return outcomeError(o)
}

// outcomeError returns why a mutation was not fully applied, or nil if it was.
func outcomeError(o crm.Outcome) error {
	if o.Kind != crm.Rejected && o.Kind != crm.Parked {
		return nil
	}
	return &crm.Error{Code: o.Code, Message: o.Message}
}

// pendingSeqs returns the sequence numbers of the pending mutations that set values of the record. The
// receiver may be nil.
func (c *existingRecord) pendingSeqs() (seqs []crm.Seq) {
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
