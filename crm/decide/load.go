package decide

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A loader applies a mutation with [crm.IntentLoad]. The records were valid together in the cluster that exported them,
// but are not while only some have arrived, so it checks neither links nor rules.
type loader struct {
	*decider
	counterOf map[*crm.Field]func(number string) int64
}

func load(d *decider) error {
	if !d.env.AtMaster {
		return reject(crm.CodeForbidden, "archive", "only an administrator can import a complete archive, and only at head office")
	}
	if err := d.env.Business.Validate(&Draft{d}); err != nil { // nothing is written yet, so this only authorizes the actor
		return err
	}
	l := loader{d, map[*crm.Field]func(string) int64{}}
	for i := range d.m.Ops {
		if err := l.apply(&d.m.Ops[i]); err != nil {
			return err
		}
	}
	for _, t := range d.touched {
		if r := d.working[t.record]; !r.Value(t.field.ID).IsNull() {
			if err := d.checkUnique(r, t.field, r.Value(t.field.ID)); err != nil {
				return err
			}
		}
	}
	for _, step := range []func() error{l.revokeAccess, d.checkSchema, d.erase, d.placeCredentials, d.checkSizes} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// apply applies a [crm.LoadOp].
func (l loader) apply(op *crm.Op) error {
	e := l.Schema().EntityByID(op.Entity)
	next, err := crm.DecodeRecord(op.Entity, op.Record, []byte(op.Draft().Value(crm.FieldArchive).File()))
	if e == nil || err != nil {
		return reject(crm.CodeInvalid, op.Record.String(), "the op holds no record of a known entity")
	}
	old, err := l.Record(e.ID, op.Record)
	if err != nil {
		return err
	}
	isNew := old == nil
	if isNew {
		old = &crm.Record{Entity: e.ID, ID: op.Record}
	}
	if old.Stamp.Rev != next.Stamp.Rev || l.working[op.Ref()] != nil {
		return reject(crm.CodeGuard, op.Record.String(), "a precondition of the edit no longer holds")
	}
	r := l.edit(old)
	if isNew {
		l.originals[len(l.originals)-1], l.created = nil, append(l.created, r.Ref())
	}
	l.replace(r, old, next)
	if erased, err := l.isErased(e.ID, r.ID); err != nil {
		return err
	} else if erased && !r.Erased() && !e.System {
		return reject(crm.CodeErased, e.Name, erasedMessage)
	}
	if !r.Deleted && !r.Loading() {
		l.scheduleUniqueChecks(e, r)
	}
	if err := l.numbering.assignNumber(e, r); err != nil {
		return err
	}
	if err := l.advanceSeries(e, r); err != nil {
		return err
	}
	switch {
	case isNew || r.Deleted || r.Territory == old.Territory && r.Root == old.Root:
		return nil
	case r.Root == r.ID:
		return l.moveAllUnderRoot(r)
	}
	return l.moveTree(e, r, map[crm.RecordRef]bool{})
}

// replace gives r, the working copy of old, the state next.
func (l loader) replace(r, old, next *crm.Record) {
	r.Stamp, r.Deleted, r.Cells = next.Stamp, next.Deleted, make([]crm.Cell, 0, len(next.Cells))
	r.Stamp.Rev = l.env.Rev
	for _, c := range next.Cells {
		if c.Stamp.Rev == 0 {
			c.Stamp.Rev = l.env.Rev
			c.Elems = crm.ElemStamps(c.Value, c.Stamp)
			r.Cells = append(r.Cells, c)
		} else if stored := old.Cell(c.Field); stored != nil {
			r.Cells = append(r.Cells, *stored)
		}
	}
	l.place(r, next.Root, next.Territory)
	isRemoved := func(c crm.Cell) bool { return r.Cell(c.Field) == nil }
	if old.Deleted || slices.ContainsFunc(old.Cells, isRemoved) {
		r.Entered = l.env.Rev // a delta cannot express either
	}
}

// advanceSeries makes the masters continue after the document numbers of r.
func (l loader) advanceSeries(e *crm.Entity, r *crm.Record) error {
	for _, f := range e.Fields {
		if f.Series == "" || l.env.LastNumber == nil {
			continue
		}
		last, err := l.numbering.lastNumber(e, f)
		if err != nil {
			return err
		}
		if l.counterOf[f] == nil {
			l.counterOf[f] = f.Numbering("").Parser()
		}
		if l.numbering.numbers == nil {
			l.numbering.numbers = map[string]int64{}
		}
		l.numbering.numbers[f.Series] = max(last, l.counterOf[f](r.Value(f.ID).Str()))
	}
	return nil
}

// revokeAccess is like applyRevocations, but ignores the changes that only replay the history of a new user.
func (l loader) revokeAccess() error {
	e := l.Schema().Entity("user")
	if e == nil {
		return nil
	}
	changes, err := signInChanges(l.decider, e)
	for _, c := range changes {
		if loaded := c.after.Stamp; err == nil && !c.before.Loading() {
			err = c.apply(l.decider)
			c.after.Stamp = loaded
		}
	}
	return err
}
