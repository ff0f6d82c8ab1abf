package importer

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/store"
)

// A wave is the rows that are looked up and committed together. No two of them edit
// one record, so their Mutations may be under way at once.
type wave struct {
	items  []*item // in the order of the file
	bytes  int     // of their cells
	byID   map[crm.RecordID]*item
	names  map[linkKey]bool // by which links may name records of the wave
	making map[linkKey]*made
	fates  Fates
}

func (r *runner) clear() {
	r.wave = wave{items: r.items[:0], byID: map[crm.RecordID]*item{}, names: map[linkKey]bool{}, making: map[linkKey]*made{}}
}

// flush gives the rows of the wave their fates. If the node cannot go on none of them has
// one, and what was made of them is found in the log of edits when the import is resumed.
func (r *runner) flush(ctx context.Context) error {
	if len(r.items) == 0 {
		return nil
	}
	if err := r.settle(ctx); err != nil {
		return err
	}
	unsure, err := r.mayHaveLost(ctx)
	if err != nil {
		return err
	}
	for _, it := range r.items {
		r.count(it, unsure)
	}
	r.remember()
	err = r.Done(r.items[len(r.items)-1].row.end, r.fates)
	r.clear()
	return err
}

// settle finds out what the rows come to, and commits it.
func (r *runner) settle(ctx context.Context) error {
	drafts := make([]*item, 0, len(r.items))
	for _, it := range r.items {
		if it.d != nil && it.first == nil {
			drafts = append(drafts, it)
		}
	}
	open := slices.DeleteFunc(slices.Clone(drafts), r.Retry.wasMerged)
	if !r.Dry {
		if err := await(ctx, r.Node); err != nil {
			return err
		}
	}
	_, err := r.Node.Read(ctx, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		if err := r.existing(rd, open); err != nil {
			return err
		}
		if err := r.doubles(rd, open); err != nil {
			return err
		}
		if err := r.authorize(rd, open); err != nil {
			return err
		}
		return r.follow(rd, open)
	})
	if err != nil {
		return err
	}
	r.dropUnusedLinks(open)
	if err := r.make(ctx); err != nil {
		return err
	}
	var steps []*step
	for _, it := range open {
		if !it.viable() {
			continue
		}
		if it.bad = r.link(it.d, it.have); it.bad != nil {
			continue
		}
		if st := r.plan(it); st != nil {
			steps = append(steps, st)
		}
	}
	if err := r.commit(ctx, steps); err != nil || r.Retry == nil {
		return err
	}
	return r.reportDuplicates(ctx, drafts)
}

