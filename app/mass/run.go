package mass

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/history"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	batchSize   = 100 // maximum number of records in one edit
	maxInFlight = 8   // maximum number of batches that await the masters' decision at the same time
)

// A Run holds the dependencies of [Plan.Run].
type Run struct {
	Node importer.Node // reads and writes as the user
	// Unscoped reads without the user's permissions. The counts depend on parts and review items that the user
	// may not be allowed to see.
	Unscoped importer.Node
	NewID    func() crm.RecordID
	Logger   *slog.Logger // for the stack of a panic; nil means the default logger
	// Progress is called first with the counts of the targets that are already done, and then with the counts of
	// each batch. Calls may be concurrent.
	Progress func(api.JobCounts)
}

type runner struct {
	*Plan
	run Run
}

// Run changes the queued targets. If one record is refused, the others are still changed. While the node
// is connected, Run waits for the masters to decide each edit. It returns importer.ErrOffline if targets
// remain pending: call it again once the masters have decided them, and it retries the batches that they
// rejected. After any other error, or a crash, calling it again resumes the run without repeating any
// change.
//
// An undo covers every batch, wherever it is still pending: the masters reject those that arrive after the status
// "undone", and the undo looks for the others once that status is committed.
func (p *Plan) Run(ctx context.Context, run Run) error {
	r := runner{p, run}
	undo := p.Request.Verb == api.MassUndo
	if !undo && len(p.Targets) == 0 {
		return nil
	}
	if !undo {
		if err := r.recoverStatusFromParts(ctx); err != nil {
			return err
		}
	}
	if err := r.confirmPending(ctx); err != nil {
		return err
	}
	counts, _ := Count(p.Targets)
	run.Progress(counts)
	finish := r.update
	if p.Request.By != "" {
		finish = r.undoUserChanges
	} else if undo {
		finish = r.undo
	}
	if err := finish(ctx); err != nil {
		return err
	}
	if counts, _ = Count(p.Targets); counts.Pending > 0 {
		return importer.ErrOffline
	}
	return nil
}

// update changes the queued targets, and stores the counts in the mass_update record.
func (r runner) update(ctx context.Context) error {
	if err := r.writeMassUpdateRecord(ctx, nil); err != nil {
		return err
	}
	if err := r.processBatches(ctx); err != nil {
		return err
	}
	counts, _ := Count(r.Targets)
	return r.writeMassUpdateRecord(ctx, map[string]crm.Value{
		field.Status:  crm.ChoiceValue("done"),
		field.Changed: crm.IntegerValue(int64(counts.Updated)),
		field.Refused: crm.IntegerValue(int64(counts.Failed)),
	})
}

// undo reverts the queued targets, marks the mass update as undone, and reverts the parts that have arrived since the
// selection. It returns importer.ErrOffline if more can arrive.
func (r runner) undo(ctx context.Context) error {
	if err := r.processBatches(ctx); err != nil {
		return err
	}
	if err := r.writeMassUpdateRecord(ctx, map[string]crm.Value{field.Status: crm.ChoiceValue("undone")}); err != nil {
		return err
	}
	committed := false
	err := readLocal(ctx, r.run.Node, func(rd *store.Reader) error {
		_, massUpdate, err := app.LiveRecord(rd, massUpdateEntity, r.ID)
		if err != nil {
			return err
		}
		committed = massUpdate.Stamp.Rev != crm.Pending
		return r.addLateParts(rd)
	})
	if err != nil {
		return err
	}
	if err := r.processBatches(ctx); err != nil || committed {
		return err
	}
	return importer.ErrOffline
}

// processBatches processes all queued targets.
func (r runner) processBatches(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxInFlight)
	for _, batch := range r.batches() {
		g.Go(func() error {
			return concurrency.CatchPanic(r.run.Logger, func() error { return r.processBatch(ctx, batch) })
		})
	}
	return g.Wait()
}

