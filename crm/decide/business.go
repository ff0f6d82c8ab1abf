package decide

import (
	"fmt"
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Business is what the business does with its records beside what people ask for.
// It is a function of what a Draft shows, as [Decide] is of its arguments, and its
// methods may be called by any goroutine. Their errors are the View's, or of
// [Draft.Refuse].
type Business interface {
	// Derive sets what follows from the records as all ops have left them.
	Derive(*Draft) error
	// Derives reports whether Derive sets the record's field as the record is now,
	// whatever people enter there.
	Derives(*Draft, *crm.Record, *crm.Field) (bool, error)
	// Judge returns the error of the first rule that the records would break, as all
	// ops and Derive have left them: that of [Draft.Break] or [Draft.Refuse].
	Judge(*Draft) error
	// Tells reports whether the author may be told of a record that is in the way of the edit.
	Tells(*Draft, *crm.Record) (bool, error)
}

// A Draft is what a Mutation makes of the records, while it is decided.
type Draft struct{ d *decider }

// Schema returns the schema that the Mutation is decided under.
func (t *Draft) Schema() *crm.Schema { return t.d.Schema() }

// Next returns the schema that the Mutation leaves, without its rules. While Derive
// runs that is Schema's.
func (t *Draft) Next() *crm.Schema {
	if t.d.next != nil {
		return t.d.next
	}
	return t.d.Schema()
}

// Hoped reports whether a branch decides, which does not hold all records and whose
// masters will judge again.
func (t *Draft) Hoped() bool { return t.d.env.Rev == crm.Pending }

// Mutation returns what is decided. It may not be changed.
func (t *Draft) Mutation() *crm.Mutation { return t.d.m }

// Before returns what there was before the Mutation.
func (t *Draft) Before() crm.View { return t.d.View }

// Site returns the name of the author's site.
func (t *Draft) Site() string { return t.d.env.Site }

// AtHeadOffice reports whether the author works at a master.
func (t *Draft) AtHeadOffice() bool { return t.d.env.Admin }

// Changes yields the records that the Mutation has written until now, in order of
// first touch: as each was, nil if it is new, and as it is. Neither may be changed.
func (t *Draft) Changes() iter.Seq2[*crm.Record, *crm.Record] {
	return func(yield func(was, now *crm.Record) bool) {
		for i, id := range t.d.order[:len(t.d.order):len(t.d.order)] {
			if !yield(t.d.was[i], t.d.work[id]) {
				return
			}
		}
	}
}

// Record returns the record or its tombstone, nil if neither is known here.
func (t *Draft) Record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	return t.d.record(e, id)
}

// Children yields the live records of c.Entity whose link c.Field, which leads to
// their parent, is the given one.
func (t *Draft) Children(c crm.Child, parent crm.RecordID) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		for r, err := range t.d.View.Children(c, parent) {
			if err == nil && t.d.work[r.ID] != nil {
				continue
			}
			if !yield(r, err) || err != nil {
				return
			}
		}
		for _, id := range t.d.order {
			r := t.d.work[id]
			if r.Entity == c.Entity.ID && !r.Deleted && r.Value(c.Field.ID).Link() == parent && !yield(r, nil) {
				return
			}
		}
	}
}

// Lookup returns the live record whose unique field has the value, as it was before the
// Mutation; nil if there is none.
func (t *Draft) Lookup(e *crm.Entity, f *crm.Field, v crm.Value) (*crm.Record, error) {
	id, ok, err := t.d.View.Lookup(e, f, v)
	if !ok || err != nil {
		return nil, err
	}
	return t.d.View.Record(e.ID, id)
}

// Under yields the live records that belong to the root, itself excluded.
func (t *Draft) Under(root crm.RecordID) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		for r, err := range t.d.View.Under(root) {
			if err == nil && t.d.work[r.ID] != nil {
				continue
			}
			if !yield(r, err) || err != nil {
				return
			}
		}
		for _, id := range t.d.order {
			if r := t.d.work[id]; r.Root == root && r.ID != root && !r.Deleted && !yield(r, nil) {
				return
			}
		}
	}
}

