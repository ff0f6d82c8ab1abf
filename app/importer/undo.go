package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// An Undo takes back what a Run has done: it deletes what the Run created, and gives
// back the values that it set. A record that somebody else has changed since, or to which
// something new links, is left as it is.
type Undo struct {
	Node  Node
	Actor string
	// Own reports whether a value may have been set by the Run, or by this Undo: its actor may
	// have edited by hand meanwhile.
	Own func(crm.Stamp) bool
	// Back reports that of this Undo alone.
	Back func(crm.Stamp) bool
	// Left is called with each record that stays, and why.
	Left func(entity string, id crm.RecordID, title, why string)
}

// Take takes back edits that were logged together. Those that were logged last are to be
// taken back first. What never came to be is passed over. After an error nothing counts: what
// was taken back by then is counted when the edits are taken once more.
//
// A connected node waits for the masters. If they refuse anything, the rest is taken back one record
// at a time. An offline node counts what it has stored.
func (u Undo) Take(ctx context.Context, edits []Edit) (api.ImportUndone, error) {
	var left []func()
	report := u.Left
	u.Left = func(entity string, id crm.RecordID, title, why string) {
		left = append(left, func() { report(entity, id, title, why) })
	}
	var seqs []crm.Seq
	n, err := u.take(ctx, edits, mutationRows, func(req crm.Request) error {
		seq, err := submit(ctx, u.Node, req)
		if seq != 0 {
			seqs = append(seqs, seq)
		}
		return err
	})
	if err != nil {
		return n, err
	}
	refused := false
	for _, seq := range seqs {
		why, err := u.refusal(ctx, seq)
		if errors.Is(err, ErrOffline) {
			break
		}
		if err != nil {
			return n, err
		}
		refused = refused || why != nil
	}
	if refused {
		left = nil
		n, err = u.take(ctx, edits, 1, func(req crm.Request) error {
			seq, err := submit(ctx, u.Node, req)
			if seq == 0 {
				return err
			}
			why, err := u.refusal(ctx, seq)
			if errors.Is(err, ErrOffline) {
				return nil
			}
			return cmp.Or(err, why)
		})
	}
	for _, tell := range left {
		tell()
	}
	return n, err
}

// refusal waits for the outcome of a Mutation, and returns why it is not stored in full, nil if it is.
func (u Undo) refusal(ctx context.Context, seq crm.Seq) (why, err error) {
	o, err := Outcome(ctx, u.Node, seq)
	return outcomeError(o), err
}

// take takes back the edits with commit, in Mutations of at most size ops.
func (u Undo) take(ctx context.Context, edits []Edit, size int, commit func(crm.Request) error) (n api.ImportUndone, err error) {
	var ops []crm.Op
	if err := await(ctx, u.Node); err != nil {
		return n, err
	}
	_, err = u.Node.Read(ctx, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		for _, e := range slices.Backward(edits) {
			rec, err := rd.Record(e.Entity, e.Record)
			if err != nil {
				return err
			}
			if rec == nil || u.countDone(rec, e, &n) {
				continue
			}
			op, why, err := u.op(rd, rec, e)
			if err != nil {
				return err
			}
			if why != "" {
				n.Left++
				if err := u.leave(rd, e, why); err != nil {
					return err
				}
			}
			if op != nil {
				ops = append(ops, *op)
			}
		}
		return nil
	})
	for part := range slices.Chunk(ops, size) {
		if err == nil {
			err = u.send(ctx, part, commit, &n)
		}
	}
	return n, err
}

func (u Undo) leave(rd *store.Reader, e Edit, why string) error {
	title, err := rd.Title(e.Entity, e.Record)
	if def := rd.Schema().EntityByID(e.Entity); def != nil {
		u.Left(def.Name, e.Record, title, why)
	}
	return err
}

// countDone reports whether nothing is left to take back, and counts what this Undo has
// done before it was interrupted.
func (u Undo) countDone(rec *crm.Record, e Edit, n *api.ImportUndone) bool {
	switch {
	case rec.Deleted && e.Changes == nil && u.Back(rec.Stamp):
		n.Deleted++
	case !rec.Deleted && slices.ContainsFunc(e.Changes, func(c Change) bool {
		cell := rec.Cell(c.Field)
		return cell != nil && cell.Value.Equal(c.Was) && u.Back(cell.Stamp)
	}):
		n.Restored++
	default:
		return rec.Deleted
	}
	return true
}

