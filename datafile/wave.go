package datafile

import (
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/trade"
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
	for _, it := range r.items {
		r.tell(it)
		if r.told != nil {
			r.told(it)
		}
	}
	r.remember()
	err := r.Done(r.items[len(r.items)-1].row.end, r.fates)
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
	if !r.Dry {
		if err := await(ctx, r.Node); err != nil {
			return err
		}
	}
	_, err := r.Node.Read(ctx, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		if err := r.existing(rd, drafts); err != nil {
			return err
		}
		if err := r.doubles(rd, drafts); err != nil {
			return err
		}
		return r.follow(rd, drafts)
	})
	if err != nil {
		return err
	}
	if err := r.make(ctx); err != nil {
		return err
	}
	var steps []*step
	for _, it := range drafts {
		if it.bad != nil || it.skip != "" {
			continue
		}
		if it.bad = r.link(it.d, it.have); it.bad != nil {
			continue
		}
		if st := r.plan(it); st != nil {
			steps = append(steps, st)
		}
	}
	return r.commit(ctx, steps)
}

// await lets the masters catch up. A branch that is cut off has nobody to wait for.
func await(ctx context.Context, n Node) error {
	for {
		f, err := n.Read(ctx, crm.Demand{Level: crm.Local}, func(*store.Reader) error { return nil })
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

// tell counts an item and says what is wrong with it.
func (r *runner) tell(it *item) {
	row, n := it.row, &r.fates
	if it.d != nil {
		row = it.d.row
	}
	if it.first != nil {
		it.bad, it.skip = it.first.bad, it.first.skip
		if it.first.fate != nil {
			it.fate = &n.Unchanged
		}
	}
	problem := func(e *rowError, prefix string) {
		columns := e.columns
		if columns == nil {
			columns = r.filling(e.of)
		}
		n.Problems = append(n.Problems, Problem{e.line, row.line, e.code, e.of, prefix + e.text, columns, row.cells})
	}
	switch {
	case it.skip != "":
		n.Skipped++
		n.Problems = append(n.Problems, Problem{Line: row.line, Of: it.skip})
	case it.bad != nil:
		n.Failed++
		bad := *it.bad.and(row.left)
		if it.first != nil {
			bad.line = row.line
		}
		problem(&bad, "")
	default:
		if it.like && it.fate == &n.Created {
			n.Alike++
		}
		if *it.fate++; row.left != nil {
			n.Partial++
			problem(row.left, "left out: ")
		}
	}
}

// plan says what to do with a draft; nil if it has its fate.
func (r *runner) plan(it *item) *step {
	d, have := it.d, it.have
	changes, err := d.changes(have)
	began := r.begun[d.id]
	switch {
	case err != nil:
		it.bad = r.m.rowError(d.row, -1, err)
	case have != nil && len(changes) == 0:
		it.fate = &r.fates.Unchanged
		if _, ok := r.begun[have.ID]; ok { // by this import, before it was interrupted
			it.fate = &r.fates.Updated
			if began {
				it.fate = &r.fates.Created
			}
		}
	case have != nil && r.spec.Mode == Create && !began:
		it.bad = &rowError{line: d.row.line, code: crm.CodeExists, of: r.keyName(), text: "a record with this key exists and differs; --mode upsert would update it"}
	case have == nil && r.spec.Mode == Update:
		it.bad = r.noSuch(d)
	case have != nil:
		return &step{it: it, edit: Edit{r.m.entity.ID, have.ID, exported(changes)}, seen: have.seen}
	default:
		if f := r.m.missing(d); f != nil {
			it.bad = &rowError{line: d.row.line, code: crm.CodeRequired, of: f.Name, text: f.Name + ": a new " + r.m.entity.Name + " needs it"}
			return nil
		}
		st := &step{it: it, edit: Edit{r.m.entity.ID, d.id, nil}, cells: inputs(changes)}
		if id, ok := trade.FixedID(r.m.entity, st.cells); ok {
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
