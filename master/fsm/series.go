package fsm

import (
	"encoding/binary"
	"maps"
	"slices"
	"time"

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
	highest, err := highestNumber(tx, e, f)
	return highest + skipped, err
}

// highestNumber returns the highest counter that a record has in the masters' series for a field, or 0.
func highestNumber(tx *store.Tx, e *crm.Entity, f *crm.Field) (int64, error) {
	highest, counterOf := int64(0), f.Numbering("").Parser()
	for r, err := range tx.Scan(e.ID) {
		if err != nil {
			return 0, err
		}
		highest = max(highest, counterOf(r.Value(f.ID).Str()))
	}
	return highest, nil
}

// advanceToStart moves each series that has not reached its starting number to just before it. A restore skips numbers from there,
// because that is where the masters continued after the backup.
func advanceToStart(tx *store.Tx) error {
	numbers := map[string]int64{}
	for _, e := range tx.Schema().Entities {
		for _, f := range e.Fields {
			if f.NumberStart == 0 {
				continue
			}
			last, err := lastNumber(tx, e, f)
			if err != nil {
				return err
			}
			numbers[f.Series] = max(last, f.NumberStart-1)
		}
	}
	return putNumbers(tx, numbers)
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

// A NumberRange is a part of one of the masters' series. It includes both ends.
type NumberRange struct {
	Entity string `json:"entity"`
	First  string `json:"first"`
	Last   string `json:"last"`
}

// skippedBy calls skip, and returns the numbers by which it advanced each series, as they are written on day.
func skippedBy(tx *store.Tx, day time.Time, skip func() error) (ranges []NumberRange, _ error) {
	var before []seriesCounter
	for _, e := range tx.Schema().Entities {
		for _, f := range e.Fields {
			if f.Series == "" || f.Retired {
				continue
			}
			last, err := lastNumber(tx, e, f)
			if err != nil {
				return nil, err
			}
			before = append(before, seriesCounter{e, f, max(last, f.NumberStart-1)})
		}
	}
	if err := skip(); err != nil {
		return nil, err
	}
	for _, s := range before {
		last, err := lastNumber(tx, s.entity, s.field)
		if err != nil {
			return nil, err
		}
		if last <= s.last {
			continue
		}
		format := s.field.Numbering("").Format
		ranges = append(ranges, NumberRange{s.entity.Name, format(s.last+1, day).Str(), format(last, day).Str()})
	}
	return ranges, nil
}
