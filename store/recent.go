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

// History returns the values that each change to rec replaced, newest first, up to about 1,000 changes;
// see [Tx.History]. rec must come from this Reader. The history of pending edits is reconstructed by
// applying the outbox's mutations to the committed record.
func (r *Reader) History(rec *crm.Record) ([]*crm.Record, error) {
	if r.scope != nil {
		return r.visibleHistory(rec)
	}
	var out []*crm.Record
	committed := rec
	if rec.Stamp.Rev == crm.Pending && r.overlay != nil {
		var err error
		if out, committed, err = r.pendingHistory(rec); committed == nil || err != nil {
			return out, err
		}
	}
	for previous, err := range r.base.History(committed) {
		if err != nil || len(out) >= maxHistoryChanges {
			return out, err
		}
		out = append(out, previous)
	}
	return out, nil
}

// visibleHistory returns the history of a record without the fields that the actor cannot see.
func (r *Reader) visibleHistory(rec *crm.Record) ([]*crm.Record, error) {
	rec, err := r.unrestrictedReader.Record(rec.Entity, rec.ID)
	if rec == nil || err != nil {
		return nil, err
	}
	history, err := r.unrestrictedReader.History(rec)
	for _, previous := range history {
		r.scope.StripHidden(previous)
	}
	return history, err
}

// pendingHistory returns the values that pending edits replaced, and the committed record, which is nil if
// there is none.
func (r *Reader) pendingHistory(rec *crm.Record) (out []*crm.Record, committed *crm.Record, err error) {
	committed, err = r.base.Record(rec.Entity, rec.ID)
	if err != nil {
		return nil, nil, err
	}
	state := committed
	if state == nil {
		state = &crm.Record{Entity: rec.Entity, ID: rec.ID}
	}
	for seq, err := range r.overlay.PendingFor(RecordKey{rec.Entity, rec.ID}, 0) {
		if err != nil {
			return nil, nil, err
		}
		e, where, err := r.overlay.Entry(seq)
		if err != nil {
			return nil, nil, err
		}
		if where != InOutbox || e.Redacted {
			continue
		}
		m, err := crm.DecodeMutation(e.Bytes)
		if err != nil {
			return nil, nil, r.overlay.f.kv.CorruptError("outbox", err)
		}
		next := state.WithMutation(m)
		if state.Stamp != (crm.Stamp{}) && next.Stamp != state.Stamp {
			out = append(out, state.PartsReplacedBy(next))
		}
		state = next
	}
	if previous := state.PartsReplacedBy(rec); len(previous.Cells) > 0 || previous.Deleted != rec.Deleted {
		out = append(out, previous)
	}
	slices.Reverse(out)
	return out, committed, nil
}

// ChangedAt returns the records that have a history row at rev.
func (r *Reader) ChangedAt(rev crm.Rev) []RecordKey { return r.base.ChangedAt(rev) }

// ChangesAfter is [Tx.ChangesAfter]. It omits pending edits, and is not limited to what the actor may see.
func (r *Reader) ChangesAfter(since crm.Rev) iter.Seq2[FeedEntry, error] {
	return r.base.ChangesAfter(since)
}
