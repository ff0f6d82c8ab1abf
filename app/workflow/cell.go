package workflow

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// A cell is a field of a record that a workflow reads.
type cell struct {
	entity *crm.Entity
	field  *crm.Field
	record *crm.Record // nil behind an empty link, and for the records that exists examines
}

// value is Null if the record is missing or deleted.
func (c cell) value() crm.Value {
	if c.record == nil || c.record.Deleted {
		return crm.Value{}
	}
	return c.record.Value(c.field.ID)
}

func (c cell) isOf(r *crm.Record) bool {
	return c.record != nil && r != nil && c.record.Ref() == r.Ref()
}

// identifies reports whether the cell is an ID, or the title, a link or a date of r.
func (c cell) identifies(r *crm.Record) bool {
	isReference := slices.Contains(c.entity.Title, c.field.Name) || c.field.Kind == crm.Link || isTime(c.field)
	return c.field.ID == crm.FieldIDField || c.isOf(r) && isReference
}

func (c cell) isIn(schema *crm.Schema) bool {
	e := schema.EntityByID(c.entity.ID)
	return e != nil && e.Field(c.field.Name) != nil
}

// cellsOf returns the cells that paths read from the scope's record, including the links on the way.
func (s scope) cellsOf(paths []*query.Path) (out []cell, err error) {
	ev := query.Evaluator{View: s.rd}
	var visit func(*query.Path, *crm.Record)
	visit = func(p *query.Path, r *crm.Record) {
		if p.Link != nil {
			if visit(p.Link.From, r); r != nil {
				r = ev.Follow(p.Link, r.Value)
			}
		}
		if p.Predicate == nil {
			out = append(out, cell{p.Entity, p.Field, r})
		} else if related := p.Predicate.Related; related.Entity != nil {
			out = append(out, cell{related.Entity, related.Field, nil})
			for _, inner := range p.Predicate.Where.Paths() {
				visit(inner, nil)
			}
		}
	}
	for _, p := range paths {
		visit(p, s.record)
	}
	return out, ev.Err
}

// cellsNamed returns the cells of r for those of the names that are fields of e.
func cellsNamed(e *crm.Entity, r *crm.Record, names ...string) (out []cell) {
	for _, name := range names {
		if f := e.Field(name); f != nil {
			out = append(out, cell{e, f, r})
		}
	}
	return out
}

// isWrittenAfter reports whether a field of r was last written after a revision.
func isWrittenAfter(r *crm.Record, f crm.FieldID, rev crm.Rev) bool {
	c := r.Cell(f)
	return c != nil && c.Stamp.Rev > rev
}

// changeSince reports whether the cell differs from its value at a revision, or from the one that ownActor has given it
// since, and returns that value. A write that is no longer in the history counts as a change.
func (c cell) changeSince(rd *store.Reader, rev crm.Rev, ownActor string) (previous crm.Value, changed bool, err error) {
	r, f := c.record, c.field.ID
	if r.Stamp.Rev <= rev || !r.Deleted && !isWrittenAfter(r, f, rev) && !isWrittenAfter(r, crm.FieldRestored, rev) {
		return c.value(), false, nil
	}
	history, err := rd.History(r)
	isOwnWrite := func() bool { return r.Stamp.Actor == ownActor && (r.Deleted || isWrittenAfter(r, f, r.Stamp.Rev-1)) }
	for ; r.Stamp.Rev > rev && !isOwnWrite(); history = history[1:] {
		if len(history) == 0 {
			return previous, !c.value().IsNull() || !isWrittenAfter(r, crm.FieldCreatedAt, rev), err
		}
		r = r.BeforeLastChange(history[0])
	}
	if !r.Deleted && !isWrittenAfter(r, f, r.Stamp.Rev) { // a replica may have received several changes as one
		previous = r.Value(f)
	}
	return previous, !previous.Equal(c.value()), err
}
