package mass

import (
	"context"
	"errors"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	batchSize = 100 // records in one edit
	inFlight  = 8   // batches that wait for the masters at once
)

// A Run holds the dependencies of [Plan.Run].
type Run struct {
	Node importer.Node // reads and writes as the user
	// Unscoped reads parts and review items, which decide the counts whether or not the user may see them.
	Unscoped importer.Node
	NewID    func() crm.RecordID
	// Progress is called with the counts of the targets that are already done, and then with those of
	// each batch. Calls may be concurrent.
	Progress func(api.Counts)
}

type runner struct {
	*Plan
	run Run
}

// Run changes the queued targets. A record that is refused fails alone. While the node is connected,
// Run waits for the masters to decide each edit. It returns importer.ErrOffline if targets remain
// pending: call it again once the masters have decided them, and it retries the batches that they
// rejected. After any other error, or a crash, calling it again continues and repeats no change.
func (p *Plan) Run(ctx context.Context, run Run) error {
	r := runner{p, run}
	undo := p.Request.Verb == api.MassUndo
	if !undo && len(p.Targets) == 0 {
		return nil
	}
	if !undo {
		if err := r.recoverParts(ctx); err != nil {
			return err
		}
	}
	if err := r.confirmPending(ctx); err != nil {
		return err
	}
	counts, _ := Count(p.Targets)
	run.Progress(counts)
	if !undo {
		if err := r.writeHead(ctx, nil); err != nil {
			return err
		}
	}
	g, sending := errgroup.WithContext(ctx)
	g.SetLimit(inFlight)
	for _, batch := range p.batches() {
		g.Go(func() error { return r.send(sending, batch) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	counts, _ = Count(p.Targets)
	end := map[string]crm.Value{"status": crm.ChoiceValue("undone")}
	if !undo {
		end = map[string]crm.Value{"status": crm.ChoiceValue("done"), "changed": crm.IntegerValue(int64(counts.Updated)), "refused": crm.IntegerValue(int64(counts.Failed))}
	}
	if err := r.writeHead(ctx, end); err != nil || counts.Pending == 0 {
		return err
	}
	return importer.ErrOffline
}

// batches groups the queued targets. A batch of an undo is one part.
func (p *Plan) batches() (out [][]*Target) {
	for _, t := range p.Targets {
		switch last := len(out) - 1; {
		case !t.Status.queued():
		case last >= 0 && out[last][0].Part == t.Part && (len(out[last]) < batchSize || !t.Part.IsZero()):
			out[last] = append(out[last], t)
		default:
			out = append(out, []*Target{t})
		}
	}
	return out
}

func read(ctx context.Context, n importer.Node, fn func(*store.Reader) error) error {
	_, err := n.Read(ctx, crm.Demand{Level: crm.Local}, fn)
	return err
}

// recoverParts finds the queued targets that were changed after the plan was last saved.
func (r runner) recoverParts(ctx context.Context) error {
	return read(ctx, r.run.Unscoped, func(rd *store.Reader) error {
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
					err = r.verify(rd, t)
				}
			}
		}
		return err
	})
}

