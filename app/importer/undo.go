package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/store"
)

// An Undo reverts a Run: it deletes the records that the Run created and restores the values that it
// overwrote. It skips records that have been changed or newly linked to since.
type Undo struct {
	Node  Node
	Actor string
	// IsOwn reports whether a value may have been set by the Run or by this Undo. The actor alone does not show
	// that, because the same user may have made manual edits.
	IsOwn func(crm.Stamp) bool
	// IsByUndo reports whether a value was set by this Undo.
	IsByUndo func(crm.Stamp) bool
	// OnSkip is called with each skipped record and the reason.
	OnSkip func(entity string, id crm.RecordID, title, reason string)
}

// Revert reverts edits that were logged together. Call it for the most recently logged edits first. Edits
// that were never applied are ignored. After an error, discard the counts: a retry with the same edits
// also counts what was already reverted.
//
// A connected node waits for the masters. If they refuse a mutation, the remaining edits are reverted one
// record at a time. An offline node does not wait, and counts the mutations that it has committed locally.
func (u Undo) Revert(ctx context.Context, edits []Edit) (api.ImportUndoResult, error) {
	var skipReports []func()
	report := u.OnSkip
	u.OnSkip = func(entity string, id crm.RecordID, title, reason string) {
		skipReports = append(skipReports, func() { report(entity, id, title, reason) })
	}
	var seqs []crm.Seq
	n, err := u.revert(ctx, edits, mutationRows, func(req crm.Request) error {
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
		reason, err := u.awaitRefusal(ctx, seq)
		if errors.Is(err, ErrOffline) {
			break
		}
		if err != nil {
			return n, err
		}
		refused = refused || reason != nil
	}
	if refused {
		skipReports = nil
		n, err = u.revert(ctx, edits, 1, func(req crm.Request) error {
			seq, err := submit(ctx, u.Node, req)
			if seq == 0 {
				return err
			}
			reason, err := u.awaitRefusal(ctx, seq)
			if errors.Is(err, ErrOffline) {
				return nil
			}
			return cmp.Or(err, reason)
		})
	}
	for _, notify := range skipReports {
		notify()
	}
	return n, err
}

// awaitRefusal waits for a mutation's outcome. reason says why it was not fully applied, and is nil if it
// was.
func (u Undo) awaitRefusal(ctx context.Context, seq crm.Seq) (reason, err error) {
	o, err := AwaitOutcome(ctx, u.Node, seq)
	return outcomeError(o), err
}

// revert reverts the edits through commit, in mutations of at most size ops.
func (u Undo) revert(ctx context.Context, edits []Edit, size int, commit func(crm.Request) error) (n api.ImportUndoResult, err error) {
	var ops []crm.Op
	if err := throttle(ctx, u.Node); err != nil {
		return n, err
	}
	_, err = u.Node.Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
		for _, e := range slices.Backward(edits) {
			rec, err := rd.Record(e.Entity, e.Record)
			if err != nil {
				return err
			}
			if rec == nil || u.checkAlreadyReverted(rec, e, &n) {
				continue
			}
			op, reason, err := u.revertOp(rd, rec, e)
			if err != nil {
				return err
			}
			if reason != "" {
				n.Skipped++
				if err := u.reportSkipped(rd, e, reason); err != nil {
					return err
				}
			}
			if op != nil {
				ops = append(ops, *op)
			}
		}
		return nil
	})
	for chunk := range slices.Chunk(ops, size) {
		if err == nil {
			err = u.send(ctx, chunk, commit, &n)
		}
	}
	return n, err
}

func (u Undo) reportSkipped(rd *store.Reader, e Edit, reason string) error {
	title, err := rd.Title(e.Entity, e.Record)
	if def := rd.Schema().EntityByID(e.Entity); def != nil {
		u.OnSkip(def.Name, e.Record, title, reason)
	}
	return err
}

// checkAlreadyReverted reports whether nothing is left to revert for an edit. If this Undo reverted the
// edit before it was interrupted, the edit is counted in n.
func (u Undo) checkAlreadyReverted(rec *crm.Record, e Edit, n *api.ImportUndoResult) bool {
	switch {
	case rec.Deleted && e.Changes == nil && u.IsByUndo(rec.Stamp):
		n.Deleted++
	case !rec.Deleted && slices.ContainsFunc(e.Changes, func(c Change) bool {
		cell := rec.Cell(c.Field)
		return cell != nil && cell.Value.Equal(c.Old) && u.IsByUndo(cell.Stamp)
	}):
		n.Restored++
	default:
		return rec.Deleted
	}
	return true
}

