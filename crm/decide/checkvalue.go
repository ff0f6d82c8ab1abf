package decide

import "github.com/tradepost-crm/tradepost/crm"

// checkField judges a field after all ops: required, unique, linked.
func (d *decider) checkField(t touch) error {
	r := d.work[t.record]
	if r == nil || r.Deleted {
		return nil
	}
	v := r.Value(t.field.ID)
	if v.IsNull() {
		if t.field.Required && !d.excused(t.field) {
			return reject(crm.CodeRequired, t.field.Name, "the field must not be empty")
		}
		return nil
	}
	if t.field.Unique {
		if err := d.checkUnique(r, t.field, v); err != nil {
			return err
		}
	}
	if t.field.Kind == crm.Link && d.env.Rev != crm.Pending && t.found != v.Link() {
		return d.checkLink(r, t.field, v.Link())
	}
	return nil
}

func (d *decider) checkUnique(r *crm.Record, f *crm.Field, v crm.Value) error {
	id, ok, err := d.Lookup(d.Schema().EntityByID(r.Entity), f, v)
	if err != nil {
		return err
	}
	if ok && id != r.ID && d.work[id] == nil {
		return d.taken(r.Entity, f, v, id)
	}
	for _, id := range d.holders(r.Entity, f)[string(crm.AppendKey(nil, v))] {
		if id != r.ID {
			return d.taken(r.Entity, f, v, id)
		}
	}
	return nil
}

// taken returns the error of a unique value that another record has. It names that record if
// the author may know of it.
func (d *decider) taken(of crm.EntityID, f *crm.Field, v crm.Value, by crm.RecordID) error {
	e := d.Schema().EntityByID(of)
	if d.env.Business != nil {
		r, err := d.record(of, by)
		if err != nil {
			return err
		}
		if tells, err := d.env.Business.Tells(&Draft{d}, r); err != nil {
			return err
		} else if !tells {
			return reject(crm.CodeDuplicateKey, f.Name, "%q is taken by a record of %s that you do not see; ask an administrator", crm.Clip(v.String()), e.Name)
		}
	}
	return reject(crm.CodeDuplicateKey, f.Name, "%q is taken by %s %s", crm.Clip(v.String()), e.Name, by)
}

// A column is a field of an entity.
type column struct {
	entity crm.EntityID
	field  crm.FieldID
}

// holders returns which of the Mutation's live records have each value of a unique
// field, by its key, in order of first touch. All ops must be done.
func (d *decider) holders(e crm.EntityID, f *crm.Field) map[string][]crm.RecordID {
	c := column{e, f.ID}
	if out, ok := d.held[c]; ok {
		return out
	}
	out := map[string][]crm.RecordID{}
	for _, id := range d.order {
		if r := d.work[id]; r.Entity == e && !r.Deleted && !r.Value(f.ID).IsNull() {
			key := string(crm.AppendKey(nil, r.Value(f.ID)))
			out[key] = append(out[key], id)
		}
	}
	if d.held == nil {
		d.held = map[column]map[string][]crm.RecordID{}
	}
	d.held[c] = out
	return out
}

// checkLink looks whether the record that a link leads to is there. One that was merged
// has another in its place.
func (d *decider) checkLink(r *crm.Record, f *crm.Field, id crm.RecordID) error {
	target := d.Schema().Entity(f.Target)
	if target == nil {
		return nil
	}
	found, err := d.record(target.ID, id)
	if err != nil || found != nil && !found.Deleted {
		return err
	}
	kept, err := d.lead(r, f)
	if err != nil || kept != nil || found != nil {
		return err
	}
	return d.missing(target, id)
}
