package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/history"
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
	// IsRestored reports whether a value was set by the undo of a later import, so that migrations can be undone in turn.
	IsRestored func(crm.Stamp) bool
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

// A reversal holds the ops that revert one edit. They are committed together, and the last one is on the edit's record.
type reversal struct {
	ops     []crm.Op
	counted bool // see Undo.counts
}

// revert reverts the edits through commit, in mutations for at most size edits.
func (u Undo) revert(ctx context.Context, edits []Edit, size int, commit func(crm.Request) error) (n api.ImportUndoResult, err error) {
	var reversals []reversal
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
			ops, reason, err := u.revertOps(rd, rec, e)
			if err != nil {
				return err
			}
			if reason != "" && u.counts(rec, e) {
				n.Skipped++
				if err := u.reportSkipped(rd, e, reason); err != nil {
					return err
				}
			}
			if ops != nil {
				reversals = append(reversals, reversal{ops, u.counts(rec, e)})
			}
		}
		return nil
	})
	for chunk := range slices.Chunk(reversals, size) {
		if err == nil {
			err = u.send(ctx, chunk, commit, &n)
		}
	}
	return n, err
}

// counts reports whether an edit is part of the result. A record that a migration created in several steps counts once.
func (u Undo) counts(rec *crm.Record, e Edit) bool {
	return e.Changes == nil || !e.onlySetsSourceTime() && !u.migrated(rec)
}

// migrated reports whether the Run is a migration and created rec.
func (u Undo) migrated(rec *crm.Record) bool {
	created := rec.Cell(crm.FieldCreatedAt)
	return created != nil && u.IsOwn(created.Stamp) && rec.IsMigrated(created.Stamp)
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
	case e.deletes() && !rec.Deleted && u.IsByUndo(rec.Stamp):
		n.Restored++
	case e.deletes():
		return !rec.Deleted || !u.IsOwn(rec.Stamp)
	case rec.Deleted && e.Changes == nil && u.IsByUndo(rec.Stamp):
		n.Deleted++
	case !rec.Deleted && u.counts(rec, e) && slices.ContainsFunc(e.Changes, func(c Change) bool {
		cell := rec.Cell(c.Field)
		return cell != nil && cell.Value.Equal(c.Old) && u.IsByUndo(cell.Stamp)
	}):
		n.Restored++
	default:
		return rec.Deleted
	}
	return true
}

