package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"iter"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A FeedEntry says that a record of the territory last changed at Rev. Read the record, which may be a
// tombstone, with [Tx.Record]. If MovedOut is set, the record moved out of the territory at Rev instead.
// It may now be in another territory, including one that the feed's reader holds, or back in this one at a
// higher revision.
type FeedEntry struct {
	Rev      crm.Rev
	Entity   crm.EntityID
	ID       crm.RecordID
	MovedOut bool
	Deleted  bool // the record is a tombstone
}

// Feed yields the territory's changes after revision since, ordered by revision, entity and ID. Each live
// record and tombstone appears once, at its latest revision. Do not write to the transaction while
// iterating.
func (tx *Tx) Feed(t crm.TerritoryID, since crm.Rev) iter.Seq2[FeedEntry, error] {
	return func(yield func(FeedEntry, error) bool) {
		var cursors [3]*rowCursor
		for i, s := range feedSpaces {
			source := rowSource{bucket: tx.rows.bucket(s, 0, 0)}
			keys := keyRange{lo: feedKeyPrefix(t, since+1), hi: prefixEnd(appendTerritory(nil, t))}
			cursors[i] = newRowCursor(source, keys, false)
		}
		for {
			at := lowestKeyCursor(cursors[:])
			if at < 0 {
				return
			}
			if entry, err := tx.feedEntry(feedSpaces[at], cursors[at].key); !yield(entry, err) || err != nil {
				return
			}
			cursors[at].next()
		}
	}
}

// ChangesAfter yields the live records and tombstones of all territories that last changed after revision since, in no
// particular order. Each territory without changes costs one search. Do not write to the transaction while iterating.
func (tx *Tx) ChangesAfter(since crm.Rev) iter.Seq2[FeedEntry, error] {
	return func(yield func(FeedEntry, error) bool) {
		for _, s := range []space{spaceFeed, spaceTombstoneFeed} {
			c := tx.rows.bucket(s, 0, 0).Cursor()
			for key, _ := c.First(); key != nil; {
				entry, err := tx.feedEntry(s, key)
				switch {
				case err == nil && entry.Rev <= since:
					key, _ = c.Seek(feedKeyPrefix(territoryAt(key), since+1))
				case !yield(entry, err) || err != nil:
					return
				default:
					key, _ = c.Next()
				}
			}
		}
	}
}

// feedEntry decodes a key of one of the feedSpaces.
func (tx *Tx) feedEntry(s space, key []byte) (FeedEntry, error) {
	if len(key) != feedKeySize {
		return FeedEntry{}, tx.f.kv.CorruptError("feed", errors.New("bad key"))
	}
	k := recordKeyAt(key)
	return FeedEntry{crm.Rev(binary.BigEndian.Uint64(key[4:])), k.Entity, k.ID, s == spaceMovedOut, s == spaceTombstoneFeed}, nil
}

// lowestKeyCursor returns the index of the cursor with the lowest key, or -1 if all are exhausted.
func lowestKeyCursor(cursors []*rowCursor) int {
	at := -1
	for i, c := range cursors {
		if c.key != nil && (at < 0 || bytes.Compare(c.key, cursors[at].key) < 0) {
			at = i
		}
	}
	return at
}

// MetaTrimmed is the metadata key for [Tx.TrimmedRev]: 8 bytes, big-endian.
const MetaTrimmed = "trimmed"

// TrimmedRev returns the revision up to which tombstones and move-out markers were trimmed, or 0 if nothing was ever
// trimmed.
func (tx *Tx) TrimmedRev() (crm.Rev, error) {
	b, err := tx.Meta(MetaTrimmed)
	if err != nil || len(b) != 8 {
		return 0, err
	}
	return crm.Rev(binary.BigEndian.Uint64(b)), nil
}

// TrimmedRev is [Tx.TrimmedRev].
func (r *Reader) TrimmedRev() (crm.Rev, error) { return r.base.TrimmedRev() }

// TrimBelow deletes the tombstones and move-out markers at or below rev and returns their number. Replicas
// whose cursor is at least rev no longer need them.
func (tx *Tx) TrimBelow(rev crm.Rev) (int, error) {
	n := 0
	for _, s := range []space{spaceTombstoneFeed, spaceMovedOut} {
		for t := range tx.territoriesIn(s) {
			keys, err := tx.feedKeys(s, keyRange{appendTerritory(nil, t), prefixEnd(feedKeyPrefix(t, rev))})
			if err != nil {
				return n, err
			}
			for _, key := range keys {
				if err := tx.dropRow(s, key); err != nil {
					return n, err
				}
				n++
			}
		}
	}
	return n, nil
}

// FirstRevDeletedAfter returns the lowest revision of any tombstone created after the given time, or 0 if
// there is none. It reads all older tombstones too, which is acceptable because they are kept only while
// some replica needs them.
func (tx *Tx) FirstRevDeletedAfter(after time.Time) (crm.Rev, error) {
	var first crm.Rev
	since := crm.NewHLC(after.UnixMilli())
	for t := range tx.territoriesIn(spaceTombstoneFeed) {
		rng := prefixRange(appendTerritory(nil, t))
		for c := newRowCursor(rowSource{bucket: tx.rows.bucket(spaceTombstoneFeed, 0, 0)}, rng, false); len(c.key) == feedKeySize; c.next() {
			k := recordKeyAt(c.key)
			r, err := tx.Record(k.Entity, k.ID)
			if err != nil && crm.CodeOf(err) != crm.CodeCorrupt { // a corrupt tombstone cannot be restored anyway
				return 0, err
			}
			if r != nil && r.Stamp.HLC >= since {
				if first == 0 || r.Stamp.Rev < first {
					first = r.Stamp.Rev
				}
				break
			}
		}
	}
	return first, nil
}

// territoriesIn yields, in order, the territories that have rows in any of the spaces. The caller may
// write to them while iterating.
func (tx *Tx) territoriesIn(spaces ...space) iter.Seq[crm.TerritoryID] {
	return func(yield func(crm.TerritoryID) bool) {
		for at := []byte{0}; at != nil; {
			var minKey []byte
			for _, s := range spaces {
				k, _ := tx.rows.bucket(s, 0, 0).Cursor().Seek(at)
				if k != nil && (minKey == nil || bytes.Compare(k, minKey) < 0) {
					minKey = k
				}
			}
			if len(minKey) < 4 {
				return
			}
			next := prefixEnd(minKey[:4])
			if !yield(crm.TerritoryID(binary.BigEndian.Uint32(minKey))) {
				return
			}
			at = next
		}
	}
}

// ChangesAfter is [Tx.ChangesAfter]. It omits pending edits, and is not limited to what the actor may see.
func (r *Reader) ChangesAfter(since crm.Rev) iter.Seq2[FeedEntry, error] {
	return r.base.ChangesAfter(since)
}
