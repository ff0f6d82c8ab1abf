package invariant

import (
	"cmp"
	"iter"
	"math/big"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A source is the part of [crm.View] that invariants read. [decide.Draft] implements it too.
type source interface {
	Schema() *crm.Schema
	Record(crm.EntityID, crm.RecordID) (*crm.Record, error)
	Children(crm.Child, crm.RecordID) iter.Seq2[*crm.Record, error]
	Deleted(crm.Child, crm.RecordID) iter.Seq2[*crm.Record, error]
}

// A state reads records from a source by entity and field name. It stores the first read error in err. If err is
// set, all results are invalid.
type state struct {
	*reader
	restored record // an order; see withRestored
}

type reader struct {
	source
	lists map[listKey][]record
	err   error
}

func newState(src source) *state { return &state{reader: &reader{source: src}} }

// withRestored returns a state in which the order, its lines and the records that were deleted with it are live.
func (s *state) withRestored(order record) *state { return &state{s.reader, order} }

// restore marks the tombstone r as live if withRestored applies to it.
func (s *state) restore(r record) record {
	if order := s.restored; order.Exists() && r.Exists() && r.Record.Deleted && !r.Record.Merged() && !r.Record.Erased() {
		r.restored = r.Entity.Name == "order_line" || order.Record.Deleted && r.Record.DeletedWith(order.Record)
	}
	return r
}

type listKey struct {
	parent  crm.RecordID
	entity  string
	deleted bool
}

// get returns the record or its tombstone. If neither is found, the result's exists method reports false.
func (s *state) get(e *crm.Entity, id crm.RecordID) record {
	if e == nil || id.IsZero() {
		return record{}
	}
	r, err := s.Record(e.ID, id)
	s.err = cmp.Or(s.err, err)
	return s.restore(record{Row: e.Row(r)})
}

// linked returns the record of the named entity that r links to. A link field between documents has the same name
// as its target entity.
func (s *state) linked(r record, entity string) record {
	if f := r.Field(entity); f == nil || f.Target != entity {
		return record{}
	}
	return s.get(s.Schema().Entity(entity), r.Link(entity))
}

// children returns the live records of the entity that link to parent, sorted by ID.
func (s *state) children(parent record, entity string) []record {
	out := s.list(parent, entity, false)
	if !s.restored.Exists() || !s.restored.Record.Deleted && entity != "order_line" {
		return out
	}
	for _, r := range s.deleted(parent, entity) {
		if r = s.restore(r); r.live() {
			out = append(out, r)
		}
	}
	return distinct(out)
}

// deleted is like children, but returns tombstones.
func (s *state) deleted(parent record, entity string) []record { return s.list(parent, entity, true) }

// lines returns the live lines of a document.
func (s *state) lines(doc record) []record { return s.children(doc, doc.Entity.Name+"_line") }

func (s *state) list(parent record, entity string, deleted bool) []record {
	key, e := listKey{parent.Record.ID, entity, deleted}, s.Schema().Entity(entity)
	out, cached := s.lists[key]
	if cached || e == nil || e.Field(parent.Entity.Name) == nil || e.Field(parent.Entity.Name).Target != parent.Entity.Name {
		return out
	}
	read := s.Children
	if deleted {
		read = s.Deleted
	}
	for r, err := range read(crm.Child{Entity: e, Field: e.Field(parent.Entity.Name)}, parent.Record.ID) {
		if err != nil {
			s.err = cmp.Or(s.err, err)
			return nil
		}
		out = append(out, record{Row: e.Row(r)})
	}
	if s.lists == nil {
		s.lists = map[listKey][]record{}
	}
	out = slices.Clip(distinct(out))
	s.lists[key] = out
	return out
}

// distinct sorts the records by ID and removes repeats, in place.
func distinct(records []record) []record {
	slices.SortFunc(records, func(a, b record) int { return slices.Compare(a.Record.ID[:], b.Record.ID[:]) })
	return slices.CompactFunc(records, func(a, b record) bool { return a.Record.ID == b.Record.ID })
}

// filter returns a new list of the records that satisfy keep.
func filter(records []record, keep func(record) bool) []record {
	return slices.DeleteFunc(slices.Clone(records), func(r record) bool { return !keep(r) })
}

// A record is a row in a state. It may not exist.
type record struct {
	crm.Row
	restored bool // a tombstone that counts as live; see state.withRestored
}

func (r record) live() bool { return r.Exists() && (!r.Record.Deleted || r.restored) }

// number returns the value of a numeric field, or 0 if it is empty.
func (r record) number(name string) *big.Rat { return cmp.Or(r.Value(name).Rat(), new(big.Rat)) }

func (r record) hasStatus(statuses ...string) bool {
	return slices.Contains(statuses, r.Text(field.Status))
}

// stamps returns the stamps of the edits that set the fields. Derived values have none.
func (r record) stamps(names ...string) (out []crm.Stamp) {
	for _, name := range names {
		if c := r.Cell(name); c != nil && !c.Stamp.Derived() {
			out = append(out, c.Stamp)
		}
	}
	return out
}

// name identifies the record in a message, such as "invoice INV-000042".
func (r record) name() string {
	return strings.TrimSpace(strings.ReplaceAll(r.Entity.Name, "_", " ") + " " + r.Title())
}

// remedy returns the remedy that applies one op to r.
func (r record) remedy(action string, kind crm.OpKind, cells ...crm.Input) []decide.Remedy {
	op := crm.Op{Kind: kind, Entity: r.Entity.ID, Record: r.Record.ID, Cells: cells}
	return []decide.Remedy{{Action: action, Record: r.Record, Ops: []crm.Op{op}}}
}

// setRemedy returns the remedy that sets one field of r, or none if the field cannot take the value.
func (r record) setRemedy(action, name string, v crm.Value) []decide.Remedy {
	f := r.Field(name)
	if f == nil || f.Immutable || f.Required && v.IsNull() || f.Check(v) != nil {
		return nil
	}
	return r.remedy(action, crm.OpPatch, crm.Input{Field: f.ID, Value: v})
}

// sum adds up a numeric field of the records.
func sum(records []record, name string) *big.Rat {
	total := new(big.Rat)
	for _, r := range records {
		total.Add(total, r.number(name))
	}
	return total
}

// excess returns the amount by which n exceeds the limit, or nil if it does not. If the limit is negative, such
// as the quantity of returned goods on an order, n exceeds it by being more negative.
func excess(n, limit *big.Rat) *big.Rat {
	diff := new(big.Rat).Sub(n, limit)
	if limit.Sign() < 0 {
		diff.Neg(diff)
	}
	if diff.Sign() <= 0 {
		return nil
	}
	return diff
}
