package store

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store/boltfile"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
)

// DefaultMaxEvents is the default number of events that a master keeps.
const DefaultMaxEvents = 1_000_000

// maxEventsExamined limits the events that one call of [EventLog.Read] examines, including those that it skips.
const maxEventsExamined = 10_000

// metaEventsTrimmed is the metadata key for the key of the last event that was dropped.
const metaEventsTrimmed = "events/trimmed"

// ErrEventsTrimmed means that events after the requested position have been dropped.
var ErrEventsTrimmed = errors.New("the events are no longer in the log")

// AppendEvent adds an event to the log. Its position must be above all earlier ones. Commit drops the oldest events
// beyond Options.MaxEvents.
func (tx *Tx) AppendEvent(ev *Event) error {
	b, key := tx.topBucket(bucketEvents), ev.key()
	b.FillPercent = boltfile.SequentialFillPercent
	tx.eventsAdded++
	v := make([]byte, checksum.Size, checksum.Size+eventHeaderSize+len(ev.Actor)+2*len(ev.Fields))
	return tx.f.kv.WrapError("write event", b.Put(key, checksum.Fill(key, appendEvent(v, ev))))
}

// trimEvents counts the new events and drops the oldest ones beyond the limit.
func (tx *Tx) trimEvents() error {
	if tx.eventsAdded == 0 {
		return nil
	}
	stored, err := tx.number(bucketState, "events")
	if err != nil {
		return err
	}
	count, limit := int(stored)+tx.eventsAdded, cmp.Or(tx.f.opts.MaxEvents, DefaultMaxEvents)
	tx.eventsAdded = 0
	if err := tx.setNumber(bucketState, "events", uint64(min(count, limit))); err != nil || count <= limit {
		return err
	}
	last, err := tx.Meta(metaEventsTrimmed)
	if err != nil {
		return err
	}
	var keys [][]byte
	c := tx.topBucket(bucketEvents).Cursor()
	for key, _ := c.Seek(last); key != nil && len(keys) < count-limit; key, _ = c.Next() { // First would pass over every buffered deletion
		keys = append(keys, bytes.Clone(key))
	}
	for _, last = range keys {
		if err := tx.delete(bucketEvents, last); err != nil {
			return err
		}
	}
	return tx.SetMeta(metaEventsTrimmed, last)
}

// An EventLog reads a master's events with the permissions of a Reader. It is empty at a replica. See
// docs/internals/design/0037-event-log.md.
type EventLog struct {
	r          *Reader
	moves      bool
	unfiltered bool
}

// Events returns the event log. It is valid as long as r is.
func (r *Reader) Events() EventLog { return EventLog{r: r} }

// WithMoves returns a log that also has an EventUpdated without fields when a record moves with its parent.
func (l EventLog) WithMoves() EventLog { return EventLog{r: l.r, moves: true} }

// Start returns the position before the oldest event.
func (l EventLog) Start() (EventPosition, error) {
	key, err := l.r.base.Meta(metaEventsTrimmed)
	if len(key) != eventKeySize {
		return EventPosition{}, err
	}
	return eventPositionAt(key), nil
}

// End returns a position after the newest event and before all future ones.
func (l EventLog) End() (EventPosition, error) {
	rev, err := l.r.base.Rev()
	return EventPosition{rev, math.MaxUint32}, err
}

// An EventPage is a part of the event log.
type EventPage struct {
	Events   []Event
	Next     EventPosition // where to continue
	More     bool          // the log has events after Next, although they may be hidden
	Examined int
}

// Read returns up to limit visible events after a position, oldest first. If entities is not nil, it skips the events
// of other entities. It examines at most 10,000 events, so a page can be empty although there are more. The error is
// [ErrEventsTrimmed] or has code corrupt.
func (l EventLog) Read(after EventPosition, entities []*crm.Entity, limit int) (EventPage, error) {
	page, tx := EventPage{Next: after}, l.r.base
	if start, err := l.Start(); err != nil || after.Before(start) {
		return page, cmp.Or(err, ErrEventsTrimmed)
	}
	c := tx.topBucket(bucketEvents).Cursor()
	for key, v := c.Seek(append(after.key(), 0)); key != nil; key, v = c.Next() {
		if page.More = len(page.Events) == limit || page.Examined == maxEventsExamined; page.More {
			break
		}
		var ev Event
		body, err := checksum.Verify(key, v)
		if err == nil {
			ev, err = decodeEvent(key, body)
		}
		if err != nil {
			return page, tx.f.kv.CorruptError("events", err)
		}
		page.Next, page.Examined = ev.EventPosition, page.Examined+1
		if entities != nil && !slices.ContainsFunc(entities, func(e *crm.Entity) bool { return e.ID == ev.Record.Entity }) {
			continue
		}
		if visible, err := l.restrict(&ev); err != nil {
			return page, err
		} else if visible {
			page.Events = append(page.Events, ev)
		}
	}
	return page, nil
}

