package query

import (
	"cmp"

	"github.com/tradepost-crm/tradepost/crm"
)

// An Evaluator evaluates paths and filters for one record at a time. A record that its View hides is treated as
// missing at every step. It caches what it reads, so the View must not change. It is not safe for concurrent use.
type Evaluator struct {
	View          crm.View
	Related       crm.View // shows the records that exists counts; nil: View
	FollowDeleted bool     // a link field also leads to a deleted record

	Scanned int   // number of records that exists has examined
	Err     error // the first error from a View; results are invalid once it is set

	targets map[crm.RecordRef]*crm.Record
	results map[predicateOn]bool // of exists on linked records, so that nested predicates take linear time
	inner   *Evaluator           // for the filters of exists
}

type predicateOn struct {
	predicate *Predicate
	record    crm.RecordID
}

// maxCachedTargets limits the linked records that an Evaluator caches.
const maxCachedTargets = 4096

// Match reports whether the record with the given ID and field values matches x.
func (ev *Evaluator) Match(x *Expr, id crm.RecordID, field func(crm.FieldID) crm.Value) bool {
	return x.Match(func(p *Path) crm.Value { return ev.Value(p, id, field) }) && ev.Err == nil
}

// Value returns the value at p for the record with the given ID and field values, or Null if a link leads nowhere.
func (ev *Evaluator) Value(p *Path, id crm.RecordID, field func(crm.FieldID) crm.Value) crm.Value {
	switch {
	case p.Link == nil && p.Predicate == nil:
		return p.PartOf(field(p.Field.ID))
	case p.Link == nil:
		return crm.BoolValue(ev.holds(p.Predicate, id))
	}
	target := ev.Follow(p.Link, field)
	if target == nil || p.Predicate == nil {
		return p.Value(target)
	}
	key := predicateOn{p.Predicate, target.ID}
	holds, known := ev.results[key]
	if !known {
		if ev.results == nil {
			ev.results = map[predicateOn]bool{}
		}
		holds = ev.holds(p.Predicate, target.ID)
		ev.results[key] = holds
	}
	return crm.BoolValue(holds)
}

// Follow returns the record that l leads to from the record with the given field values, or nil.
func (ev *Evaluator) Follow(l *Link, field func(crm.FieldID) crm.Value) *crm.Record {
	v := ev.Value(l.From, crm.RecordID{}, field)
	if v.IsNull() || ev.Err != nil {
		return nil
	}
	if l.Key != nil {
		id, found, err := ev.View.Lookup(l.To, l.Key, crm.TextValue(l.From.Field.Display(v).String()))
		if ev.Err = err; !found {
			return nil
		}
		v = crm.LinkValue(id)
	}
	ref := l.To.Ref(v.Link())
	rec, known := ev.targets[ref]
	if known {
		return rec
	}
	if rec, ev.Err = ev.View.Record(ref.Entity, ref.ID); rec != nil && rec.Deleted && !ev.FollowDeleted {
		rec = nil
	}
	if ev.targets == nil || len(ev.targets) >= maxCachedTargets {
		ev.targets = map[crm.RecordRef]*crm.Record{}
	}
	ev.targets[ref] = rec
	return rec
}

func (ev *Evaluator) holds(p *Predicate, id crm.RecordID) (found bool) {
	if p.InSegment != nil {
		return p.InSegment(id)
	}
	if ev.inner == nil {
		ev.inner = &Evaluator{View: cmp.Or(ev.Related, ev.View)}
	}
	inner := ev.inner
	inner.Scanned = ev.Scanned
	for rec, err := range inner.View.Children(p.Related, id) {
		inner.Scanned++
		inner.Err = cmp.Or(inner.Err, err)
		if found = err == nil && inner.Match(p.Where, rec.ID, rec.Value); found || inner.Err != nil {
			break
		}
	}
	ev.Scanned, ev.Err = inner.Scanned, cmp.Or(ev.Err, inner.Err)
	return found
}