// confirmPending applies the outcomes of earlier runs, as far as they are known.
func (r runner) confirmPending(ctx context.Context) error {
	edits := map[crm.Seq][]*Target{}
	for _, t := range r.Targets {
		if t.Status == Pending {
			edits[t.Seq] = append(edits[t.Seq], t)
		}
	}
	for _, seq := range slices.Sorted(maps.Keys(edits)) {
		o, err := importer.Outcome(ctx, r.run.Node, seq)
		if errors.Is(err, importer.ErrOffline) {
			return nil // edits are decided in order
		}
		if err == nil {
			err = r.apply(ctx, edits[seq], o)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// apply sets the status of pending targets from the outcome of their edit.
func (r runner) apply(ctx context.Context, targets []*Target, o crm.Outcome) error {
	if o.Stands() && o.Kind != crm.Accepted {
		return read(ctx, r.run.Unscoped, func(rd *store.Reader) error {
			for _, t := range targets {
				if err := r.verify(rd, t); err != nil {
					return err
				}
			}
			return nil
		})
	}
	for _, t := range targets {
		if t.Status = Changed; !o.Stands() {
			t.Status, t.Problems = Requeued, nil
		}
	}
	return nil
}

// verify sets the status of a target whose edit was applied, though perhaps not to every record. The
// target has failed if its change awaits review, or lost entirely to a concurrent edit.
func (r runner) verify(rd *store.Reader, t *Target) error {
	e, err := app.EntityOf(rd.Schema(), r.Request.Entity)
	if err != nil {
		return err
	}
	reviews := rd.Schema().EntityByID(crm.EntityAttention)
	for item, err := range rd.Having(reviews, reviews.FieldByID(crm.AttentionRecord), crm.TextValue(t.Record.String())) {
		if err != nil {
			return err
		}
		kind, by := item.Value(crm.AttentionKind).Str(), item.Cell(crm.FieldCreatedAt).Stamp
		if by.Node != t.Node || by.Seq != t.Seq || kind != "parked" && kind != "conflict" {
			continue
		}
		rec, err := rd.Record(e.ID, t.Record)
		var past []*crm.Record
		if rec != nil {
			past, err = rd.Past(rec)
		}
		if err != nil {
			return err
		}
		applied := rec != nil && slices.ContainsFunc(crm.History(rec, past), func(s crm.Step) bool { return s.By(t.Node, t.Seq) })
		if !applied || kind == "parked" && !rec.Deleted {
			t.fail(&crm.Error{Code: crm.Code(item.Value(crm.AttentionCode).Str()), Message: item.Value(crm.AttentionMessage).Str()})
			return nil
		}
	}
	t.Status = Changed
	return nil
}

// send changes the targets of one batch.
func (r runner) send(ctx context.Context, batch []*Target) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	var ed editor
	var targets []*Target
	ops := map[*Target][]crm.Op{}
	err := read(ctx, r.run.Node, func(rd *store.Reader) (err error) {
		if _, _, err = app.LiveRecord(rd, headEntity, r.ID); err != nil { // or every part would be refused
			return err
		}
		if ed, err = r.editor(rd, batch); err != nil {
			return err
		}
		for _, t := range batch {
			if ops[t], err = ed.ops(rd, t); err != nil {
				return err
			}
			if ops[t] != nil {
				targets = append(targets, t)
			}
		}
		return nil
	})
	if err == nil {
		err = r.bisect(ctx, ed, ops, targets, true)
	}
	counts, _ := Count(batch)
	r.run.Progress(counts)
	return err
}

// bisect commits the targets in one edit. If that is refused it tries each half, so that only the
// records that are the reason fail. last says that the batch has no targets after these.
func (r runner) bisect(ctx context.Context, ed editor, ops map[*Target][]crm.Op, targets []*Target, last bool) error {
	var all []crm.Op
	for _, t := range targets {
		all = append(all, ops[t]...)
	}
	if all = append(all, ed.partOps(targets, last, r.run.NewID)...); len(all) == 0 {
		return nil
	}
	err := r.commit(ctx, all, targets)
	switch code := crm.CodeOf(err); {
	case len(targets) == 0, !api.RecordError(code) && code != crm.CodeForbidden && code != crm.CodeTerritory:
		return err
	case len(targets) == 1:
		targets[0].fail(err)
		return r.bisect(ctx, ed, ops, nil, last)
	}
	half := len(targets) / 2
	if err := r.bisect(ctx, ed, ops, targets[:half], false); err != nil {
		return err
	}
	return r.bisect(ctx, ed, ops, targets[half:], last)
}

// commit makes one edit, and sets the status of its targets unless it is refused. While the node is
// connected it waits for the outcome.
func (r runner) commit(ctx context.Context, ops []crm.Op, targets []*Target) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	intent := "mass." + string(r.Request.Verb)
	// An edit that is interrupted may still be applied, and would be missing from the counts.
	receipt, err := r.run.Node.Commit(context.WithoutCancel(ctx), crm.Request{Intent: intent, Ops: ops})
	if err != nil {
		return err
	}
	o := receipt.Outcome
	if o == nil {
		var decided crm.Outcome
		if decided, err = importer.Outcome(ctx, r.run.Node, receipt.Seq); err == nil {
			o = &decided
		}
	}
	if err := app.Rejected(intent, o); err != nil {
		return err
	}
	for _, t := range targets {
		t.Status, t.Node, t.Seq = Pending, receipt.Node, receipt.Seq
	}
	switch {
	case o != nil:
		return r.apply(context.WithoutCancel(ctx), targets, *o)
	case errors.Is(err, importer.ErrOffline):
		return nil
	}
	return err
}

// writeHead creates the mass_update record if it is missing, or else gives it the values. The status
// "undone" is final.
func (r runner) writeHead(ctx context.Context, values map[string]crm.Value) error {
	var op crm.Op
	err := read(ctx, r.run.Node, func(rd *store.Reader) error {
		e, head, err := app.LiveRecord(rd, headEntity, r.ID)
		if crm.CodeOf(err) == crm.CodeNotFound && values == nil {
			values := map[string]crm.Value{"name": crm.TextValue(r.Request.Name), "entity": crm.TextValue(r.Request.Entity)}
			if r.Request.Filter != "" {
				values["filter"] = crm.TextValue(r.Request.Filter)
			}
			op = crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: r.ID, Cells: cells(e, values)}
			return nil
		}
		if err != nil {
			return err
		}
		maps.DeleteFunc(values, func(field string, v crm.Value) bool {
			old := value(rd, head, field)
			return old.Equal(v) || field == "status" && old.Str() == "undone"
		})
		op = crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: r.ID, Seen: rd.Token(head), Cells: cells(e, values)}
		return nil
	})
	if err != nil || op.Cells == nil {
		return err
	}
	return r.commit(ctx, []crm.Op{op}, nil)
}
