package archive

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/crm"
)

// A row is a record of an archive, and what becomes of it.
type row struct {
	line     int
	id       string
	archived []*crm.Record // its versions in the archive, oldest first
	cells    int           // of these versions

	stored   *crm.Record   // the record here, which commit updates; nil if there is none
	versions []*crm.Record // the states that commit has yet to store, in order
	unsent   bool          // the row is logged, but commit has stored none of its versions
	skipped  string        // why it is not imported
	err      error         // why it failed
	notice   error         // how it differs from the archive, although it is imported
}

func (r *row) last() *crm.Record { return r.archived[len(r.archived)-1] }

func (r *row) fail(err error) { r.versions, r.err = nil, err }

// A batcher logs and counts the rows of one step.
type batcher struct {
	run    importer.Run
	logged map[crm.RecordRef]bool // the records that the job changes but has not counted; true if it creates them
}

func newBatcher(run importer.Run) *batcher {
	b := &batcher{run, map[crm.RecordRef]bool{}}
	for _, e := range run.PriorEdits {
		b.logged[crm.RecordRef{Entity: e.Entity, ID: e.Record}] = e.Changes == nil
	}
	return b
}

// log records for an undo what the rows are about to replace: the whole record, with its stamps.
func (b *batcher) log(rows []*row) error {
	var edits []importer.Edit
	for _, r := range rows {
		if r.versions == nil {
			continue
		}
		r.unsent = true
		ref := r.versions[0].Ref()
		if _, ok := b.logged[ref]; ok {
			continue
		}
		edit := importer.Edit{Entity: ref.Entity, Record: ref.ID}
		if r.stored != nil && !r.stored.ImportUndone() {
			edit.Changes = []importer.Change{{Field: crm.FieldArchive, Old: crm.FileValue(crm.AppendRecord(nil, r.stored))}}
		}
		edits, b.logged[ref] = append(edits, edit), edit.Changes == nil
	}
	if edits == nil {
		return nil
	}
	return b.run.Log(edits)
}

// results counts committed rows, and adds up their amounts unless e is nil.
func (b *batcher) results(e *crm.Entity, rows []*row) (out importer.Results) {
	for _, r := range rows {
		var created, changed bool
		if r.stored != nil {
			created, changed = b.logged[r.stored.Ref()]
			delete(b.logged, r.stored.Ref())
		}
		problem := importer.Problem{Line: r.line, Row: r.line, Cells: []string{r.id}}
		report := func(err error) {
			reason := app.ErrorOf(err)
			problem.Code, problem.Subject, problem.Message = reason.Code, reason.Item, reason.Error()
			out.Problems = append(out.Problems, problem)
		}
		switch {
		case r.err != nil:
			out.Failed++
			report(r.err)
		case r.skipped != "":
			problem.Subject = r.skipped
			out.Skipped, out.Problems = out.Skipped+1, append(out.Problems, problem)
		case created:
			out.Created++
		case changed:
			out.Updated++
		default:
			out.Unchanged++
		}
		if r.notice != nil && r.err == nil && r.skipped == "" {
			out.Partial++
			report(r.notice)
		}
		if e != nil && r.archived != nil && !r.last().Deleted {
			out.AddAmounts(e, r.last(), r.stored)
		}
	}
	return out
}

// reportFailure reports the rows that a batch stored before it failed, in this run or an earlier one.
func (b *batcher) reportFailure(rows []*row) {
	unsent := func(r *row) bool { return r.unsent }
	b.run.OnBatchFailed(b.results(nil, slices.DeleteFunc(slices.Clone(rows), unsent)).JobCounts)
}

// Limits on the mutations of an import. They delay the edits of users.
const (
	mutationRows  = 200
	mutationBytes = crm.MaxLongText
	maxInFlight   = 8
)

// A write is one op of a row.
type write struct {
	*row
	op     crm.Op
	result *crm.Record
}