// op returns what takes the edit back, nil if there is nothing to do, or why it cannot be.
func (u Undo) op(rd *store.Reader, rec *crm.Record, e Edit) (op *crm.Op, why string, err error) {
	op = &crm.Op{Kind: crm.OpDelete, Entity: e.Entity, Record: e.Record, Seen: rd.Token(rec)}
	if e.Changes == nil {
		made := rec.Cell(crm.FieldCreatedAt)
		if made == nil || !u.Own(made.Stamp) {
			return nil, "", nil // somebody else made it at the same time
		}
		asMade := func(s crm.Stamp) bool { return s.Node == made.Stamp.Node && s.Seq == made.Stamp.Seq || u.Back(s) }
		for _, c := range rec.Cells {
			if who := changedBy(c, asMade); who != "" {
				return nil, "changed since by " + who, nil
			}
		}
		why, err := linked(rd, rec)
		if why != "" || err != nil {
			return nil, why, err
		}
		return op, "", nil
	}
	op.Kind = crm.OpPatch
	for _, c := range e.Changes {
		cell := rec.Cell(c.Field)
		switch {
		case cell == nil:
			continue
		case changedBy(*cell, u.Own) != "":
			return nil, "changed since by " + changedBy(*cell, u.Own), nil
		case cell.Value.Equal(c.Is):
			op.Cells = append(op.Cells, crm.Input{Field: c.Field, Value: c.Was})
		case !cell.Value.Equal(c.Was) && !cell.Stamp.Derived():
			return nil, "changed since by " + cell.Stamp.Actor, nil
		}
	}
	if op.Cells == nil {
		return nil, "", nil
	}
	return op, "", nil
}

// changedBy returns who has changed a value that is not own, "" if nobody has.
func changedBy(c crm.Cell, own func(crm.Stamp) bool) string {
	if c.Stamp.Derived() || own(c.Stamp) {
		return ""
	}
	if c.Stamp.Actor == "" {
		return "somebody"
	}
	return c.Stamp.Actor
}

// linked says what links to the record, "" if nothing does. What belongs to it goes with
// it, and is looked at for itself where the Run made it.
func linked(rd *store.Reader, rec *crm.Record) (string, error) {
	schema := rd.Schema()
	target := schema.EntityByID(rec.Entity).Name
	for _, e := range schema.Entities {
		for _, f := range e.Fields {
			if f.Kind != crm.Link || f.Target != target || e.System {
				continue
			}
			for child, err := range rd.Children(crm.Child{Entity: e, Field: f}, rec.ID) {
				if err != nil {
					return "", err
				}
				if child.ID != rec.ID {
					return fmt.Sprintf("a newer %s links to it", e.Name), nil
				}
			}
		}
	}
	return "", nil
}

// send commits the ops, in parts if some are refused: those records stay.
func (u Undo) send(ctx context.Context, ops []crm.Op, commit func(crm.Request) error, n *api.ImportUndone) error {
	return settle(ops, func(ops []crm.Op) error {
		err := commit(crm.Request{Actor: u.Actor, Intent: "import.undo", Ops: ops})
		for _, op := range ops {
			switch {
			case err != nil:
			case op.Kind == crm.OpDelete:
				n.Deleted++
			default:
				n.Restored++
			}
		}
		return err
	}, func(op crm.Op, why error) error {
		n.Left++
		_, err := u.Node.Read(ctx, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
			return u.leave(rd, Edit{Entity: op.Entity, Record: op.Record}, why.Error())
		})
		return err
	})
}

// settle sends the items at once. If that is refused it sends each half, so that of any
// number of items only the wrong ones are refused.
func settle[T any](items []T, send func([]T) error, refused func(T, error) error) error {
	err := send(items)
	switch {
	case err == nil || !ofOneRow(crm.CodeOf(err)):
		return err
	case len(items) == 1:
		return refused(items[0], err)
	}
	half := len(items) / 2
	if err := settle(items[:half], send, refused); err != nil {
		return err
	}
	return settle(items[half:], send, refused)
}
