package store

import (
	"fmt"
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// Lookup returns the live record whose unique field equals v; see [crm.Field.EqualityKey]. The field must be
// indexed.
func (r *Reader) Lookup(e *crm.Entity, f *crm.Field, v crm.Value) (crm.RecordID, bool, error) {
	if v.IsNull() {
		return crm.RecordID{}, false, nil
	}
	hasPending := r.unsaved != nil || r.overlay != nil && r.overlay.hasOverlayForEntity(e.ID)
	if !f.Unique || r.base.Writable() || hasPending {
		return lookUpInIndex(r, e, f, v)
	}
	return r.base.db.keys.lookUp(r, e, f, v)
}

func lookUpInIndex(r *Reader, e *crm.Entity, f *crm.Field, v crm.Value) (crm.RecordID, bool, error) {
	for rec, err := range r.Having(e, f, v) {
		if err != nil {
			return crm.RecordID{}, false, err
		}
		return rec.ID, true, nil
	}
	return crm.RecordID{}, false, nil
}

// indexOn returns the single-field index on f, or nil if there is none.
func indexOn(e *crm.Entity, f *crm.Field) *crm.Index {
	i := slices.IndexFunc(e.Indexes, func(x crm.Index) bool { return len(x.Fields) == 1 && x.Fields[0] == f.Name })
	if i < 0 {
		return nil
	}
	return &e.Indexes[i]
}

// Children yields the live records of c.Entity whose link field c.Field points to parent, in ID order.
func (r *Reader) Children(c crm.Child, parent crm.RecordID) iter.Seq2[*crm.Record, error] {
	return r.Having(c.Entity, c.Field, crm.LinkValue(parent))
}

// Having yields the live records of e whose field equals v, in ID order. Case and accents are ignored
// unless the field is an identifier; see [crm.Field.EqualityKey]. The field must be indexed, and null
// equals nothing.
func (r *Reader) Having(e *crm.Entity, f *crm.Field, v crm.Value) iter.Seq2[*crm.Record, error] {
	x := indexOn(e, f)
	if x == nil {
		return func(yield func(*crm.Record, error) bool) {
			yield(nil, fmt.Errorf("records by %s.%s: the field has no index", e.Name, f.Name))
		}
	}
	if v.IsNull() {
		return noRecords
	}
	prefix := crm.AppendKey(make([]byte, 0, 48), v)
	if !mayHaveIndexRows(r, e.ID, x.ID, prefix) {
		return noRecords
	}
	candidates := r.mergeRows(spaceIndex, e.ID, x.ID, prefixRange(prefix)).records()
	if !f.IsIdentifier() {
		return candidates
	}
	return func(yield func(*crm.Record, error) bool) { // index keys are folded and truncated
		key := f.EqualityKey(v)
		for rec, err := range candidates {
			if (err != nil || f.EqualityKey(rec.Value(f.ID)) == key) && !yield(rec, err) {
				return
			}
		}
	}
}

func noRecords(func(*crm.Record, error) bool) {}

// mayHaveIndexRows returns false only if no row of the index begins with prefix. The searches for the keys and the
// duplicates of a new record nearly always find nothing, and setting up a merge would be most of their cost.
func mayHaveIndexRows(r *Reader, e crm.EntityID, index uint16, prefix []byte) bool {
	mayHave := func(s rowSource) bool { return len(s.rows) > 0 || s.bucket != nil && s.bucket.MayHavePrefix(prefix) }
	return mayHave(rowSource{bucket: r.base.rows.bucket(spaceIndex, e, index)}) ||
		r.overlay != nil && r.overlay.hasOverlayForEntity(e) && mayHave(r.overlaySource(spaceIndex, e, index))
}

// Latest implements [crm.View] with two seeks for each group.
func (r *Reader) Latest(e *crm.Entity, x crm.Index, limit crm.Value) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		for rest := (keyRange{}); ; {
			first := r.mergeRows(spaceIndex, e.ID, x.ID, rest)
			if !first.next() {
				return
			}
			n := 0
			for range x.Fields[1:] {
				if n < len(first.sortKey) {
					n += crm.KeyLen(first.sortKey[n:])
				}
			}
			group, last := slices.Clip(first.sortKey[:n]), newMerge(r, e.ID)
			last.desc = true
			last.add(spaceIndex, e.ID, x.ID, keyRange{group, prefixEnd(crm.AppendKey(group, limit))}, 0)
			for rec, err := range last.records() {
				if !yield(rec, err) || err != nil {
					return
				}
				break
			}
			if rest.lo = prefixEnd(group); rest.lo == nil {
				return
			}
		}
	}
}

// Deleted yields the tombstones of c.Entity whose link field c.Field points to parent, in ID order.
func (r *Reader) Deleted(c crm.Child, parent crm.RecordID) iter.Seq2[*crm.Record, error] {
	m := r.mergeRows(spaceTombstoneLinks, 0, 0, prefixRange(tombstonePrefix(parent, c.Field.ID, c.Entity.ID)))
	m.tombstones = true
	return m.records()
}

// Under yields every live record whose Root is root, except root itself, ordered by entity and ID.
func (r *Reader) Under(root crm.RecordID) iter.Seq2[*crm.Record, error] {
	return r.mergeRows(spaceRoots, 0, 0, prefixRange(root[:])).records()
}

// RecordByKey returns the record that the value v of the unique field f leads to: the live record that has
// the value, or else the survivor of a merged record that had it, which may have been deleted since. It
// returns nil if there is no such record or the Reader hides it.
func (r *Reader) RecordByKey(e *crm.Entity, f *crm.Field, v crm.Value) (*crm.Record, error) {
	if v.IsNull() {
		return nil, nil
	}
	all := r.Unscoped()
	for rec, err := range all.Having(e, f, v) {
		return r.applyScope(rec, err)
	}
	return r.applyScope(crm.SurvivorByKey(all, e, f, v))
}

// Survivor is [crm.Survivor] for the Reader. Only the final survivor needs to be visible.
func (r *Reader) Survivor(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	return r.applyScope(crm.Survivor(r.Unscoped().Record, e, id))
}
