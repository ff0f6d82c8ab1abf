package importer

import (
	"cmp"
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/store"
)

// Limits on one mutation of an import. Only a single oversized row can reach crm.MaxEdit.
const (
	mutationRows  = 100 // may be exceeded to keep an order's lines together
	mutationBytes = 40 << 10
	maxInFlight   = 8 // concurrent mutations; limited because they delay users' edits and their transaction is held in memory
)

// A step is the op for one row, or for one record created for a link.
type step struct {
	item    *item        // nil if the step creates a link target
	targets []*newTarget // the link targets that must be created before or with it
	edit    Edit
	version crm.Version // for an update
	cells   []crm.Input // for a create
	seq     crm.Seq     // sequence number of its mutation if the masters have not confirmed it; otherwise 0
}

func (s *step) op() crm.Op {
	op := crm.Op{Kind: crm.OpCreate, Entity: s.edit.Entity, Record: s.edit.Record, Cells: s.cells}
	if s.edit.Changes != nil {
		op.Kind, op.BaseVersion = crm.OpPatch, s.version
		for _, c := range s.edit.Changes {
			op.Cells = append(op.Cells, crm.Input{Field: c.Field, Value: c.New})
		}
	}
	return op
}

// size estimates the encoded size of the op in bytes.
func (s *step) size() int {
	var scratch [256]byte
	n := 24
	for _, c := range s.cells {
		n += 2 + len(crm.AppendValue(scratch[:0], c.Value))
	}
	for _, c := range s.edit.Changes {
		n += 2 + len(crm.AppendValue(scratch[:0], c.New))
	}
	return n
}

