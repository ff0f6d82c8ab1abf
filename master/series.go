package master

import (
	"encoding/binary"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// metaSeries is the metadata key prefix for document number series. Each value is the last number that the
// masters issued, minus the numbers that restores had skipped by then (see metaSkippedNumbers): 8 bytes,
// big-endian. A restore therefore advances every series at once.
const metaSeries = "series/"

// lastNumber returns the last number issued in the masters' series for a field. An unused series continues
// after the highest number in existing records, such as imported ones.
func lastNumber(tx *store.Tx, e *crm.Entity, f *crm.Field) (int64, error) {
	skipped, err := skippedNumbers(tx)
	if err != nil {
		return 0, err
	}
	b, err := tx.Meta(metaSeries + f.Series)
	if err != nil {
		return 0, err
	}
	if len(b) == 8 {
		return int64(binary.BigEndian.Uint64(b)) + skipped, nil
	}
	highest := int64(0)
	for r, err := range tx.Scan(e.ID) {
		if err != nil {
			return 0, err
		}
		digits, ok := strings.CutPrefix(r.Value(f.ID).Str(), f.Series+"-")
		if n, err := strconv.ParseInt(digits, 10, 62); ok && err == nil { // 62 bits leave room to increment
			highest = max(highest, n)
		}
	}
	return highest + skipped, nil
}

// putNumbers stores the last numbers that a decision issued.
func putNumbers(tx *store.Tx, numbers map[string]int64) error {
	for _, series := range slices.Sorted(maps.Keys(numbers)) {
		skipped, err := skippedNumbers(tx)
		if err != nil {
			return err
		}
		if err := tx.SetMeta(metaSeries+series, binary.BigEndian.AppendUint64(nil, uint64(numbers[series]-skipped))); err != nil {
			return err
		}
	}
	return nil
}
