package decide

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A touchedField is a field that an op set. It is checked after all ops are applied.
type touchedField struct {
	record     crm.RecordRef
	field      *crm.Field
	liveTarget crm.RecordID // the link's target, if already known to be live
}

// Schema returns the schema as it was when the decision began.
func (d *decider) Schema() *crm.Schema { return d.schema }

// record returns the working copy of a record if there is one, otherwise the stored record. It returns nil
// if neither exists.
func (d *decider) record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	if r := d.working[crm.RecordRef{Entity: e, ID: id}]; r != nil {
		return r, nil
	}
	r, err := d.Record(e, id)
	if r == nil || err != nil {
		return nil, err
	}
	return r, nil
}

// edit returns the working copy of r, creating it if needed, and gives it the mutation's stamp. If a
// working copy exists, it is used even when r is an older state of the record.
func (d *decider) edit(r *crm.Record) *crm.Record {
	if w := d.working[r.Ref()]; w != nil {
		r = w
	} else {
		d.originals = append(d.originals, r)
		r = r.Clone()
		d.working[r.Ref()] = r
		d.written = append(d.written, r)
	}
	r.Stamp, r.Schema = d.stamp, d.Schema().Version
	return r
}

// original returns the stored state of a record that has a working copy, or nil if the record is new.
func (d *decider) original(r *crm.Record) *crm.Record {
	return d.originals[slices.Index(d.written, d.working[r.Ref()])]
}

func (d *decider) put(r *crm.Record, f crm.FieldID, v crm.Value) {
	r.SetCell(crm.Cell{Field: f, Value: v, Stamp: d.stamp, Elems: crm.ElemStamps(v, d.stamp)})
}

func (d *decider) setField(n *crm.Record, f crm.FieldID, v crm.Value) {
	if !v.IsNull() {
		n.SetCell(crm.Cell{Field: f, Value: v, Stamp: d.stamp})
	}
}

// place sets r's root and territory. If the territory changes, it updates Entered so that the new
// territory's replicas receive the full record.
func (d *decider) place(r *crm.Record, root crm.RecordID, t crm.TerritoryID) {
	r.Root = root
	if r.Territory != t {
		r.Territory, r.Entered = t, d.env.Rev
	}
}

// touch schedules the checks of a field, if it has any.
func (d *decider) touch(r *crm.Record, f *crm.Field) {
	if f.Required || f.Unique || f.Kind == crm.Link || d.identifiesPerson(r, f) {
		d.touched = append(d.touched, touchedField{record: r.Ref(), field: f})
	}
}

func (d *decider) identifiesPerson(r *crm.Record, f *crm.Field) bool {
	if f.Kind != crm.Text && f.Kind != crm.Email {
		return false
	}
	e := d.Schema().EntityByID(r.Entity)
	return e != nil && e.IdentifiesPerson(f)
}

// byCluster reports whether the masters themselves made the mutation.
func byCluster(d *decider) bool { return d.m.Actor == "cluster" && d.env.AtMaster }
