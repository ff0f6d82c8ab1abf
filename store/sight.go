package store

import (
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
)

// As returns a Reader that shows what the actor sees, and of that, unless it is to be read
// only, what he may do the action with. What he does not see is not there: its entities and
// fields are not in the schema, its records are not found, and nothing is counted or summed up
// of them. Secret entities nobody sees. An emergency that gives the actor a role counts if it
// holds now.
func (r *Reader) As(actor string, to access.Action, now time.Time) (*Reader, error) {
	r = r.whole()
	emergency, err := access.EmergencyOf(r, actor, now)
	if err != nil {
		return r, err
	}
	return r.as(actor, to, emergency)
}

// To returns the Reader of the same actor that shows what he may do another action with.
func (r *Reader) To(a access.Action) (*Reader, error) { return r.whole().as(r.actor, a, r.emergency) }

func (r *Reader) as(actor string, to access.Action, emergency *crm.Record) (*Reader, error) {
	sight, err := access.OfWho(r, actor, to, emergency)
	if err != nil {
		return r, err
	}
	seen := *r
	seen.all, seen.sight, seen.actor, seen.emergency, seen.linked, seen.open = r, sight, actor, emergency, nil, r.base.Schema().Open()
	if sight == nil {
		return &seen, nil
	}
	sight.Spans = sync.OnceValue(func() bool { return r.spannedBy(sight) })
	return &seen, nil
}

// Emergency returns the emergency by which whom the Reader is for has a role more, nil without one.
func (r *Reader) Emergency() *crm.Record { return r.emergency }

// maxSpanned bounds how many pending records are looked at before anybody is asked for each.
const maxSpanned = 1000

// spannedBy reports whether the site of whom the sight is holds the territories of all records
// here. Then nobody has to look at each of them.
func (r *Reader) spannedBy(sight *access.Sight) bool {
	for t := range r.base.territoriesIn(spaceFeed, spaceGone) {
		if held, err := sight.Holds(t); !held || err != nil {
			return false
		}
	}
	if r.over == nil {
		return true
	}
	n := 0
	for rec, err := range r.over.overlayRecords(nil) {
		if n++; err != nil || n > maxSpanned {
			return false
		}
		if held, err := sight.Holds(rec.Territory); !held || err != nil {
			return false
		}
	}
	return true
}

// Whole reports whether the Reader shows every record of the entity.
func (r *Reader) Whole(e crm.EntityID) bool { return r.sight == nil || r.sight.Whole(e) }

// Limited reports whether anything is kept from whom the Reader is for.
func (r *Reader) Limited() bool { return r.sight != nil }

// Permit refuses an edit that whom the Reader is for may not make, before anything is made of it:
// see [access.Sight.Permit].
func (r *Reader) Permit(ops []crm.Op) error {
	if r.sight == nil {
		return nil
	}
	return r.sight.Permit(ops)
}

// May reports whether whom the Reader is for may do the action with the record.
func (r *Reader) May(a access.Action, rec *crm.Record) (bool, error) {
	if r.sight == nil {
		return true, nil
	}
	return r.sight.May(a, rec)
}

// Show returns what the Reader would show of a record that is not in the store, nil for nothing.
func (r *Reader) Show(rec *crm.Record) (*crm.Record, error) { return r.show(rec, nil) }

// show returns what the Reader shows of a record.
func (r *Reader) show(rec *crm.Record, err error) (*crm.Record, error) {
	if r.sight == nil && r.open != nil && rec != nil && r.open.EntityByID(rec.Entity) == nil {
		return nil, err
	}
	if r.sight == nil || rec == nil || err != nil {
		return rec, err
	}
	return r.sight.Show(rec)
}

// shows reports whether the Reader shows a record that raw has read.
func (r *Reader) shows(k RecordKey, raw *crm.Raw) (bool, error) {
	return r.sight.Sees(access.Row{Entity: k.Entity, ID: k.ID, Territory: raw.Territory(), Value: raw.Peek})
}

// showsBody is shows for an encoding.
func (r *Reader) showsBody(m *merge, body []byte) (bool, error) {
	if r.Whole(m.key.Entity) {
		return true, nil
	}
	if err := r.raw.Reset(m.key.Entity, m.key.ID, body); err != nil {
		return false, r.unreadable(m.key, m.over, err)
	}
	return r.shows(m.key, &r.raw)
}

// count returns how many records of a merge the Reader shows, counted up to most; 0: all.
func (r *Reader) count(m *merge, most int) (n int, err error) {
	for (most == 0 || n < most) && m.next() {
		body, err := r.bodyAt(m)
		if err != nil {
			return n, err
		}
		if body != nil {
			n++
		}
	}
	return n, nil
}

// whole returns the Reader without the limits of whom it is for.
func (r *Reader) whole() *Reader {
	if r.all != nil {
		return r.all
	}
	return r
}