// Entered reports whether the Mutation's author has set the record's field, be it to nothing.
func (t *Draft) Entered(r *crm.Record, f *crm.Field) bool {
	return slices.ContainsFunc(t.d.m.Ops, func(op crm.Op) bool {
		return op.Record == r.ID && slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return c.Field == f.ID })
	})
}

// Set makes v the field's value, which nobody has entered: see [Stamp.Derived]. A
// record that Changes or Children has yielded is as it was until they yield it again.
func (t *Draft) Set(r *crm.Record, f crm.FieldID, v crm.Value) {
	if w := t.d.work[r.ID]; w != nil {
		r = w
	}
	c := r.Cell(f)
	if c == nil && v.IsNull() || c != nil && c.Stamp.Derived() && c.Value.Equal(v) {
		return
	}
	t.d.edit(r).SetCell(crm.Cell{Field: f, Value: v, Stamp: crm.Stamp{Rev: t.d.env.Rev, HLC: t.d.env.HLC}})
}

// Create makes a record that follows from others, of the values that are not Null. If
// there is one of that id it stands as it is.
func (t *Draft) Create(e *crm.Entity, id crm.RecordID, cells ...crm.Input) error {
	old, err := t.d.record(e.ID, id)
	if old != nil || err != nil {
		return err
	}
	r := t.d.edit(&crm.Record{Entity: e.ID, ID: id, Entered: t.d.env.Rev})
	t.d.was[len(t.d.was)-1] = nil
	t.d.put(r, crm.FieldCreatedAt, crm.InstantMillis(t.d.env.HLC.Millis()))
	t.d.put(r, crm.FieldCreatedBy, crm.TextValue(t.d.m.Actor))
	for _, c := range cells {
		t.Set(r, c.Field, c.Value)
	}
	return t.d.settle(e, r)
}

// NewID returns the id of a record that Create makes because of another one: once a
// Mutation and what. It goes by the author's clock, for the Seq changes if a disk is renumbered.
func (t *Draft) NewID(because crm.RecordID, what string) crm.RecordID {
	return because.Derive(fmt.Sprintf("%s %d %d", what, t.d.m.Node, t.d.m.HLC))
}

// Now returns the effective time of the Mutation.
func (t *Draft) Now() crm.HLC { return t.d.env.HLC }

// Writable reports whether the author's site may write the record.
func (t *Draft) Writable(r *crm.Record) bool {
	return t.d.writable(t.d.Schema().EntityByID(r.Entity), r.Territory) == nil
}

// Join makes r a record of the root that beside belongs to, and takes it and its
// children to where that is. It reports false, and does nothing, where the author's
// site may not write.
func (t *Draft) Join(r, beside *crm.Record) (bool, error) {
	e := t.d.Schema().EntityByID(r.Entity)
	if t.d.writable(e, beside.Territory) != nil {
		return false, nil
	}
	if r.Root == beside.Root && r.Territory == beside.Territory {
		return true, nil
	}
	return true, t.d.moveTree(e, t.d.take(r, beside), map[crm.RecordID]bool{})
}

// Refuse returns the error that rejects the Mutation.
func (t *Draft) Refuse(why *crm.Error) error { return &rejection{why: *why} }

// derive has the business set what follows from the records.
func (d *decider) derive() error {
	if d.env.Business == nil {
		return nil
	}
	return d.env.Business.Derive(&Draft{d})
}

// derives reports whether the field will be set by derive: then nobody's value loses
// to another's.
func (d *decider) derives(r *crm.Record, f *crm.Field) (bool, error) {
	if d.env.Business == nil {
		return false, nil
	}
	return d.env.Business.Derives(&Draft{d}, r, f)
}

// judge has the business look at what the Mutation makes of the records.
func (d *decider) judge() error {
	if d.env.Business == nil {
		return nil
	}
	return d.env.Business.Judge(&Draft{d})
}
