package decide

import (
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A workspace holds the inputs of one decision and the working copies of the records that it changes. The methods of
// the embedded View read the stored records, while the method record checks the working copies first.
type workspace struct {
	crm.View
	schema   *crm.Schema
	builtins crm.Builtins
	m        *crm.Mutation
	env      Env
	stamp    crm.Stamp

	working   map[crm.RecordRef]*crm.Record
	written   []*crm.Record // the working copies, in order of first write
	originals []*crm.Record // original state of each record in written, at the same index; nil for a new record
	created   []crm.RecordRef
	touched   []touchedField

	territoryCodes map[crm.TerritoryID]string // cache for fillTerritoryField
}

// A touchedField is a field that an op set. It is checked after all ops are applied.
type touchedField struct {
	record     crm.RecordRef
	field      *crm.Field
	liveTarget crm.RecordID // the link's target, if already known to be live
}

// typicalTouchedFields is enough touched fields for most new records.
const typicalTouchedFields = 10

// Schema returns the schema as it was when the decision began.
func (ws *workspace) Schema() *crm.Schema { return ws.schema }

// record returns the working copy of a record if there is one, otherwise the stored record. It returns nil
// if neither exists.
func (ws *workspace) record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	if r := ws.working[crm.RecordRef{Entity: e, ID: id}]; r != nil {
		return r, nil
	}
	r, err := ws.Record(e, id)
	if r == nil || err != nil {
		return nil, err
	}
	return r, nil
}

// edit returns the working copy of r, creating it if needed, and gives it the mutation's stamp. If a
// working copy exists, it is used even when r is an older state of the record.
func (ws *workspace) edit(r *crm.Record) *crm.Record {
	if w := ws.working[r.Ref()]; w != nil {
		r = w
	} else {
		ws.originals = append(ws.originals, r)
		r = r.Clone()
		ws.working[r.Ref()] = r
		ws.written = append(ws.written, r)
	}
	r.Stamp, r.Schema = ws.stamp, ws.Schema().Version
	return r
}

// original returns the stored state of a record that has a working copy, or nil if the record is new.
func (ws *workspace) original(r *crm.Record) *crm.Record {
	return ws.originals[slices.Index(ws.written, ws.working[r.Ref()])]
}

func (ws *workspace) put(r *crm.Record, f crm.FieldID, v crm.Value) {
	r.SetCell(crm.Cell{Field: f, Value: v, Stamp: ws.stamp, Elems: crm.ElemStamps(v, ws.stamp)})
}

func (ws *workspace) setField(n *crm.Record, f crm.FieldID, v crm.Value) {
	if !v.IsNull() {
		n.SetCell(crm.Cell{Field: f, Value: v, Stamp: ws.stamp})
	}
}

// place sets r's root and territory. If the territory changes, it updates Entered so that the new
// territory's replicas receive the full record.
func (ws *workspace) place(r *crm.Record, root crm.RecordID, t crm.TerritoryID) {
	r.Root = root
	if r.Territory != t {
		r.Territory, r.Entered = t, ws.env.Rev
	}
}

// touch schedules the checks of a field, if it has any.
func (ws *workspace) touch(r *crm.Record, f *crm.Field) {
	if f.Required || f.Unique || f.Kind == crm.Link || ws.identifiesPerson(r, f) {
		ws.touched = append(ws.touched, touchedField{record: r.Ref(), field: f})
	}
}

func (ws *workspace) identifiesPerson(r *crm.Record, f *crm.Field) bool {
	if f.Kind != crm.Text && f.Kind != crm.Email {
		return false
	}
	e := ws.Schema().EntityByID(r.Entity)
	return e != nil && e.IdentifiesPerson(f)
}

// byCluster reports whether the masters themselves made the mutation.
func (ws *workspace) byCluster() bool { return ws.m.Actor == "cluster" && ws.env.AtMaster }

// withWrites yields the stored records that the mutation has not written, then the written ones that match.
func (ws *workspace) withWrites(stored iter.Seq2[*crm.Record, error], matches func(*crm.Record) bool) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		for r, err := range stored {
			if err == nil && ws.working[r.Ref()] != nil {
				continue
			}
			if !yield(r, err) || err != nil {
				return
			}
		}
		for _, r := range ws.written {
			if matches(r) && !yield(r, nil) {
				return
			}
		}
	}
}

// setDerived implements [Draft.Set].
func (ws *workspace) setDerived(r *crm.Record, f crm.FieldID, v crm.Value) {
	if w := ws.working[r.Ref()]; w != nil {
		r = w
	}
	c := r.Cell(f)
	if c == nil && v.IsNull() || c != nil && c.Stamp.Derived() && c.Value.Equal(v) {
		return
	}
	stamp := crm.Stamp{Rev: ws.env.Rev, HLC: ws.env.HLC}
	ws.edit(r).SetCell(crm.Cell{Field: f, Value: v, Stamp: stamp, Elems: crm.ElemStamps(v, stamp)})
}