// revertOps returns the ops that revert the edit, or the reason why it cannot be reverted. Both are empty
// if there is nothing to do.
func (u Undo) revertOps(rd *store.Reader, rec *crm.Record, e Edit) (ops []crm.Op, reason string, err error) {
	if e.deletes() {
		return []crm.Op{{Kind: crm.OpRestore, Entity: e.Entity, Record: e.Record, BaseVersion: rd.Version(rec)}}, "", nil
	}
	version := rd.Version(rec)
	if rec.UndoLog() != "" { // a later change that was undone does not keep the record
		past, err := rd.History(rec)
		if err != nil {
			return nil, "", err
		}
		rec = history.WithOriginalStamps(rec, past)
	}
	if e.Changes == nil {
		if created := rec.Cell(crm.FieldCreatedAt); created == nil || !u.IsOwn(created.Stamp) {
			return nil, "", nil // another user created it concurrently
		}
		d := deletion{Undo: u, rd: rd, visited: map[crm.RecordRef]bool{}}
		if reason, err := d.add(rec); reason != "" || err != nil {
			return nil, reason, err
		}
		return d.ops, "", nil
	}
	op := crm.Op{Kind: crm.OpPatch, Entity: e.Entity, Record: e.Record, BaseVersion: version}
	isOwn := func(s crm.Stamp) bool { return u.IsOwn(s) || rec.IsMigrated(s) && u.IsRestored(s) }
	for _, c := range e.Changes {
		if c.Field == crm.FieldUpdatedAt {
			continue
		}
		cell := rec.Cell(c.Field)
		switch {
		case cell == nil:
			continue
		case changedBy(*cell, isOwn) != "":
			return nil, "changed since by " + changedBy(*cell, isOwn), nil
		case cell.Value.Equal(money.OrIn(c.New, cell.Value.Currency())):
			op.Cells = append(op.Cells, crm.Input{Field: c.Field, Value: c.Old})
			if f := rd.Schema().EntityByID(e.Entity).FieldByID(c.Field); f != nil && f.ConflictPolicy() == crm.Counter {
				op.Undoes = cell.Stamp.Edit() // an undo of the same edit at another node would subtract the change again
			}
		case !cell.Value.Equal(c.Old) && !cell.Stamp.Derived():
			return nil, "changed since by " + cell.Stamp.Actor, nil
		}
	}
	if len(e.Changes) > 0 && e.Changes[0].Field == crm.FieldUpdatedAt {
		at := rec.SourceTime()
		if at.Equal(e.Changes[0].New) {
			at = e.Changes[0].Old
		}
		if op.Cells != nil || !at.Equal(rec.SourceTime()) {
			op.Cells = slices.Insert(op.Cells, 0, crm.Input{Field: crm.FieldUpdatedAt, Value: at}) // it applies to the cells after it
		}
	}
	if op.Cells == nil {
		return nil, "", nil
	}
	return []crm.Op{op}, "", nil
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

// A deletion collects the ops that delete a record that the Run created. Records are deleted newest first, so usually
// nothing links to it any more. The exceptions are deleted with it: derived records, and those in a cycle of links.
type deletion struct {
	Undo
	rd      *store.Reader
	visited map[crm.RecordRef]bool
	ops     []crm.Op
}

// add adds rec and the records that link to it, or returns why rec must stay.
func (d *deletion) add(rec *crm.Record) (reason string, err error) {
	d.visited[rec.Ref()] = true
	created := rec.Cell(crm.FieldCreatedAt).Stamp
	isOriginal := func(s crm.Stamp) bool {
		return s.Edit() == created.Edit() || d.IsByUndo(s) || rec.IsMigrated(s) && (d.IsOwn(s) || d.IsRestored(s))
	}
	for _, c := range rec.Cells {
		if author := changedBy(c, isOriginal); author != "" && !crm.IsImportCell(c.Field) {
			return "changed since by " + author, nil
		}
	}
	for _, link := range LinksTo(d.rd.Schema(), rec.Entity) {
		for child, err := range d.rd.Children(link, rec.ID) {
			if err != nil {
				return "", err
			}
			if d.visited[child.Ref()] {
				continue
			}
			if ok, err := d.addLinked(link, child); !ok {
				return fmt.Sprintf("a newer %s links to it", link.Entity.Name), err
			}
		}
	}
	d.ops = append(d.ops, crm.Op{Kind: crm.OpDelete, Entity: rec.Entity, Record: rec.ID, BaseVersion: d.rd.Version(rec)})
	return "", nil
}

// addLinked adds a record that links to one of the deletion, and reports whether it may be deleted.
func (d *deletion) addLinked(link crm.Child, rec *crm.Record) (bool, error) {
	created := rec.Cell(crm.FieldCreatedAt)
	isDerived := created != nil && d.IsOwn(created.Stamp) &&
		!slices.ContainsFunc(rec.Cells, func(c crm.Cell) bool { return c.Field >= crm.FirstField && !c.Stamp.Derived() })
	switch {
	case isDerived && link.Entity.Owned && link.Field.Name == link.Entity.Parent: // it is deleted with its parent
		return true, nil
	case !isDerived && !d.migrated(rec) || len(d.visited) >= mutationRows:
		return false, nil
	}
	reason, err := d.add(rec)
	return reason == "" && err == nil, err
}

type linksToKey crm.EntityID

// LinksTo returns the fields of business entities that link to an entity.
func LinksTo(schema *crm.Schema, target crm.EntityID) []crm.Child {
	return schema.Compiled(linksToKey(target), func(s *crm.Schema) any {
		var out []crm.Child
		for _, e := range s.Entities {
			for _, f := range e.Fields {
				if f.Kind == crm.Link && f.Target == s.EntityByID(target).Name && !e.System {
					out = append(out, crm.Child{Entity: e, Field: f})
				}
			}
		}
		return out
	}).([]crm.Child)
}

// send commits the reversals. If they are refused, it retries them in smaller groups, and skips each record
// whose reversal is refused on its own.
func (u Undo) send(ctx context.Context, reversals []reversal, commit func(crm.Request) error, n *api.ImportUndoResult) error {
	return Bisect(reversals, func(reversals []reversal) error {
		req := crm.Request{Actor: u.Actor, Intent: crm.IntentImportUndo}
		for _, r := range reversals {
			req.Ops = append(req.Ops, r.ops...)
		}
		err := commit(req)
		for _, r := range reversals {
			switch {
			case err != nil || !r.counted:
			case r.ops[0].Kind == crm.OpDelete:
				n.Deleted++
			default:
				n.Restored++
			}
		}
		return err
	}, func(r reversal, reason error) error {
		if !r.counted {
			return nil
		}
		n.Skipped++
		op := r.ops[len(r.ops)-1]
		_, err := u.Node.Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
			return u.reportSkipped(rd, Edit{Entity: op.Entity, Record: op.Record}, reason.Error())
		})
		return err
	})
}

// Bisect sends the items together. If they are refused it retries each half, so that only the offending
// items fail.
func Bisect[T any](items []T, send func([]T) error, refused func(T, error) error) error {
	err := send(items)
	switch {
	case err == nil || !isRowError(crm.CodeOf(err)):
		return err
	case len(items) == 1:
		return refused(items[0], err)
	}
	half := len(items) / 2
	if err := Bisect(items[:half], send, refused); err != nil {
		return err
	}
	return Bisect(items[half:], send, refused)
}
