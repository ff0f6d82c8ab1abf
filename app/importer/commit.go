package importer

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/store"
)

// Limits on one mutation of an import. Only a single oversized row can reach crm.MaxMutation.
const (
	mutationRows  = 100 // may be exceeded to keep an order's lines together
	mutationBytes = 40 << 10
	maxInFlight   = 10 // concurrent mutations; limited because they delay users' edits
)

// A step is the op for one row, or for one record created for a link.
type step struct {
	item      *item // nil if the step creates a link target
	newTarget *newTarget
	edit      Edit
	version   crm.Version // for an update
	cells     []crm.Input // for a create
	seq       crm.Seq     // sequence number of its mutation if the masters have not confirmed it; otherwise 0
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
	var edits []Edit
	for _, s := range steps {
		if !r.Retry.hasLogged(s.edit) {
			edits = append(edits, s.edit)
		}
	}
	if err := r.logEdits(edits); err != nil {
		return err
	}
	rows := mutationRows
	if r.Retry != nil {
		rows = 1
	}
	g, groupCtx := errgroup.WithContext(ctx)
	g.SetLimit(maxInFlight)
	for _, group := range r.groupSteps(steps) {
		g.Go(func() error {
			for chunk := range slices.Chunk(group, rows) {
				if err := r.sendAll(groupCtx, chunk); err != nil {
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

// groupSteps splits the steps into groups that can be sent concurrently. Each group holds consecutive
// steps of one entity. It is sized for one mutation, except that records that need a document number all
// go into one group. An order's lines stay in one group where possible, because pending mutations that
// change the same record must be rebased together.
func (r *runner) groupSteps(steps []*step) (out [][]*step) {
	for len(steps) > 0 {
		e := r.mapping.schema.EntityByID(steps[0].edit.Entity)
		ordered, n, size, end := needsNumbering(e, steps), 0, 0, 0
		for n < len(steps) && steps[n].edit.Entity == e.ID && (ordered || n < 3*mutationRows && size < mutationBytes) {
			size += steps[n].size()
			if n++; n == len(steps) || steps[n-1].ownerID(e) != steps[n].ownerID(e) {
				end = n
			}
			if !ordered && end >= mutationRows {
				break
			}
		}
		if ordered || end == 0 {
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

func (r *runner) logEdits(edits []Edit) error {
	if len(edits) == 0 {
		return nil
	}
	r.logMu.Lock()
	defer r.logMu.Unlock()
	return r.Log(edits)
}

// needsNumbering reports whether the node will assign a document number to any of the records.
func needsNumbering(e *crm.Entity, steps []*step) bool {
	return slices.ContainsFunc(e.Fields, func(f *crm.Field) bool {
		return f.Series != "" && slices.ContainsFunc(steps, func(s *step) bool {
			return s.edit.Entity == e.ID && s.edit.Changes == nil && !slices.ContainsFunc(s.cells, func(c crm.Input) bool { return c.Field == f.ID })
		})
	})
}

// sendAll sends the steps as one mutation. If that is refused, it retries each half to isolate the steps
// at fault.
func (r *runner) sendAll(ctx context.Context, steps []*step) error {
	return bisect(steps, func(steps []*step) error {
		req := crm.Request{Actor: r.Actor, Intent: r.mapping.schema.EntityByID(steps[0].edit.Entity).Name + crm.IntentImportSuffix, Ops: make([]crm.Op, len(steps))}
		for i, s := range steps {
			req.Ops[i] = s.op()
		}
		seq, err := submit(ctx, r.Node, req)
		if err == nil {
			for _, s := range steps {
				s.seq = seq
				r.markAccepted(s)
			}
		}
		return err
	}, func(s *step, err error) error { return r.handleRefusal(ctx, s, err) })
}

// markAccepted records that the node accepted a step.
func (r *runner) markAccepted(s *step) {
	var seqs []crm.Seq
	if s.seq != 0 {
		seqs = []crm.Seq{s.seq}
	}
	if s.newTarget != nil {
		s.newTarget.err, s.newTarget.seqs = nil, seqs
		return
	}
	s.item.outcome, s.item.record, s.item.seqs = Updated, s.edit.Record, append(s.item.seqs, seqs...)
	if s.edit.Changes == nil {
		s.item.outcome = Created
	}
}

// handleRefusal handles a step that was refused on its own. If a create failed because the record was
// created concurrently, the row is planned again as an update.
func (r *runner) handleRefusal(ctx context.Context, s *step, refusalErr error) error {
	if s.newTarget != nil {
		s.newTarget.err = refusalErr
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
		} else if rec != nil {
			rowErr = r.mapping.rowError(s.item.draft.row, -1, deletedError(r.mapping.entity, rec))
		} else {
			rowErr = &rowError{line: rowErr.line, code: crm.CodeExists, subject: r.keyName(), text: "a record with this key exists where you cannot see it, such as in another territory; use another key, or ask an administrator"}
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

// isRowError reports whether an error is about a row, rather than about the node or the connection.
func isRowError(code crm.Code) bool {
	switch code {
	case "", crm.CodeUnavailable, crm.CodeTimeout, crm.CodeUnauthorized, crm.CodeNoLeader, crm.CodeStale, crm.CodeDiskFull, crm.CodeUnsynced,
		crm.CodeFenced, crm.CodeFrozen, crm.CodeRemoved, crm.CodeCorrupt, crm.CodeFormat, crm.CodeLocked, crm.CodeInternal, crm.CodeLeaseExpired, crm.CodeLeaseLocked, audit.CodeUnavailable:
		return false
	}
	return true
}
