package syncserver

import (
	"encoding/binary"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// metaFullCopies is the metadata key that RecordFullCopy writes at a relay. Each entry is territory (4 bytes) ‖ revision
// (8 bytes), big-endian.
const metaFullCopies = "complete"

// Trim drops the tombstones and move-out markers at or below rev and returns how many it dropped. It does
// nothing if rev was already trimmed.
func Trim(tx *store.Tx, rev crm.Rev) (int, error) {
	trimmedRev, err := tx.TrimmedRev()
	if err != nil || rev <= trimmedRev {
		return 0, err
	}
	if err := tx.SetMeta(store.MetaTrimmed, binary.BigEndian.AppendUint64(nil, uint64(rev))); err != nil {
		return 0, err
	}
	return tx.TrimBelow(rev)
}

// RecordFullCopy records that territories were received in full at rev. A full copy omits tombstones and
// move-out markers, so the store has none up to rev.
func RecordFullCopy(tx *store.Tx, territories []crm.TerritoryID, rev crm.Rev) error {
	fullCopies, err := readFullCopies(tx)
	if err != nil || len(territories) == 0 {
		return err
	}
	for _, t := range territories {
		fullCopies[t] = rev
	}
	var b []byte
	for _, t := range sortedKeys(fullCopies) {
		b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(b, uint32(t)), uint64(fullCopies[t]))
	}
	return tx.SetMeta(metaFullCopies, b)
}

func readFullCopies(tx *store.Tx) (map[crm.TerritoryID]crm.Rev, error) {
	b, err := tx.Meta(metaFullCopies)
	out := map[crm.TerritoryID]crm.Rev{}
	for ; len(b) >= 12; b = b[12:] {
		out[crm.TerritoryID(binary.BigEndian.Uint32(b))] = crm.Rev(binary.BigEndian.Uint64(b[4:]))
	}
	return out, err
}

// A retention describes which tombstones and move-out markers a store holds.
type retention struct {
	trimmedRev crm.Rev
	fullCopies map[crm.TerritoryID]crm.Rev
}

func readRetention(tx *store.Tx) (r retention, err error) {
	if r.trimmedRev, err = tx.TrimmedRev(); err != nil {
		return r, err
	}
	r.fullCopies, err = readFullCopies(tx)
	return r, err
}

// retainedAbove returns the lowest revision from which a replica can sync the territory incrementally. Older
// tombstones and move-out markers are gone, so a replica below that revision needs a full copy.
// Nothing is trimmed while a replica bootstraps, so earlier trimming does not affect a replica at cursor
// 0.
func (r retention) retainedAbove(t crm.TerritoryID, cursor crm.Rev) crm.Rev {
	if cursor == 0 {
		return r.fullCopies[t]
	}
	return max(r.trimmedRev, r.fullCopies[t])
}