// statusGuards returns the guards that reject an edit of an update if an undo is decided first.
func (r runner) statusGuards(e *crm.Entity, massUpdate *crm.Record) []crm.Guard {
	status := e.Field(field.Status)
	if r.Request.Verb == api.MassUndo || status == nil { // nil if the field is hidden from the user
		return nil
	}
	return []crm.Guard{{Kind: crm.GuardEquals, Entity: e.ID, Record: r.ID, Field: status.ID, Value: massUpdate.Value(status.ID)}}
}

// errStatusChanged means that an edit was rejected by its statusGuards, and must be built again.
var errStatusChanged = errors.New("the status of the mass update has changed")

// explainRejection returns errStatusChanged if that is the cause of an edit's error, and otherwise the error.
func (r runner) explainRejection(ctx context.Context, guards []crm.Guard, rejection error) error {
	if crm.CodeOf(rejection) != crm.CodeGuard || guards == nil || r.Request.Verb == api.MassUndo {
		return rejection
	}
	return cmp.Or(readLocal(ctx, r.run.Node, func(rd *store.Reader) error {
		_, massUpdate, err := app.LiveRecord(rd, massUpdateEntity, r.ID)
		if err == nil && !massUpdate.Value(guards[0].Field).Equal(guards[0].Value) {
			return errStatusChanged
		}
		return err
	}), rejection)
}

// batches groups the queued targets. In an undo, each batch holds the records of one part.
func (p *Plan) batches() (out [][]*Target) {
	fits := func(batch []*Target, t *Target) bool {
		return batch[0].Part == t.Part && batch[0].Unmerges == t.Unmerges && (len(batch) < batchSize || !t.Part.IsZero())
	}
	for _, t := range p.Targets {
		switch last := len(out) - 1; {
		case !t.Status.queued():
		case last >= 0 && fits(out[last], t):
			out[last] = append(out[last], t)
		default:
			out = append(out, []*Target{t})
		}
	}
	return out
}

func readLocal(ctx context.Context, n importer.Node, fn func(*store.Reader) error) error {
	_, err := n.Read(ctx, crm.Consistency{Level: crm.Local}, fn)
	return err
}

// recoverStatusFromParts reads the mass_update_part records to update the status of the targets that were
// changed after the plan was last saved.
func (r runner) recoverStatusFromParts(ctx context.Context) error {
	return readLocal(ctx, r.run.Unscoped, func(rd *store.Reader) error {
		edits := map[crm.RecordID]*crm.Stamp{}
		err := eachPart(rd, r.ID, func(part *crm.Record, records []crm.RecordID) error {
			edit := part.Cell(crm.FieldCreatedAt).Stamp
			for _, id := range records {
				edits[id] = &edit
			}
			return nil
		})
		for _, t := range r.Targets {
			if edit := edits[t.Record]; err == nil && edit != nil && t.Status.queued() {
				if t.Status, t.Node, t.Seq = Pending, edit.Node, edit.Seq; edit.Rev != crm.Pending {
					err = r.setStatusAfterApply(rd, t)
				}
			}
		}
		return err
	})
}

