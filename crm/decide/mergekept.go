package decide

import (
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A setEntry is a value that a merge must not discard; see [crm.FieldProperties.KeptIn].
type setEntry struct {
	set   *crm.Field
	value crm.Value
	stamp crm.Stamp
}

// keepingSet returns the set that keeps the values of f, which may be f itself, or nil.
func (mg *merger) keepingSet(e *crm.Entity, f *crm.Field) *crm.Field {
	if f.ElementKind() != f.Kind {
		return f
	}
	if set := e.Field(mg.builtins.Field(e, f).KeptIn); set != nil && !set.Retired && set.ElementKind() == f.Kind {
		return set
	}
	return nil
}

// keptValues returns the values to keep among the cells of r, whose field IDs are shifted by offset.
func (mg *merger) keptValues(e *crm.Entity, r *crm.Record, offset crm.FieldID) (out []setEntry) {
	for _, f := range e.Fields {
		set, c := mg.keepingSet(e, f), r.Cell(f.ID+offset)
		if set == nil || c == nil {
			continue
		}
		for i, v := range slices.Collect(f.Elements(c.Value)) {
			k := setEntry{set, v, c.Stamp}
			if f == set {
				k.stamp = c.Elems[i]
			}
			out = append(out, k)
		}
	}
	return out
}

func elementStamps(r *crm.Record, set *crm.Field) map[string]crm.Stamp {
	out := map[string]crm.Stamp{}
	for i, elem := range r.Value(set.ID).Set() {
		out[elem] = r.Cell(set.ID).Elems[i]
	}
	return out
}

// keep adds a value to its set, unless the survivor has it. Like any value that a merge copies, it keeps its author.
func (mg *merger) keep(e *crm.Entity, survivor *crm.Record, k setEntry) {
	if k.set == nil || k.value.IsNull() || e.Row(survivor).HasDetail(k.value) {
		return
	}
	elems := elementStamps(survivor, k.set)
	k.stamp.Rev = mg.env.Rev
	elems[k.set.Element(k.value.Str())] = k.stamp
	mg.putSet(survivor, k.set.ID, elems)
}

// keepDiscarded keeps the values of source that the survivor did not get, and its own that the mutation replaced.
func (mg *merger) keepDiscarded(e *crm.Entity, source, survivor *crm.Record) {
	values := mg.keptValues(e, source, 0)
	if prior := mg.original(survivor); prior != nil {
		values = append(values, mg.keptValues(e, prior, 0)...)
	}
	for _, k := range values {
		mg.keep(e, survivor, k)
	}
}

// unmergeKept reverses keepDiscarded, except for the values that another merged record had too. before is the survivor
// before the unmerge.
func (mg *merger) unmergeKept(e *crm.Entity, merge, before, survivor *crm.Record) error {
	mergedAt := merge.Cell(crm.FieldCreatedAt).Stamp.Rev
	remove := func(k setEntry) {
		elems := elementStamps(survivor, k.set)
		maps.DeleteFunc(elems, func(elem string, s crm.Stamp) bool {
			return elem == k.set.Element(k.value.Str()) && sameEdit(s, k.stamp) && s.Rev >= mergedAt
		})
		if len(elems) < len(survivor.Value(k.set.ID).Set()) {
			mg.putSet(survivor, k.set.ID, elems)
		}
	}
	merged := mg.keptValues(e, merge, crm.MergedCellsOffset)
	for _, k := range merged {
		remove(k)
	}
	for _, f := range e.Fields { // the replaced values that are back in their own fields
		if set, c := mg.keepingSet(e, f), survivor.Cell(f.ID); set != nil && set != f && c != nil {
			remove(setEntry{set, c.Value, c.Stamp})
		}
	}
	if merged == nil {
		return nil
	}
	for other, err := range crm.MergesInto(mg.View, survivor.Ref()) {
		if err == nil {
			other, err = mg.record(other.Entity, other.ID)
		}
		if err != nil {
			return err
		}
		for _, k := range mg.keptValues(e, other, crm.MergedCellsOffset) { // an undone merge has no cells
			if other.ID != merge.ID && e.Row(before).HasDetail(k.value) {
				mg.keep(e, survivor, k)
			}
		}
	}
	return nil
}

// wasKeptByMerge reports whether the current op is an edit of a merged record, and elem is in the survivor's set f only
// because the merge moved it there from another field. The op's author has not seen it in the set.
func (mg *merger) wasKeptByMerge(f *crm.Field, elem string, s crm.Stamp) bool {
	merge := mg.redirectMerge
	if merge == nil || f.ElementKind() == f.Kind || slices.Contains(merge.Value(f.ID+crm.MergedCellsOffset).Set(), elem) {
		return false
	}
	return slices.ContainsFunc(merge.Cells, func(c crm.Cell) bool { return c.Field >= crm.MergedCellsOffset && sameEdit(c.Stamp, s) })
}
