package store

import (
	"encoding/binary"
	"iter"

	"github.com/tradepost-crm/tradepost/crm"
)

// BlobOwners yields the live records and the tombstones of the entities that have [crm.BlobFields].
func (tx *Tx) BlobOwners() iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		if err := tx.SchemaErr(); err != nil { // an incomplete list would make blobs look unused
			yield(nil, err)
			return
		}
		for e := range tx.Schema().BlobEntities() {
			for rec, err := range tx.Scan(e.ID) {
				if !yield(rec, err) || err != nil {
					return
				}
			}
			keys := prefixRange(binary.BigEndian.AppendUint16(nil, uint16(e.ID)))
			for c := newRowCursor(rowSource{bucket: tx.topBucket(bucketDead)}, keys, false); len(c.key) == recordKeySize; c.next() {
				if rec, err := tx.Record(e.ID, recordKeyAt(c.key).ID); !yield(rec, err) || err != nil {
					return
				}
			}
		}
	}
}

// BlobOwners is [Tx.BlobOwners], followed by the versions that pending edits make. It ignores the access scope.
func (r *Reader) BlobOwners() iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		for rec, err := range r.base.BlobOwners() {
			if !yield(rec, err) || err != nil {
				return
			}
		}
		if r.overlay == nil {
			return
		}
		for k := range r.overlay.OverlayKeys() {
			if e := r.base.Schema().EntityByID(k.Entity); e == nil || e.Blob == nil {
				continue
			}
			if rec, err := r.overlay.Overlay(k.Entity, k.ID); !yield(rec, err) || err != nil {
				return
			}
		}
	}
}
