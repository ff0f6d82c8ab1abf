package store

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
)

// A Fate is what a change of a record means for whom a Reader is for.
type Fate uint8

// The fates.
const (
	Unseen  Fate = iota // he neither saw it before nor does now
	Seen                // he sees it now
	Lost                // he saw it before
	Unknown             // he may have seen it
	Other               // what he sees of other records has changed with it
)

// Fate says what the last change of a record, which may have left the node, means for whom r is for.
func (r *Reader) Fate(e crm.EntityID, id crm.RecordID) (Fate, error) {
	if r.sight == nil {
		return Seen, nil
	}
	now, err := r.all.Record(e, id)
	switch {
	case err != nil:
		return Unseen, err
	case now != nil && r.sight.Follows(now):
		return Other, nil
	case r.Schema().EntityByID(e) == nil:
		return Unseen, nil
	case now == nil && r.Whole(e):
		return Lost, nil
	case now == nil:
		return Unknown, nil
	}
	sees := func(rec *crm.Record) (bool, error) {
		return r.sight.Sees(access.Row{Entity: e, ID: id, Territory: rec.Territory, Value: rec.Value})
	}
	if ok, err := sees(now); ok || err != nil {
		return Seen, err
	}
	was, err := r.all.before(now)
	if was == nil || err != nil {
		return Unseen, err
	}
	if ok, err := sees(was); !ok || err != nil {
		return Unseen, err
	}
	return Lost, nil
}

// before returns the record as it was before its last change, nil if that is not known.
func (r *Reader) before(now *crm.Record) (*crm.Record, error) {
	past, err := r.Past(now)
	if len(past) == 0 || err != nil {
		return nil, err
	}
	was := now.Before(past[0])
	if now.Entered != now.Stamp.Rev {
		return was, nil
	}
	e := r.Schema().EntityByID(now.Entity) // it has moved
	if f := e.Field("territory"); f != nil && !was.Value(f.ID).IsNull() {
		t, ok, err := r.TerritoryByCode(was.Value(f.ID).Str())
		if ok {
			was.Territory = t
		}
		return was, err
	}
	if f := e.Field(e.Parent); f != nil && !was.Value(f.ID).IsNull() {
		parent, err := r.Record(r.Schema().Entity(f.Target).ID, was.Value(f.ID).Link())
		if parent == nil || err != nil {
			return was, err
		}
		if parent.Stamp.Rev == now.Stamp.Rev {
			if before, err := r.before(parent); before != nil || err != nil {
				parent = before
			}
		}
		if parent != nil {
			was.Territory = parent.Territory
		}
	}
	return was, nil
}
