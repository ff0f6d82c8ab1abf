package plugin

import (
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A draft is an edit that plug-ins read and extend, as its actor sees it.
type draft struct {
	rd      *store.Reader
	actor   string // the reader of a workflow has none
	ops     []crm.Op
	changes []*change // in the order of their first ops
	byRef   map[crm.RecordRef]*change
}

// A change is what a draft does to one record.
type change struct {
	before, after *crm.Record // before is nil for a new record
	written       []crm.FieldID
	lastOp        int
}

func newDraft(rd *store.Reader, actor string) *draft {
	return &draft{rd: rd, actor: actor, byRef: map[crm.RecordRef]*change{}}
}

func (c *change) event() string {
	switch {
	case c.before == nil:
		return "create"
	case c.after.Deleted && !c.before.Deleted:
		return "delete"
	case c.before.Deleted && !c.after.Deleted:
		return "restore"
	}
	return "update"
}

func (c *change) apply(op crm.Op) {
	op.Record = c.after.ID
	c.after = c.after.WithMutation(&crm.Mutation{Ops: []crm.Op{op}, HLC: c.after.Stamp.HLC, Actor: c.after.Stamp.Actor})
	for _, in := range op.Cells {
		c.written = append(c.written, in.Field)
	}
}

// add appends an op.
func (d *draft) add(op crm.Op) error {
	d.ops = append(d.ops, op)
	e := d.rd.FullSchema().EntityByID(op.Entity)
	if e == nil || e.System {
		return nil
	}
	stored, err := app.Survivor(d.rd, e, op.Record) // an edit of a merged record changes the survivor
	if op.Kind == crm.OpRestore {
		stored, err = d.rd.Record(e.ID, op.Record)
	}
	if err != nil {
		return err
	}
	c := &change{before: stored, after: stored}
	if stored == nil || op.Kind == crm.OpCreate {
		c = &change{after: &crm.Record{Entity: e.ID, ID: op.Record}}
		if !op.Kind.MayCreate() { // hooks run even if the actor cannot read the record
			c.before = c.after
		}
	}
	if known := d.byRef[c.after.Ref()]; known != nil {
		c = known
	} else {
		d.byRef[c.after.Ref()], d.changes = c, append(d.changes, c)
	}
	c.lastOp = len(d.ops) - 1
	c.apply(op)
	return nil
}

// patch adds a patch. If the draft already changes the record, the values join its last op where possible. They then
// replace the user's before any validation, and have the same base version, so that conflicts are still detected.
func (d *draft) patch(op crm.Op) error {
	c := d.byRef[op.Ref()]
	if c == nil {
		return d.add(op)
	}
	last := &d.ops[c.lastOp]
	if last.Kind != crm.OpCreate && last.Kind != crm.OpPatch {
		op.Record, op.BaseVersion = last.Record, last.BaseVersion
		return d.add(op)
	}
	cells := slices.Clone(last.Cells)
	for _, in := range op.Cells {
		cells = slices.DeleteFunc(cells, func(old crm.Input) bool { return old.Field == in.Field })
		if last.Kind == crm.OpPatch || !in.Value.IsNull() {
			cells = append(cells, in)
		}
	}
	app.SortInputs(cells)
	last.Cells = cells
	c.apply(op)
	return nil
}

// record returns a record as the draft leaves it, or nil if it is missing, hidden or deleted.
func (d *draft) record(e *crm.Entity, id crm.RecordID) (*crm.Record, error) {
	r, err := app.Survivor(d.rd, e, id)
	if r != nil {
		id = r.ID
	}
	if c := d.byRef[e.Ref(id)]; c != nil {
		r = c.after
	}
	if r == nil || r.Deleted {
		return nil, err
	}
	return r, err
}

// having calls visit with each record in which the draft leaves an indexed field with the value, until visit fails.
func (d *draft) having(e *crm.Entity, f *crm.Field, v crm.Value, visit func(*crm.Record) error) error {
	for r, err := range d.rd.Having(e, f, v) {
		if err == nil && d.byRef[r.Ref()] == nil {
			err = visit(r)
		}
		if err != nil {
			return err
		}
	}
	for _, c := range d.changes {
		if r := c.after; r.Entity == e.ID && !r.Deleted && f.EqualityKey(r.Value(f.ID)) == f.EqualityKey(v) {
			if err := visit(r); err != nil {
				return err
			}
		}
	}
	return nil
}