// commit applies the steps in concurrent mutations of bounded size, so that the node can group their
// writes. Records that the node numbers automatically are committed sequentially, because users expect the
// numbers to follow the file's order.
func (r *runner) commit(ctx context.Context, steps []*step) error {
	if len(steps) == 0 {
		return nil
	}
	if r.DryRun {
		for _, s := range steps {
			r.markAccepted(s)
		}
		return nil
	}
	if err := r.logSteps(steps); err != nil {
		return err
	}
	g, groupCtx := errgroup.WithContext(ctx)
	g.SetLimit(maxInFlight)
	if r.mustKeepOrder(steps) {
		g.SetLimit(1)
	}
	for _, group := range r.groupSteps(steps) {
		rows := len(group)
		if r.Retry != nil {
			rows = 1 // so that the masters give each row its own outcome
		}
		g.Go(func() error {
			for chunk := range slices.Chunk(group, rows) {
				if err := groupCtx.Err(); err != nil {
					return err
				}
				// The failure of another mutation does not interrupt this one, whose outcome would then be unknown.
				if err := concurrency.CatchPanic(r.Logger, func() error { return r.sendAll(ctx, chunk) }); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil || r.Retry == nil {
		return err
	}
	return r.awaitOutcomes(ctx, steps)
}

// awaitOutcomes waits for the masters' outcomes of steps that were each sent in a separate mutation, and
// handles the steps that they rejected or parked.
func (r *runner) awaitOutcomes(ctx context.Context, steps []*step) error {
	for _, s := range steps {
		if s.seq == 0 {
			continue
		}
		o, err := AwaitOutcome(ctx, r.Node, s.seq)
		if refusalErr := outcomeError(o); err == nil && refusalErr != nil {
			err = r.handleRefusal(ctx, s, refusalErr)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// mustKeepOrder reports whether the node will assign a document number to a record that the steps create.
func (r *runner) mustKeepOrder(steps []*step) bool {
	return needsNumbering(r.mapping.entity, steps) || slices.ContainsFunc(targetsOf(steps), func(nt *newTarget) bool {
		return needsNumbering(nt.mapping.entity, []*step{nt.step})
	})
}

// groupSteps splits the steps into groups of consecutive steps, each sized for one mutation. An order's
// lines stay in one group where possible, because pending mutations that change the same record must be
// rebased together.
func (r *runner) groupSteps(steps []*step) (out [][]*step) {
	e, counted := r.mapping.entity, map[*newTarget]bool{}
	for len(steps) > 0 {
		n, size, end := 0, 0, 0
		for n < len(steps) && n < 3*mutationRows && size < mutationBytes {
			if r.copiesSource(steps[n].item) != r.copiesSource(steps[0].item) { // they need different intents
				break
			}
			size += steps[n].size()
			for _, nt := range steps[n].targets {
				if !counted[nt] {
					counted[nt], size = true, size+nt.step.size()
				}
			}
			if n++; n == len(steps) || steps[n-1].ownerID(e) != steps[n].ownerID(e) {
				end = n
			}
			if end >= mutationRows {
				break
			}
		}
		if end == 0 {
			end = n
		}
		out, steps = append(out, steps[:end]), steps[end:]
	}
	return out
}

// ownerID returns the id of the parent that owns the record being created, such as the order of an order
// line. If there is no such parent, it returns the id of the step's own record.
func (s *step) ownerID(e *crm.Entity) crm.RecordID {
	f := e.Field(e.Parent)
	i := slices.IndexFunc(s.cells, func(c crm.Input) bool { return f != nil && e.Owned && c.Field == f.ID })
	if i < 0 {
		return s.edit.Record
	}
	return s.cells[i].Value.Link()
}

// logSteps adds the edits of the steps to the edit log.
func (r *runner) logSteps(steps []*step) error {
	r.logMu.Lock()
	defer r.logMu.Unlock()
	var edits []Edit
	for _, s := range steps {
		if !r.Retry.hasLogged(s.edit) && !s.edit.equal(r.lastLogged[s.edit.Record]) { // an undo would count it twice
			edits = append(edits, s.edit)
		}
		delete(r.lastLogged, s.edit.Record)
	}
	if len(edits) == 0 || r.DryRun {
		return nil
	}
	return r.Log(edits)
}

// needsNumbering reports whether the node will assign a document number to any of the records.
func needsNumbering(e *crm.Entity, steps []*step) bool {
	return slices.ContainsFunc(e.Fields, func(f *crm.Field) bool {
		return f.Series != "" && slices.ContainsFunc(steps, func(s *step) bool {
			return s.edit.Changes == nil && !slices.ContainsFunc(s.cells, func(c crm.Input) bool { return c.Field == f.ID })
		})
	})
}

// sendAll sends the steps as one mutation. If that is refused, it retries each half to isolate the steps
// at fault.
func (r *runner) sendAll(ctx context.Context, steps []*step) error {
	return Bisect(steps, func(steps []*step) error { return r.send(ctx, steps) }, func(s *step, err error) error { return r.handleRefusal(ctx, s, err) })
}

// send sends one mutation with the steps and the link targets that they still lack.
func (r *runner) send(ctx context.Context, steps []*step) error {
	targets := lockMissingTargets(steps)
	defer func() {
		for _, nt := range targets {
			nt.mu.Unlock()
		}
	}()
	seq, err := submit(ctx, r.Node, r.request(targets, steps))
	if err != nil {
		return err
	}
	if r.Retry != nil && seq != 0 && len(targets) > 0 { // if the masters reject this row, the next one must create its targets
		if o, err := AwaitOutcome(ctx, r.Node, seq); err != nil || !o.Applied() {
			return cmp.Or(err, outcomeError(o))
		}
	}
	for _, nt := range targets {
		if nt.created = true; seq != 0 {
			nt.seqs = []crm.Seq{seq}
		}
	}
	for _, s := range steps {
		s.seq = seq
		r.markAccepted(s)
	}
	return nil
}

// request returns the request that creates the link targets and then applies the steps.
func (r *runner) request(targets []*newTarget, steps []*step) crm.Request {
	req := crm.Request{Actor: r.Actor, Intent: r.mapping.entity.Name + crm.IntentImportSuffix, Ops: make([]crm.Op, 0, len(targets)+len(steps))}
	if r.mapping.preset != nil {
		req.Intent = crm.MigrationIntent(r.mapping.entity.Name)
	} else if r.migrates && (len(steps) == 0 || r.copiesSource(steps[0].item)) {
		req.Intent = crm.VersionedIntent(r.mapping.entity.Name)
	}
	for _, nt := range targets {
		req.Ops = append(req.Ops, nt.step.op())
	}
	for _, s := range steps {
		req.Ops = append(req.Ops, s.op())
	}
	return req
}

// markAccepted records that the node accepted a row's step.
func (r *runner) markAccepted(s *step) {
	if s.edit.onlySetsSourceTime() {
		return
	}
	if s.item.outcome, s.item.record = Updated, s.edit.Record; s.seq != 0 {
		s.item.seqs = append(s.item.seqs, s.seq)
	}
	if s.edit.Changes == nil {
		s.item.outcome = Created
	}
}

// handleRefusal handles a step that was refused on its own. If a create failed because the record was
// created concurrently, the row is planned again as an update.
func (r *runner) handleRefusal(ctx context.Context, s *step, refusalErr error) error {
	if s.edit.onlySetsSourceTime() { // the row has no value that could fail
		return nil
	}
	rowErr := r.mapping.rowError(s.item.draft.row, -1, refusalErr)
	if crm.CodeOf(refusalErr) != crm.CodeExists || s.edit.Changes != nil || s.item.existing != nil {
		s.item.err = rowErr
		return nil
	}
	_, err := r.Node.Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
		rec, err := rd.Record(s.edit.Entity, s.edit.Record)
		if rec != nil && !rec.Deleted {
			s.item.existing = newExistingRecord(rd, rec)
		} else if rec != nil && !rec.ImportUndone() {
			rowErr = r.mapping.rowError(s.item.draft.row, -1, deletedError(r.mapping.entity, rec))
		} else {
			const text = "a record with this key exists where you cannot see it, such as in another territory; " +
				"use another key, or ask an administrator"
			rowErr = &rowError{line: rowErr.line, code: crm.CodeExists, subject: r.keyName(), text: text}
		}
		return err
	})
	if err != nil {
		return err
	}
	if s.item.existing == nil {
		s.item.err = rowErr
		return nil
	}
	if updateStep := r.planStep(s.item); updateStep != nil {
		return r.commit(ctx, []*step{updateStep})
	}
	return nil
}

// isRowError reports whether an error is about a row, rather than about the node, the connection or a plug-in.
func isRowError(code crm.Code) bool {
	switch code {
	case "", crm.CodeUnavailable, crm.CodeTimeout, crm.CodeUnauthorized, crm.CodeNoLeader, crm.CodeStale,
		crm.CodeDiskFull, crm.CodeUnsynced, crm.CodeFenced, crm.CodeFrozen, crm.CodeRemoved,
		crm.CodeCorrupt, crm.CodeFormat, crm.CodeLocked, crm.CodeInternal, crm.CodeLeaseExpired, crm.CodeLeaseLocked,
		audit.CodeUnavailable, api.CodePluginFailed:
		return false
	}
	return true
}
