package store

import (
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
)

// An overlaySummary holds the totals of the overlay that most requests need. It follows the change logs to the state of
// each Reader that uses it, so a use costs only as much as the changes since the last one.
type overlaySummary struct {
	mu          sync.Mutex  // protects the rest
	state       readerState // zero if the summary must be rebuilt
	uncommitted []RecordKey // the records that a writable Reader had changed on top of state
	records     map[RecordKey]pendingRecord
	territories map[crm.TerritoryID]int // number of records; never 0
	added       map[crm.EntityID]int    // sum of pendingRecord.added
	unreadable  bool                    // a record is corrupt, so territories is incomplete
	reads       int                     // number of records read so far
}

type pendingRecord struct {
	territory crm.TerritoryID
	added     int8 // its effect on the number of live records: -1, 0 or 1
}

// withOverlaySummary calls fn with the summary of r.overlay, which must not be nil. fn must not use a Reader.
func withOverlaySummary(r *Reader, fn func(*overlaySummary)) {
	s := &r.overlay.memos.summary
	s.mu.Lock()
	defer s.mu.Unlock()
	state := readerState{base: r.base.startVersion(), overlay: r.overlay.startVersion()}
	uncommitted := slices.Concat(r.base.changed, r.overlay.changed)
	allListed := len(uncommitted) <= maxChanges
	changes, ok := s.state.changesBetween(state)
	stale := append(s.uncommitted, uncommitted...)
	for _, c := range changes {
		stale = append(stale, c.key)
	}
	s.state = readerState{} // in case of a panic on a corrupt page
	if ok && allListed && len(stale) <= len(s.records) {
		s.update(r, stale)
	} else {
		s.rebuild(r)
	}
	if allListed && !s.unreadable {
		s.state, s.uncommitted = state, uncommitted
	}
	fn(s)
}

func (s *overlaySummary) rebuild(r *Reader) {
	s.records, s.territories, s.added = map[RecordKey]pendingRecord{}, map[crm.TerritoryID]int{}, map[crm.EntityID]int{}
	s.unreadable = false
	c := newRowCursor(rowSource{bucket: r.overlay.topBucket(bucketOverlay)}, prefixRange(nil), false)
	for ; c.key != nil; c.next() {
		if len(c.key) == recordKeySize {
			s.add(r, recordKeyAt(c.key), c.value)
		} else {
			s.unreadable = true
		}
	}
}

func (s *overlaySummary) update(r *Reader, stale []RecordKey) {
	for _, k := range stale {
		if old, ok := s.records[k]; ok {
			delete(s.records, k)
			s.added[k.Entity] -= int(old.added)
			if s.territories[old.territory]--; s.territories[old.territory] == 0 {
				delete(s.territories, old.territory)
			}
		}
		if stored := r.overlay.get(bucketOverlay, k.bytes()); stored != nil {
			s.add(r, k, stored)
		}
	}
}

func (s *overlaySummary) add(r *Reader, k RecordKey, stored []byte) {
	s.reads++
	var p pendingRecord
	if rec, err := r.overlay.decodeOverlay(k, stored); err == nil {
		p.territory = rec.Territory
	} else {
		s.unreadable = true // a request that reads the record reports the error
	}
	if deleted := len(stored) > checksum.Size && crm.IsEncodedTombstone(stored[checksum.Size:]); !deleted {
		p.added++
	}
	if live := r.base.liveBucket(k.Entity); live != nil && live.Has(k.ID[:]) {
		p.added--
	}
	s.records[k] = p
	s.territories[p.territory]++
	s.added[k.Entity] += int(p.added)
}