// await lets the masters catch up. A branch that is cut off has nobody to wait for.
func await(ctx context.Context, n Node) error {
	for {
		f, err := freshness(ctx, n)
		if err != nil || !f.Connected || f.Pending <= maxPending {
			return err
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// mayHaveLost reports whether records of earlier waves may be missing because the masters have
// rejected their Mutations. The second pass will create those that are valid.
func (r *runner) mayHaveLost(ctx context.Context) (bool, error) {
	if r.Pending == 0 || r.Retry != nil {
		return false, nil
	}
	f, err := freshness(ctx, r.Node)
	return f.Seq >= r.Pending+crm.Seq(f.Pending), err
}

// missesRecord reports whether a row failed for want of a record that the import itself may create.
func (r *runner) missesRecord(it *item) bool {
	if it.bad == nil {
		return false
	}
	return it.bad.code == crm.CodeDependsOn ||
		it.bad.code == crm.CodeNotFound && slices.ContainsFunc(r.m.branches, func(b *branch) bool { return b.m.entity == r.m.entity })
}

// count adds the result of a row to the wave's fates. If records may be missing, a row that needs
// one is deferred to the second pass.
func (r *runner) count(it *item, mayHaveLost bool) {
	if it.first != nil {
		it.fate, it.bad, it.skip, it.seqs = Unchanged, it.first.bad, it.first.skip, it.first.seqs
	}
	n, problem := r.result(it)
	t := Tentative{Line: it.row.line, Entity: r.m.entity.ID, Record: it.record}
	if r.m.key != nil {
		t.Key = r.m.key.ID
	}
	switch {
	case r.Retry != nil:
		n, problem = r.Retry.correct(t.Line, n, problem)
	case mayHaveLost && r.missesRecord(it):
		n, problem = api.Counts{}, nil
		r.tentative(t)
	case it.seqs != nil && it.bad == nil:
		t.Counts, t.Seqs = n, it.seqs
		r.tentative(t)
	}
	r.fates.Add(n)
	if problem != nil {
		r.fates.Problems = append(r.fates.Problems, *problem)
	}
	if r.told != nil {
		r.told(it, problem)
	}
}

// tentative records a result that the masters have yet to confirm.
func (r *runner) tentative(t Tentative) {
	if r.Dry || r.Retry != nil {
		return
	}
	r.fates.Tentative = append(r.fates.Tentative, t)
	if t.Line != 0 {
		r.fates.Pending++
	}
	for _, seq := range t.Seqs {
		r.Pending = min(cmp.Or(r.Pending, seq), seq)
	}
}

// result returns how a row is counted, and what is wrong with it, if anything is.
func (r *runner) result(it *item) (n api.Counts, p *Problem) {
	row := it.row
	if it.d != nil {
		row = it.d.row
	}
	problem := func(e *rowError, prefix string) *Problem {
		columns := e.columns
		if columns == nil {
			columns = r.filling(e.of)
		}
		return &Problem{e.line, row.line, e.code, e.of, prefix + e.text, columns, row.cells}
	}
	switch fateOf(it) {
	case Skipped:
		return api.Counts{Skipped: 1}, &Problem{Line: row.line, Of: it.skip}
	case Failed:
		bad := *it.bad.and(row.left)
		if it.first != nil {
			bad.line = row.line
		}
		return api.Counts{Failed: 1}, problem(&bad, "")
	case Created:
		if n.Created = 1; it.like {
			n.Alike = 1
		}
	case Updated:
		n.Updated = 1
	default:
		n.Unchanged = 1
	}
	if row.left != nil {
		n.Partial, p = 1, problem(row.left, "left out: ")
	}
	return n, p
}

// plan says what to do with a draft; nil if it has its fate.
func (r *runner) plan(it *item) *step {
	d, have := it.d, it.have
	changes, err := d.changes(have)
	began, misfit, editor := r.begun[d.id], r.checkMode(it), r.Retry.overwritten(have, changes)
	if it.seqs = have.pendingSeqs(); have != nil {
		it.record = have.ID
	}
	switch {
	case err != nil:
		it.bad = r.m.rowError(d.row, -1, err)
	case have != nil && len(changes) == 0:
		it.fate = Unchanged
		if _, ok := r.begun[have.ID]; ok { // by this import, before it was interrupted
			it.fate = Updated
			if began {
				it.fate = Created
			}
		}
	case misfit != nil:
		it.bad = misfit
	case editor != "":
		it.bad = &rowError{line: d.row.line, code: crm.CodeConflict, text: editor + " changed the record while this row awaited the masters; import the row again to overwrite that change"}
	case have != nil:
		return &step{it: it, edit: Edit{r.m.entity.ID, have.ID, exported(changes)}, seen: have.seen}
	default:
		st := &step{it: it, edit: Edit{r.m.entity.ID, d.id, nil}, cells: inputs(changes)}
		if id, ok := derive.FixedID(r.m.entity, st.cells); ok {
			st.edit.Record = id // if it is there the node says so, and the row changes it
		}
		return st
	}
	return nil
}

func exported(changes []change) []Change {
	out := make([]Change, len(changes))
	for i, c := range changes {
		out[i] = Change{c.field, c.was, c.is}
	}
	return out
}
