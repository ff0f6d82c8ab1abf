package sim

import (
	"iter"
	"math/big"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A state reads the masters' records by name, as of one revision that no restore lost. Its tombstones are
// never trimmed.
type state struct {
	*History
	schema *crm.Schema
	rev    crm.Rev
}

// finalState returns the state at the end of the run.
func (h *History) finalState() state {
	return state{History: h, schema: h.schema(), rev: h.NewestTimeline().Head()}
}

func (s state) at(rev crm.Rev) state {
	s.rev = rev
	return s
}

// record returns the record or its tombstone, or nil.
func (s state) record(k store.RecordKey) *crm.Record { return s.NewestTimeline().State(k, s.rev) }

// resolve is like record, but returns the survivor of a merged record.
func (s state) resolve(k store.RecordKey) *crm.Record {
	r := s.record(k)
	if r != nil && r.Merged() {
		k.ID = s.NewestTimeline().survivorOf(crm.Op{Entity: k.Entity, Record: k.ID}, s.rev)
		return s.record(k)
	}
	return r
}

// all returns the records and tombstones of an entity.
func (s state) all(e crm.EntityID) (out []*crm.Record) {
	for _, k := range s.NewestTimeline().keys[e] {
		if r := s.record(k); r != nil {
			out = append(out, r)
		}
	}
	return out
}

func (s state) entity(r *crm.Record) *crm.Entity { return s.schema.EntityByID(r.Entity) }

// cell returns the named cell of r, which is zero if it was never set.
func (s state) cell(r *crm.Record, field string) crm.Cell {
	if f := s.entity(r).Field(field); f != nil && r.Cell(f.ID) != nil {
		return *r.Cell(f.ID)
	}
	return crm.Cell{}
}

func (s state) status(r *crm.Record) string { return s.cell(r, "status").Value.Str() }

// sum adds up a numeric field of the records.
func (s state) sum(field string, records ...*crm.Record) *big.Rat {
	total := new(big.Rat)
	for _, r := range records {
		if n := s.cell(r, field).Value.Rat(); n != nil {
			total.Add(total, n)
		}
	}
	return total
}

// linked returns the record that a link of r leads to, or nil.
func (s state) linked(r *crm.Record, field string) *crm.Record {
	id := s.cell(r, field).Value.Link()
	if id.IsZero() {
		return nil
	}
	return s.resolve(store.RecordKey{Entity: s.schema.Entity(s.entity(r).Field(field).Target).ID, ID: id})
}

// parent returns the record that r belongs to, or nil.
func (s state) parent(r *crm.Record) *crm.Record { return s.linked(r, s.entity(r).Parent) }

// referrers returns the records and tombstones of an entity that link to r in the field that is named after
// r's entity.
func (s state) referrers(r *crm.Record, e crm.EntityID) []*crm.Record {
	return slices.DeleteFunc(s.all(e), func(c *crm.Record) bool { return s.cell(c, s.entity(r).Name).Value.Link() != r.ID })
}

// children is like referrers without the tombstones.
func (s state) children(r *crm.Record, e crm.EntityID) []*crm.Record {
	return slices.DeleteFunc(s.referrers(r, e), func(c *crm.Record) bool { return c.Deleted })
}

// isOpen reports whether a review item still awaits a user.
func isOpen(item *crm.Record) bool {
	return item != nil && !item.Deleted && item.Value(crm.ReviewStatus).Str() == "open"
}

// lists reports whether r is the subject of a review item or one of its related records.
func (s state) lists(item, r *crm.Record) bool {
	return item.Value(crm.ReviewRecord).Str() == r.ID.String() || slices.Contains(item.Value(crm.ReviewRelated).Set(), crm.SubjectRef(s.entity(r), r.ID))
}

// survivingDecisions yields the decisions that no restore lost, in order.
func (h *History) survivingDecisions() iter.Seq[*Decision] {
	return func(yield func(*Decision) bool) {
		for t, last := range h.survivingTimelines() {
			for i := range t.Decisions {
				if d := &t.Decisions[i]; d.Rev <= last && !yield(d) {
					return
				}
			}
		}
	}
}

// editOf returns the script edit that made a stamp, or nil.
func (h *History) editOf(s crm.Stamp) *Edit { return h.Edit(editOfActor(s.Actor)) }

// concurrent reports whether neither of the edits that made two stamps had seen the other.
func (s state) concurrent(a, b crm.Stamp) bool {
	return !s.hadSeen(s.editOf(a), write{stamp: b}) && !s.hadSeen(s.editOf(b), write{stamp: a})
}
