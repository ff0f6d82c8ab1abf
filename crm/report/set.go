package report

import (
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// Limits on what splitting sets adds to the slots of the scan. Several sets multiply.
const (
	maxAddedRows  = 250_000
	maxAddedSlots = 4_000_000 // summed over the rows
)

// splitSets turns rows that have a whole set in the given group into rows that have one element, and replaces the
// group's dim. scanned is the number of slots in use. It sets r.err if there are too many combinations.
//
// The scan groups by whole sets, so it needs no special case, and each record is in exactly one slot. The row of an
// element lists the slots whose set contains it. A union of rows counts each slot, and so each record, once.
func (r *run) splitSets(rows []slotRow, group, scanned int) (out []slotRow) {
	d, elements := r.elementDim(rows, group)
	r.dims[group], r.space.cardinalities[group] = d, d.cardinality
	indexes, listed := map[[MaxGroups + 1]uint32]int{}, 0
	for _, row := range rows {
		var key [MaxGroups + 1]uint32
		copy(key[:], row.codes)
		for _, element := range elements[row.codes[group]] {
			key[group] = element
			i, ok := indexes[key]
			if !ok {
				i = len(out)
				indexes[key], out = i, append(out, slotRow{codes: slices.Clone(key[:len(row.codes)])})
			}
			out[i].slots = append(out[i].slots, row.slots...)
			if listed += len(row.slots); listed > scanned+maxAddedSlots || len(out) > scanned+maxAddedRows {
				r.err = &crm.Error{Code: crm.CodeTooLarge, Op: "run report", Item: r.def.Groups[group].Name,
					Message: "the groups have too many combinations of values; add a filter, or use fewer groups"}
				return nil
			}
		}
	}
	return out
}

// elementDim returns a dim for the elements of the sets that rows have in a group, and the codes of each set's elements.
// An empty set has the null element. Elements that the operator "in" finds equal share a code, and are shown as in
// [spellings].
func (r *run) elementDim(rows []slotRow, group int) (_ *dim, bySet map[uint32][]uint32) {
	col, records, bySet := r.dims[group].col, map[string]int64{}, map[uint32][]uint32{}
	for _, row := range rows {
		bySet[row.codes[group]] = nil
		for _, spelling := range col.dict[row.codes[group]].Set() {
			for _, slot := range row.slots {
				records[spelling] += r.counts[slot]
			}
		}
	}
	values, byKey, bySpelling := make([]crm.Value, 1), map[string]uint32{}, map[string]uint32{}
	for _, spelling := range slices.Sorted(maps.Keys(records)) {
		key := crm.FoldText(spelling)
		if code, ok := byKey[key]; !ok {
			byKey[key] = uint32(len(values))
			values = append(values, crm.ChoiceValue(spelling))
		} else if records[spelling] > records[values[code].Str()] {
			values[code] = crm.ChoiceValue(spelling)
		}
		bySpelling[spelling] = byKey[key]
	}
	for set := range bySet {
		spellings := col.dict[set].Set()
		codes := make([]uint32, max(len(spellings), 1))
		for i, spelling := range spellings {
			codes[i] = bySpelling[spelling]
		}
		slices.Sort(codes)
		bySet[set] = slices.Compact(codes)
	}
	return &dim{col: col, values: values, cardinality: len(values)}, bySet
}
