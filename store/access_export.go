package store

import (
	"iter"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
)

// An ExportView reads what a service account may export, for a copy that is kept current. The export permission
// selects the records, and the read permission their fields. It is valid as long as its Reader is.
type ExportView struct{ r *Reader }

// NewExportView returns the view of the Reader's actor.
func NewExportView(r *Reader) (ExportView, error) {
	exportable, err := r.ForAction(access.Export)
	return ExportView{exportable}, err
}

// Entities returns the exportable entities whose changes the event log reports, without their hidden fields.
func (v ExportView) Entities() (out []*crm.Entity) {
	for _, e := range v.r.readable().Schema().Entities {
		if !e.System && !access.DependsOnSubject(e) && v.r.Schema().EntityByID(e.ID) != nil {
			out = append(out, e)
		}
	}
	return out
}

// ReadRule is [access.Scope.ReadRule].
func (v ExportView) ReadRule(e crm.EntityID) (string, error) { return v.r.scope.ReadRule(e) }

// Record returns a live record, or nil.
func (v ExportView) Record(ref crm.RecordRef) (*crm.Record, error) {
	if rec, err := v.r.Record(ref.Entity, ref.ID); err != nil || rec == nil || rec.Deleted {
		return nil, err
	}
	return v.r.readable().Record(ref.Entity, ref.ID)
}

// ScanAfter yields the live records above an ID, in order. Each is valid until the next.
func (v ExportView) ScanAfter(e crm.EntityID, after crm.RecordID) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		var rec crm.Record
		for m := v.r.mergeRecords(e, false, after[:]); m.next(); {
			body, err := m.body()
			if body != nil {
				err = rec.Decode(e, m.key.ID, body)
			} else if err == nil {
				continue
			}
			if !yield(v.r.readable().applyScope(&rec, err)) || err != nil {
				return
			}
		}
	}
}

// Events is like [EventLog.Read], but also returns the events of hidden records and fields, and those that change no
// value. They say which records to read again, and must not be shown to the actor.
func (v ExportView) Events(after EventPosition) (EventPage, error) {
	return EventLog{r: v.r, unfiltered: true}.Read(after, nil, maxEventsExamined)
}

// Affected returns the record of an event, and the descendants whose visibility the event may have changed, because
// they have no owner of their own.
func (v ExportView) Affected(ev Event) ([]crm.RecordRef, error) {
	refs := []crm.RecordRef{ev.Record}
	if ev.From == ev.To || !v.r.Restricted() {
		return refs, nil
	}
	all, seen := v.r.Unscoped(), map[crm.RecordRef]bool{ev.Record: true}
	for i := 0; i < len(refs); i++ {
		for _, e := range all.Schema().Entities {
			f := e.Field(e.Parent)
			if f == nil || all.Schema().Entity(f.Target).ID != refs[i].Entity {
				continue
			}
			for child, err := range all.Children(crm.Child{Entity: e, Field: f}, refs[i].ID) {
				if err != nil {
					return nil, err
				}
				if ownershipOf(e, child).Owner.IsZero() && !seen[child.Ref()] {
					refs, seen[child.Ref()] = append(refs, child.Ref()), true
				}
			}
		}
	}
	return refs, nil
}
