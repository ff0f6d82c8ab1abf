package store

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/report"
)

// maxVisibilityEntries limits the number of users for whom a columnSet caches record visibility, at one
// byte per record.
const maxVisibilityEntries = 32

// A visibilityCache caches which records of a columnSet each user can see.
type visibilityCache struct {
	mu      sync.Mutex         // protects entries
	entries []*visibilityEntry // most recently used last
}

// A visibilityEntry holds the records that one actor can see at one readerState. It is immutable once cached.
type visibilityEntry struct {
	actor        string
	breakGlassID crm.RecordID // the actor's break-glass grant, if any
	tables       *report.Tables
	state        readerState
	visible      report.Visibility
}

// visibleRecords returns the records visible to rd, for each entity in needs of which rd does not show all
// records. tables must hold the data as of state. An entry cached for an earlier state is updated
// incrementally where possible.
func (s *visibilityCache) visibleRecords(
	ctx context.Context, rd *Reader, tables *report.Tables, state readerState, needs []report.Need,
) (report.Visibility, error) {
	if rd.scope == nil {
		return nil, nil
	}
	if rd.limit != nil {
		s = new(visibilityCache) // entries are per actor, and the same actor sees more without the limit
	}
	old := s.lookup(rd.actor)
	changes, reusable := old.state.changesBetween(state)
	reusable = reusable && old.tables == tables && old.breakGlassID == rd.breakGlassID()
	entry := &visibilityEntry{actor: rd.actor, breakGlassID: rd.breakGlassID(), tables: tables, state: state, visible: report.Visibility{}}
	if reusable && len(changes) == 0 {
		maps.Copy(entry.visible, old.visible)
	}
	for _, n := range needs {
		e := n.Entity.ID
		if _, done := entry.visible[e]; done || rd.ShowsAll(e) {
			continue
		}
		var err error
		invalidates := func(c change) bool { return rd.scope.VisibilityDependsOn(e, c.key.Entity) }
		if cachedVisible, known := old.visible[e]; known && reusable && !slices.ContainsFunc(changes, invalidates) {
			entry.visible[e] = slices.Clone(cachedVisible)
			err = entry.markChanged(rd, e, changes)
		} else {
			err = entry.markAll(ctx, rd, e)
		}
		if err != nil {
			return nil, err
		}
	}
	if state != (readerState{}) {
		s.put(entry)
	}
	return entry.visible, nil
}

func (s *visibilityCache) lookup(actor string) *visibilityEntry {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.IndexFunc(s.entries, func(v *visibilityEntry) bool { return v.actor == actor }); i >= 0 {
		return s.entries[i]
	}
	return &visibilityEntry{}
}

func (s *visibilityCache) reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.entries = nil
}

func (s *visibilityCache) put(v *visibilityEntry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.entries = append(slices.DeleteFunc(s.entries, func(old *visibilityEntry) bool { return old.actor == v.actor }), v)
	s.entries = s.entries[max(0, len(s.entries)-maxVisibilityEntries):]
}

// markChanged updates visible for the entity's changed records.
func (v *visibilityEntry) markChanged(r *Reader, e crm.EntityID, changes []change) error {
	for _, c := range changes {
		if c.key.Entity != e {
			continue
		}
		rec, err := r.Record(e, c.key.ID)
		if err != nil {
			return err
		}
		v.tables.SetVisible(v.visible, e, c.key.ID, rec != nil)
	}
	return nil
}

// markAll fills in visible for all records of the entity.
func (v *visibilityEntry) markAll(ctx context.Context, r *Reader, e crm.EntityID) error {
	v.visible[e] = []bool{}
	var raw crm.Raw
	return r.forEachRawRecord(ctx, e, &raw, func(id crm.RecordID) error {
		ok, err := r.isVisible(RecordKey{e, id}, &raw)
		if ok {
			v.tables.SetVisible(v.visible, e, id, true)
		}
		return err
	})
}