// commit stores the versions of the rows, each in a revision of its own, so that every node builds their history as
// it does for any edit. The last versions are stored together, after all others. A row that is refused gets an error.
func commit(ctx context.Context, node importer.Node, rows []*row) error {
	rounds := 0
	for _, r := range rows {
		r.versions = splitVersions(r.stored, r.versions)
		rounds = max(rounds, len(r.versions))
	}
	for ; rounds > 0; rounds-- {
		var writes []write
		for _, r := range rows {
			if len(r.versions) == rounds {
				writes, r.versions = append(writes, write{r, loadOp(r.stored, r.versions[0]), r.versions[0]}), r.versions[1:]
			}
		}
		if err := sendAll(ctx, node, writes); err != nil {
			return err
		}
		// A unique value may have belonged to an earlier version of a record in another mutation.
		writes = slices.DeleteFunc(writes, func(w write) bool { return crm.CodeOf(w.err) != crm.CodeDuplicateKey })
		if err := sendAll(ctx, node, writes); err != nil {
			return err
		}
	}
	return nil
}

func isStored(stored *crm.Record, c *crm.Cell) bool {
	return stored != nil && sameCell(c, stored.Cell(c.Field))
}

// loadOp returns the op that sends only the cells that differ from the stored ones.
func loadOp(stored, next *crm.Record) crm.Op {
	for i := range next.Cells {
		c := &next.Cells[i]
		isCreatedAgain := c.Field == crm.FieldCreatedAt && stored.ImportUndone() // see commitOrder
		if c.Stamp.Rev = 0; isStored(stored, c) && !isCreatedAgain {
			c.Stamp.Rev = crm.Pending
		}
	}
	return crm.LoadOp(stored, next)
}

// splitVersions inserts partial versions wherever the new values of one would not fit in a mutation.
func splitVersions(stored *crm.Record, versions []*crm.Record) (out []*crm.Record) {
	for _, v := range versions {
		size := 0
		for i := range v.Cells {
			c := &v.Cells[i]
			if isStored(stored, c) {
				continue
			}
			n := c.Value.Len() + 16
			for _, elem := range c.Value.Set() {
				n += len(elem) + 4
			}
			if size += n; size <= mutationBytes {
				continue
			}
			partial := v.Clone()
			if partial.Cells, size = partial.Cells[:i], n; stored != nil {
				isReplaced := func(old crm.Cell) bool { return old.Field < c.Field }
				partial.Cells = append(partial.Cells, slices.DeleteFunc(slices.Clone(stored.Cells), isReplaced)...)
			}
			mark(partial, archiveOf(v)+crm.LoadingSuffix, v.Stamp.HLC)
			out = append(out, partial)
		}
		out, stored = append(out, v), v
	}
	return out
}

func sendAll(ctx context.Context, node importer.Node, writes []write) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxInFlight)
	for len(writes) > 0 {
		n, size := 1, writes[0].op.Cells[0].Value.Len()
		for ; n < min(len(writes), mutationRows); n++ {
			if size += writes[n].op.Cells[0].Value.Len(); size > mutationBytes {
				break
			}
		}
		first := writes[:n]
		group.Go(func() error { return send(ctx, node, first) })
		writes = writes[n:]
	}
	return group.Wait()
}

func send(ctx context.Context, node importer.Node, writes []write) error {
	try := func(writes []write) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		req := crm.Request{Intent: crm.IntentLoad}
		for _, w := range writes {
			req.Ops = append(req.Ops, w.op)
		}
		receipt, err := node.Commit(context.WithoutCancel(ctx), req) // a job that resumes must see its effect
		if err != nil {
			return err
		}
		for _, w := range writes {
			w.result.Stamp.Rev = receipt.Outcome.Rev
			w.stored, w.unsent, w.err = w.result, false, nil
		}
		return nil
	}
	return importer.Bisect(writes, try, func(w write, reason error) error {
		switch crm.CodeOf(reason) {
		case crm.CodeForbidden: // the actor is no longer an administrator
			return reason
		case crm.CodeErased:
			w.versions, w.skipped = nil, keptErased
		case crm.CodeGuard:
			w.fail(&crm.Error{Code: crm.CodeConflict, Message: "the record was changed during the import; import the archive again"})
		default:
			w.fail(reason)
		}
		return nil
	})
}