// confirmPending updates the targets that earlier runs left pending, if the masters have decided their
// edits since.
func (r runner) confirmPending(ctx context.Context) error {
	edits := map[crm.Seq][]*Target{}
	for _, t := range r.Targets {
		if t.Status == Pending {
			edits[t.Seq] = append(edits[t.Seq], t)
		}
	}
	for _, seq := range slices.Sorted(maps.Keys(edits)) {
		o, err := importer.AwaitOutcome(ctx, r.run.Node, seq)
		if errors.Is(err, importer.ErrOffline) {
			return nil // edits are decided in order, so the later ones have no outcome either
		}
		if err == nil {
			err = r.applyOutcome(ctx, edits[seq], o)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// applyOutcome sets the status of pending targets from the outcome of their edit.
func (r runner) applyOutcome(ctx context.Context, targets []*Target, o crm.Outcome) error {
	if o.Applied() && o.Kind != crm.Accepted {
		return readLocal(ctx, r.run.Unscoped, func(rd *store.Reader) error {
			for _, t := range targets {
				if err := r.setStatusAfterApply(rd, t); err != nil {
					return err
				}
			}
			return nil
		})
	}
	for _, t := range targets {
		if t.Status = Changed; !o.Applied() {
			t.Status, t.Problems = Requeued, nil
		}
	}
	return nil
}

// setStatusAfterApply sets the status of a target whose edit the masters applied, though perhaps not to every
// record. The status is Failed if the change to this record is parked or was entirely overridden by a concurrent
// edit, and Changed otherwise.
func (r runner) setStatusAfterApply(rd *store.Reader, t *Target) error {
	e, err := app.EntityOf(rd.Schema(), t.Entity)
	if err != nil {
		return err
	}
	reviews := rd.Schema().EntityByID(crm.EntityReview)
	for item, err := range rd.Having(reviews, reviews.FieldByID(crm.ReviewRecord), crm.TextValue(t.Record.String())) {
		if err != nil {
			return err
		}
		kind, stamp := item.Value(crm.ReviewKind).Str(), item.Cell(crm.FieldCreatedAt).Stamp
		if stamp.Node != t.Node || stamp.Seq != t.Seq || kind != "parked" && kind != "conflict" {
			continue
		}
		rec, err := rd.Record(e.ID, t.Record)
		var past []*crm.Record
		if rec != nil {
			past, err = rd.History(rec)
		}
		if err != nil {
			return err
		}
		applied := rec != nil && slices.ContainsFunc(history.Steps(rec, past), func(s history.Step) bool { return s.IsFromMutation(t.Node, t.Seq) })
		if !applied || kind == "parked" && !rec.Deleted {
			t.fail(&crm.Error{Code: crm.Code(item.Value(crm.ReviewCode).Str()), Message: item.Value(crm.ReviewMessage).Str()})
			return nil
		}
	}
	t.Status = Changed
	return nil
}

// A batchEdit holds what the edits of one batch are built from.
type batchEdit struct {
	editor editor
	ops    map[*Target][]crm.Op
	guards []crm.Guard
}

// commitBatch builds and commits the ops of a batch's queued targets.
func (r runner) commitBatch(ctx context.Context, batch []*Target) error {
	b := batchEdit{ops: map[*Target][]crm.Op{}}
	var targets []*Target
	err := readLocal(ctx, r.run.Node, func(rd *store.Reader) (err error) {
		if r.Request.Verb != api.MassUndo {
			e, massUpdate, err := app.LiveRecord(rd, massUpdateEntity, r.ID)
			if err != nil { // without the mass_update record, every part would be refused
				return err
			}
			b.guards = r.statusGuards(e, massUpdate)
		}
		if b.editor, err = r.newEditor(rd, batch); err != nil {
			return err
		}
		if u, ok := b.editor.(partReverter); ok && u.part != nil { // the masters may yet reject the edit that is undone
			link := rd.Row(u.part).Entity.Field(field.MassUpdate).ID
			b.guards = []crm.Guard{{Kind: crm.GuardEquals, Entity: u.part.Entity, Record: u.part.ID, Field: link, Value: u.part.Value(link)}}
		}
		for _, t := range batch {
			if !t.Status.queued() {
				continue
			}
			if b.ops[t], err = b.editor.ops(rd, t); err != nil {
				return err
			}
			if b.ops[t] != nil {
				targets = append(targets, t)
			}
		}
		return nil
	})
	if err != nil || len(targets) == 0 {
		return err
	}
	if err = r.commitBisect(ctx, b, targets); errors.Is(err, errStatusChanged) {
		return r.commitBatch(ctx, batch)
	}
	return err
}

// processBatch commits one batch, and reports its progress.
func (r runner) processBatch(ctx context.Context, batch []*Target) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	err := r.commitBatch(ctx, batch)
	counts, _ := Count(batch)
	r.run.Progress(counts)
	return err
}

// commitBisect commits the targets in one edit. If that is refused it tries each half, so that only the
// offending records fail.
func (r runner) commitBisect(ctx context.Context, b batchEdit, targets []*Target) error {
	var all []crm.Op
	for _, t := range targets {
		all = append(all, b.ops[t]...)
	}
	if u, ok := b.editor.(updater); ok {
		all = append(all, u.partOps(targets, r.run.NewID)...)
	}
	err := r.commit(ctx, all, b.guards, targets)
	switch code := crm.CodeOf(err); {
	case !api.IsRecordError(code) && code != crm.CodeForbidden && code != crm.CodeTerritory:
		return err
	case len(targets) == 1:
		targets[0].fail(err)
		return nil
	}
	half := len(targets) / 2
	if err := r.commitBisect(ctx, b, targets[:half]); err != nil {
		return err
	}
	return r.commitBisect(ctx, b, targets[half:])
}

// commit makes one edit, and sets the status of its targets unless it is refused. While the node is
// connected it waits for the outcome.
func (r runner) commit(ctx context.Context, ops []crm.Op, guards []crm.Guard, targets []*Target) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	intent := "mass." + string(r.Request.Verb)
	// Do not let ctx cancel the commit: an interrupted edit may still be applied, and would be missing from
	// the counts.
	receipt, err := r.run.Node.Commit(context.WithoutCancel(ctx), crm.Request{Intent: intent, Ops: ops, Guards: guards})
	if err != nil {
		return r.explainRejection(ctx, guards, err)
	}
	o := receipt.Outcome
	if o == nil {
		var outcome crm.Outcome
		if outcome, err = importer.AwaitOutcome(ctx, r.run.Node, receipt.Seq); err == nil {
			o = &outcome
		}
	}
	if err := app.RejectionError(intent, o); err != nil {
		return r.explainRejection(ctx, guards, err)
	}
	for _, t := range targets {
		t.Status, t.Node, t.Seq = Pending, receipt.Node, receipt.Seq
	}
	switch {
	case o != nil:
		return r.applyOutcome(context.WithoutCancel(ctx), targets, *o)
	case errors.Is(err, importer.ErrOffline):
		return nil
	}
	return err
}

// writeMassUpdateRecord updates the mass_update record with the values. If values is nil, it creates the
// record unless it exists. Once the record's status is "undone", the status is never overwritten.
func (r runner) writeMassUpdateRecord(ctx context.Context, values map[string]crm.Value) error {
	var op crm.Op
	var guards []crm.Guard
	err := readLocal(ctx, r.run.Node, func(rd *store.Reader) error {
		e, massUpdate, err := app.LiveRecord(rd, massUpdateEntity, r.ID)
		if crm.CodeOf(err) == crm.CodeNotFound && values == nil {
			values := map[string]crm.Value{field.Name: crm.TextValue(r.Request.Name), field.Entity: crm.TextValue(r.Request.Entity)}
			if r.Request.Filter != "" {
				values[field.Filter] = crm.TextValue(r.Request.Filter)
			}
			op = crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: r.ID, Cells: toInputs(e, values)}
			return nil
		}
		if err != nil {
			return err
		}
		guards = r.statusGuards(e, massUpdate)
		maps.DeleteFunc(values, func(name string, v crm.Value) bool {
			old := rd.Row(massUpdate).Value(name)
			return old.Equal(v) || name == "status" && old.Str() == "undone"
		})
		op = crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: r.ID, BaseVersion: rd.Version(massUpdate), Cells: toInputs(e, values)}
		return nil
	})
	if err != nil || op.Cells == nil {
		return err
	}
	if err = r.commit(ctx, []crm.Op{op}, guards, nil); errors.Is(err, errStatusChanged) {
		return r.writeMassUpdateRecord(ctx, values)
	}
	return err
}