// revertOp returns the op that reverts the edit, or the reason why it cannot be reverted. Both are empty
// if there is nothing to do.
func (u Undo) revertOp(rd *store.Reader, rec *crm.Record, e Edit) (op *crm.Op, reason string, err error) {
	op = &crm.Op{Kind: crm.OpDelete, Entity: e.Entity, Record: e.Record, BaseVersion: rd.Version(rec)}
	if e.Changes == nil {
		createdAt := rec.Cell(crm.FieldCreatedAt)
		if createdAt == nil || !u.IsOwn(createdAt.Stamp) {
			return nil, "", nil // another user created it concurrently
		}
		isOriginal := func(s crm.Stamp) bool {
			return s.Node == createdAt.Stamp.Node && s.Seq == createdAt.Stamp.Seq || u.IsByUndo(s)
		}
		for _, c := range rec.Cells {
			if author := changedBy(c, isOriginal); author != "" {
				return nil, "changed since by " + author, nil
			}
		}
		reason, err := incomingLinkReason(rd, rec)
		if reason != "" || err != nil {
			return nil, reason, err
		}
		return op, "", nil
	}
	op.Kind = crm.OpPatch
	for _, c := range e.Changes {
		cell := rec.Cell(c.Field)
		switch {
		case cell == nil:
			continue
		case changedBy(*cell, u.IsOwn) != "":
			return nil, "changed since by " + changedBy(*cell, u.IsOwn), nil
		case cell.Value.Equal(money.OrIn(c.New, cell.Value.Currency())):
			op.Cells = append(op.Cells, crm.Input{Field: c.Field, Value: c.Old})
			if f := rd.Schema().EntityByID(e.Entity).FieldByID(c.Field); f != nil && f.ConflictPolicy() == crm.Counter {
				op.Undoes = cell.Stamp.Edit() // an undo of the same edit at another node would subtract the change again
			}
		case !cell.Value.Equal(c.Old) && !cell.Stamp.Derived():
			return nil, "changed since by " + cell.Stamp.Actor, nil
		}
	}
	if op.Cells == nil {
		return nil, "", nil
	}
	return op, "", nil
}

// changedBy returns the author of a value, or "" if the value is derived or isOwn accepts its stamp.
func changedBy(c crm.Cell, isOwn func(crm.Stamp) bool) string {
	if c.Stamp.Derived() || isOwn(c.Stamp) {
		return ""
	}
	if c.Stamp.Actor == "" {
		return "unknown user"
	}
	return c.Stamp.Actor
}

// incomingLinkReason describes a record that links to rec, or returns "" if there is none. Child records that the Run
// created are undone by their own edits.
func incomingLinkReason(rd *store.Reader, rec *crm.Record) (string, error) {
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
				if child.Ref() != rec.Ref() {
					return fmt.Sprintf("a newer %s links to it", e.Name), nil
				}
			}
		}
	}
	return "", nil
}

// send commits the ops. If they are refused, it retries them in smaller groups, and skips each record
// whose op is refused on its own.
func (u Undo) send(ctx context.Context, ops []crm.Op, commit func(crm.Request) error, n *api.ImportUndoResult) error {
	return bisect(ops, func(ops []crm.Op) error {
		err := commit(crm.Request{Actor: u.Actor, Intent: crm.IntentImportUndo, Ops: ops})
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
	}, func(op crm.Op, reason error) error {
		n.Skipped++
		_, err := u.Node.Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
			return u.reportSkipped(rd, Edit{Entity: op.Entity, Record: op.Record}, reason.Error())
		})
		return err
	})
}

// bisect sends the items together. If they are refused it retries each half, so that only the offending
// items fail.
func bisect[T any](items []T, send func([]T) error, refused func(T, error) error) error {
	err := send(items)
	switch {
	case err == nil || !isRowError(crm.CodeOf(err)):
		return err
	case len(items) == 1:
		return refused(items[0], err)
	}
	half := len(items) / 2
	if err := bisect(items[:half], send, refused); err != nil {
		return err
	}
	return bisect(items[half:], send, refused)
}
