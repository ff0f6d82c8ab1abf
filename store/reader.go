package store

import (
	"iter"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
)

// A Reader presents the committed records of the base with the overlay of pending edits on top. It is
// valid until its transactions end, belongs to one goroutine and implements [crm.View].
//
// Creating a Reader is cheap regardless of the number of pending edits. Over a writable JournalTx it also sees
// later overlay writes, provided that they use the schema of the base.
//
// Its methods are spread over many files because it is the only way to read for a user: each kind of data and of query
// has an entry point here, which applies the overlay and the permissions. The state of a query belongs to another type:
// merge, lister, searcher, [EventLog] or [Columns].
type Reader struct {
	base        *Tx
	timeline    uint64          // timeline of base
	journal     *JournalTx      // nil if there is no journal
	overlay     *JournalTx      // same as journal, or nil if there are no pending edits
	incarnation crm.Incarnation // this node's incarnation, read from overlay; 0 after OmitIncarnation

	unrestrictedReader *Reader       // the same Reader without access restrictions
	publicSchema       *crm.Schema   // the schema without secret entities; nil if the Reader is for the node itself
	scope              *access.Scope // the actor's access scope; nil if unrestricted
	actor              string        // the user that the Reader is for, or ""

	limit access.TerritoryLimit // of deferred work that was authored at a branch; otherwise nil

	breakGlass *crm.Record // the actor's active break-glass grant, or nil

	beforeAction *Reader       // the Reader on which ForAction was called, or nil
	unsaved      []*crm.Record // see WithRecords
	segments     segmentCache
	rates        rateCache
	columns      columnSource

	rebuiltOverlayRows map[crm.EntityID][]row // built by rebuildOverlayRows if the journal's rows do not match the base's schema
}

var _ crm.View = (*Reader)(nil)

// NewReader returns a Reader of base with the pending edits of overlay, which may be nil. Begin overlay
// before base, so that any edit that has left the overlay is already in the base.
func NewReader(base *Tx, overlay *JournalTx) (*Reader, error) {
	timeline, err := base.Timeline()
	if err != nil {
		return nil, err
	}
	r := &Reader{base: base, timeline: timeline, journal: overlay}
	if overlay == nil || !overlay.Writable() && !overlay.HasOverlay() {
		return r, nil
	}
	id, err := overlay.Identity()
	if err != nil {
		return nil, err
	}
	r.overlay, r.incarnation = overlay, id.Incarnation
	rowsCurrent, err := overlay.rowsCurrent(base.Schema())
	if err == nil && !rowsCurrent {
		err = r.rebuildOverlayRows()
	}
	return r, err
}

// Row pairs rec, which may be nil, with its entity. Fields that are hidden from the Reader read as Null.
func (r *Reader) Row(rec *crm.Record) crm.Row { return r.Schema().Row(rec) }

// Schema returns the part of the base's schema that is visible to the Reader.
func (r *Reader) Schema() *crm.Schema {
	if r.scope != nil {
		return r.scope.Schema()
	}
	if r.publicSchema != nil {
		return r.publicSchema
	}
	return r.base.Schema()
}

// Record returns the record, or its tombstone, or nil if there is neither.
func (r *Reader) Record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	for _, rec := range r.unsaved {
		if rec.Entity == e && rec.ID == id {
			return r.applyScope(rec.Clone(), nil)
		}
	}
	if r.overlay != nil {
		if rec, err := r.overlay.Overlay(e, id); rec != nil || err != nil {
			return r.applyScope(rec, err)
		}
	}
	return r.applyScope(r.base.Record(e, id))
}

// WithRecords returns a Reader for a dry run, whose method Record returns the given records in place of the stored ones.
// Lists and lookups do not reflect them.
func (r *Reader) WithRecords(unsaved []*crm.Record) *Reader {
	out := *r
	out.unsaved = unsaved
	return &out
}

// liveCount returns 1 for a live record and 0 for nil or a tombstone.
func liveCount(r *crm.Record) int {
	if r == nil || r.Deleted {
		return 0
	}
	return 1
}

// Refused returns the ID of the review item for the rejected creation of rec.
func (r *Reader) Refused(rec crm.RecordRef) (crm.RecordID, bool, error) { return r.base.Refused(rec) }

// NextNumber returns the number that the next territory or node gets.
func (r *Reader) NextNumber(e crm.EntityID) (int64, error) { return r.base.NextNumber(e) }

// TerritoryByCode returns the number of the territory with that code. The
// codes "shared" and "headoffice" are those of the reserved territories.
func (r *Reader) TerritoryByCode(code string) (crm.TerritoryID, bool, error) {
	switch code {
	case string(crm.HomeShared):
		return crm.Shared, true, nil
	case string(crm.HomeHeadOffice):
		return crm.HeadOffice, true, nil
	}
	if r.scope != nil || r.unsaved != nil || r.overlay != nil && r.overlay.hasOverlayForEntity(crm.EntityTerritory) {
		return r.lookUpTerritory(code)
	}
	// Every read and edit of a user asks for all territories of their site.
	if r.base.territoryNumbers == nil {
		r.base.territoryNumbers, _ = r.base.db.territoryNumbers.get(&r.base.transaction, func() (*sync.Map, error) { return new(sync.Map), nil })
	}
	known := r.base.territoryNumbers
	if number, ok := known.Load(code); ok {
		return number.(crm.TerritoryID), true, nil
	}
	number, ok, err := r.lookUpTerritory(code)
	if ok {
		known.Store(code, number)
	}
	return number, ok, err
}

func (r *Reader) lookUpTerritory(code string) (crm.TerritoryID, bool, error) {
	e := r.Schema().EntityByID(crm.EntityTerritory)
	id, ok, err := r.Lookup(e, e.FieldByID(crm.TerritoryCode), crm.TextValue(code))
	if err != nil || !ok {
		return 0, false, err
	}
	t, err := r.SharedRecord(crm.EntityTerritory, id)
	if err != nil {
		return 0, false, err
	}
	return crm.TerritoryID(t.Value(crm.TerritoryNumber).Int()), true, nil
}

// Scan yields all live records of the entity in ID order.
func (r *Reader) Scan(e *crm.Entity) iter.Seq2[*crm.Record, error] {
	return r.mergeRecords(e.ID, false, nil).records()
}

// Tombstones yields the committed tombstones of the entity in ID order.
func (r *Reader) Tombstones(e *crm.Entity) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		dead := rowSource{bucket: r.base.topBucket(bucketDead)}
		for c := newRowCursor(dead, prefixRange(entityKey(e.ID)), false); len(c.key) == recordKeySize; c.next() {
			rec, err := r.applyScope(r.base.Record(e.ID, idAt(c.key)))
			if (rec != nil || err != nil) && !yield(rec, err) {
				return
			}
		}
	}
}