// Change returns the record of an event as it was before and after the event. before is nil if the event created it. The
// Reader must not be restricted. It fails if the field history no longer goes back to the event.
func (l EventLog) Change(ev Event) (before, after *crm.Record, err error) {
	if after, err = l.r.Record(ev.Record.Entity, ev.Record.ID); after == nil {
		return nil, nil, cmp.Or(err, ErrHistoryTrimmed)
	}
	if ev.Rev == crm.Pending {
		before, err = l.r.base.Record(after.Entity, after.ID)
		return before, after, err
	}
	for replaced, err := range l.r.base.History(after) {
		if err != nil {
			return nil, nil, err
		}
		if after.Stamp.Rev <= ev.Rev {
			return after.BeforeLastChange(replaced), after, nil
		}
		after = after.BeforeLastChange(replaced)
	}
	if ev.Kind != EventCreated || after.Stamp.Rev > ev.Rev {
		return nil, nil, ErrHistoryTrimmed
	}
	return nil, after, nil
}

// Pending describes a replica's pending edits of rec as one event, which is zero if there are none.
// The Reader must not be restricted.
func (l EventLog) Pending(rec *crm.Record) (ev Event, err error) {
	if rec.Stamp.Rev != crm.Pending || l.r.overlay == nil {
		return ev, nil
	}
	before, err := l.r.base.Record(rec.Entity, rec.ID)
	entry, where, entryErr := l.r.overlay.Entry(rec.Stamp.Seq)
	if err = cmp.Or(err, entryErr); err != nil || where != InOutbox || entry.Redacted {
		return ev, err
	}
	m, err := crm.DecodeMutation(entry.Bytes)
	if err != nil {
		return ev, l.r.overlay.f.kv.CorruptError("outbox", err)
	}
	ev, _ = EventOf(l.r.Schema().EntityByID(rec.Entity), before, rec)
	ev.Rev, ev.At, ev.Actor = crm.Pending, m.HLC, m.Actor
	ev.Imported, ev.Versioned = crm.IsImportIntent(m.Intent), crm.IsVersionedIntent(m.Intent)
	return ev, nil
}

// ErrHistoryTrimmed means that [EventLog.Change] cannot rebuild the record.
var ErrHistoryTrimmed = errors.New("the change is no longer in the record's history")

// restrict removes from ev what the actor may not see, and reports whether anything is left.
func (l EventLog) restrict(ev *Event) (bool, error) {
	if l.unfiltered {
		return true, nil
	}
	e := l.r.Schema().EntityByID(ev.Record.Entity)
	if e == nil {
		return false, nil
	}
	rec, err := l.r.Unscoped().Record(e.ID, ev.Record.ID)
	if err != nil {
		return false, err
	}
	isDeletion := ev.Kind == EventDeleted || ev.Kind == EventErased
	if rec == nil { // its tombstone has expired, so only the entity's permission can be checked
		return isDeletion && l.r.ShowsAll(e.ID), nil
	}
	now, nowErr := l.canRead(rec, Ownership{})
	before, beforeErr := l.canRead(rec, ev.From)
	after, afterErr := l.canRead(rec, ev.To)
	switch err := cmp.Or(nowErr, beforeErr, afterErr); {
	case err != nil:
		return false, err
	case !now:
		if ev.Actor, ev.Fields = "", nil; !isDeletion {
			ev.Kind = EventRemoved
		}
		return before && !after, nil
	case ev.Rev < rec.ErasureRev():
		return false, nil
	case !before && after: // the whole record is new to the actor
		ev.Fields = nil
		return true, nil
	}
	ev.Fields = slices.DeleteFunc(ev.Fields, func(id crm.FieldID) bool { f := e.FieldByID(id); return f == nil || f.Retired })
	return ev.Kind != EventUpdated || len(ev.Fields) > 0 || l.moves && ev.From != ev.To, nil
}

// canRead reports whether the actor could read rec if it had ownership o. A zero o stands for the current one.
func (l EventLog) canRead(rec *crm.Record, o Ownership) (bool, error) {
	if l.r.scope == nil {
		return true, nil
	}
	if o != (Ownership{}) {
		rec = o.applyTo(l.r.Unscoped().Schema().EntityByID(rec.Entity), rec)
	}
	return l.r.scope.CanRead(access.Row{Entity: rec.Entity, ID: rec.ID, Territory: rec.Territory, Value: rec.Value})
}
