package store

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A RecentPosition is a record's position in the order of [Reader.Recent].
type RecentPosition struct {
	Rev crm.Rev
	Seq crm.Seq // set only for pending records
	RecordKey
}

// RecentPositionOf returns the position of r.
func RecentPositionOf(r *crm.Record) RecentPosition {
	p := RecentPosition{Rev: r.Stamp.Rev, RecordKey: RecordKey{r.Entity, r.ID}}
	if p.Rev == crm.Pending {
		p.Seq = r.Stamp.Seq
	}
	return p
}

func (p RecentPosition) compare(q RecentPosition) int {
	return cmp.Or(cmp.Compare(p.Rev, q.Rev), cmp.Compare(p.Seq, q.Seq), compareRecordKeys(p.RecordKey, q.RecordKey))
}

// Recent yields all records and tombstones, or only tombstones, most recently changed first. It starts
// after from, or at the beginning if from is nil. Pending edits come before committed ones.
func (r *Reader) Recent(onlyTombstones bool, from *RecentPosition) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		pending, err := r.recentOverlay(onlyTombstones, from)
		if err != nil {
			yield(nil, err)
			return
		}
		for _, rec := range pending {
			if rec, err := r.applyScope(rec, nil); (rec != nil || err != nil) && !yield(rec, err) {
				return
			}
		}
		for key := range r.base.newestFirst(onlyTombstones, from) {
			k := recordKeyAt(key)
			if r.overlay != nil && r.overlay.hasOverlay(k) {
				continue
			}
			rec, err := r.base.Record(k.Entity, k.ID)
			if err == nil && rec == nil {
				err = r.base.f.kv.CorruptError(k.String(), errDanglingRow)
			}
			if rec, err = r.applyScope(rec, err); rec == nil && err == nil {
				continue
			}
			if !yield(rec, err) || err != nil {
				return
			}
		}
	}
}

func (r *Reader) recentOverlay(onlyTombstones bool, from *RecentPosition) ([]*crm.Record, error) {
	if r.overlay == nil || from != nil && from.Rev < crm.Pending {
		return nil, nil
	}
	var out []*crm.Record
	for rec, err := range r.overlay.overlayRecords(nil) {
		if err != nil {
			return nil, err
		}
		if (rec.Deleted || !onlyTombstones) && (from == nil || RecentPositionOf(rec).compare(*from) < 0) {
			out = append(out, rec)
		}
	}
	slices.SortFunc(out, func(a, b *crm.Record) int { return RecentPositionOf(b).compare(RecentPositionOf(a)) })
	return out, nil
}

// newestFirst yields the keys of the feed and tombstone_feed buckets, or only of tombstone_feed, across
// all territories in descending order of revision and key.
func (tx *Tx) newestFirst(onlyTombstones bool, from *RecentPosition) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		spaces := []space{spaceTombstoneFeed, spaceFeed}
		if onlyTombstones {
			spaces = spaces[:1]
		}
		var lists []*rowCursor
		for _, s := range spaces {
			for t := range tx.territoriesIn(s) {
				rng := prefixRange(appendTerritory(nil, t))
				if from != nil {
					rng.hi = appendRecordKey(binary.BigEndian.AppendUint64(appendTerritory(nil, t), uint64(from.Rev)), from.RecordKey)
				}
				lists = append(lists, newRowCursor(rowSource{bucket: tx.rows.bucket(s, 0, 0)}, rng, true))
			}
		}
		for {
			var newest *rowCursor
			for _, l := range lists {
				if len(l.key) == feedKeySize && (newest == nil || bytes.Compare(l.key[4:], newest.key[4:]) > 0) {
					newest = l
				}
			}
			if newest == nil || !yield(newest.key) {
				return
			}
			newest.next()
		}
	}
}

// maxHistoryChanges limits the number of changes that History returns.
const maxHistoryChanges = 1000
