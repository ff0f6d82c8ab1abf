package store

import (
	"bytes"
	"errors"
	"fmt"
	"iter"

	"github.com/tradepost-crm/tradepost/store/internal/checksum"
)

// ErrStagingCorrupt is wrapped by the error for an unreadable item stored by [Tx.Stage]. The rest of the
// file may be intact.
var ErrStagingCorrupt = errors.New("unreadable staged catch-up data")

// Stage stores an item of a catch-up that has not been applied yet. Items are ordered by key, and an item
// with the same key is replaced.
func (tx *Tx) Stage(key, item []byte) error { return tx.putChecksummed(bucketStage, key, item) }

// Staged yields the staged items in key order. Keys and items are valid until the transaction ends. Do not
// call Stage while iterating.
func (tx *Tx) Staged() iter.Seq2[StagedItem, error] {
	return func(yield func(StagedItem, error) bool) {
		c := tx.topBucket(bucketStage).Cursor()
		for k, v := c.First(); k != nil; k, v = c.Next() {
			item, err := checksum.Verify(k, v)
			if err != nil {
				err = tx.f.kv.CorruptError(fmt.Sprintf("stage %x", k), fmt.Errorf("%w: %w", ErrStagingCorrupt, err))
			}
			if !yield(StagedItem{k, item}, err) || err != nil {
				return
			}
		}
	}
}

// A StagedItem is an item stored by Stage.
type StagedItem struct{ Key, Item []byte }

// HasStaged reports whether the key of any staged item begins with prefix.
func (tx *Tx) HasStaged(prefix []byte) bool {
	key, _ := tx.topBucket(bucketStage).Seek(prefix, prefixEnd(prefix))
	return key != nil && bytes.HasPrefix(key, prefix)
}

// ClearStaged drops all staged items, and the records of any [Loader].
func (tx *Tx) ClearStaged() error {
	return errors.Join(tx.clearBucket(bucketStage), tx.clearBucket(bucketLoad))
}
