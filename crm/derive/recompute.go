package derive

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// A recomputeSet lists the records whose derived fields must be recomputed, in insertion order.
type recomputeSet struct{ list []*recomputeItem }

type recomputeItem struct {
	id          crm.RecordID
	e           entity
	newChildren int // number of new child records
}

// addParent adds the record's parent if the record is new, has moved or has a change in one of the named
// fields. If it has moved, the previous parent is added too.
func (s *recomputeSet) addParent(d *decide.Draft, e entity, was, now *crm.Record, names []string) {
	parentEntity, moved := e.entityNamed(d, e.Field(e.Parent).Target), was != nil && e.parent(was) != e.parent(now)
	if moved {
		s.add(e.parent(was), parentEntity, 0)
	}
	switch {
	case was == nil:
		s.add(e.parent(now), parentEntity, 1)
	case moved || e.fieldsChanged(was, now, names):
		s.add(e.parent(now), parentEntity, 0)
	}
}

func (s *recomputeSet) add(id crm.RecordID, e entity, newChildren int) {
	i := slices.IndexFunc(s.list, func(x *recomputeItem) bool { return x.id == id && x.e == e })
	if i < 0 {
		i, s.list = len(s.list), append(s.list, &recomputeItem{id: id, e: e})
	}
	s.list[i].newChildren += newChildren
}

// loadLive returns the record, or nil if it is missing or deleted.
func (item *recomputeItem) loadLive(d *decide.Draft) (*crm.Record, error) {
	if item.e.Entity == nil || item.id.IsZero() {
		return nil, nil
	}
	r, err := d.Record(item.e.ID, item.id)
	if r == nil || err != nil || r.Deleted {
		return nil, err
	}
	return r, nil
}
