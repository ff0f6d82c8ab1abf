package sim

import (
	"bytes"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
)

// A memView is an in-memory crm.View, so that decisions can run without a store. It is not safe for
// concurrent use and does not copy the records that it is given.
type memView struct {
	records        map[store.RecordKey]*crm.Record // live and deleted
	ids            map[crm.EntityID][]crm.RecordID // record IDs in ascending order
	idsByUniqueKey map[string]crm.RecordID         // live records by entity, unique field and equality key
	refused        map[crm.RecordRef]crm.RecordID  // review item IDs by the record whose creation was rejected
	highestNumber  map[crm.EntityID]int64          // highest territory number and node number ever assigned
	schema         *crm.Schema                     // cached; nil after the metadata has changed
}

func newMemView() *memView {
	return &memView{records: map[store.RecordKey]*crm.Record{}, ids: map[crm.EntityID][]crm.RecordID{}, idsByUniqueKey: map[string]crm.RecordID{},
		refused: map[crm.RecordRef]crm.RecordID{}, highestNumber: map[crm.EntityID]int64{}}
}

// memViewOf returns a view of the records.
func memViewOf(records iter.Seq[*crm.Record]) *memView {
	view := newMemView()
	all := slices.Collect(records)
	for _, r := range all {
		view.store(r)
	}
	for _, r := range all { // in a second pass, so that the schema is built only once
		view.index(r)
	}
	return view
}

func isMetadata(e crm.EntityID) bool { return e == crm.EntityEntity || e == crm.EntityField }

func keyOf(r *crm.Record) store.RecordKey { return store.RecordKey{Entity: r.Entity, ID: r.ID} }

// clone returns an independent copy of the view.
func (view *memView) clone() *memView {
	c := &memView{
		records:        maps.Clone(view.records),
		ids:            map[crm.EntityID][]crm.RecordID{},
		idsByUniqueKey: maps.Clone(view.idsByUniqueKey),
		refused:        maps.Clone(view.refused),
		highestNumber:  maps.Clone(view.highestNumber),
		schema:         view.schema,
	}
	for e, ids := range view.ids {
		c.ids[e] = slices.Clone(ids)
	}
	return c
}

// put inserts or replaces a record.
func (view *memView) put(r *crm.Record) {
	if old := view.records[keyOf(r)]; old != nil {
		view.unindex(old)
	}
	view.store(r)
	view.index(r)
	if isMetadata(r.Entity) {
		return
	}
	if e := view.Schema().EntityByID(r.Entity); e != nil && e.OptionSource {
		view.schema = nil
	}
}

// store is the part of put that does not need the schema.
func (view *memView) store(r *crm.Record) {
	k := keyOf(r)
	if view.records[k] == nil {
		at, _ := slices.BinarySearchFunc(view.ids[r.Entity], r.ID, compareIDs)
		view.ids[r.Entity] = slices.Insert(view.ids[r.Entity], at, r.ID)
	}
	view.records[k] = r
	switch r.Entity {
	case crm.EntityEntity, crm.EntityField, crm.EntityRule, crm.EntityPermission:
		view.schema = nil
	case crm.EntityTerritory:
		view.highestNumber[r.Entity] = max(view.highestNumber[r.Entity], r.Value(crm.TerritoryNumber).Int())
	case crm.EntityNode:
		view.highestNumber[r.Entity] = max(view.highestNumber[r.Entity], r.Value(crm.NodeNumber).Int())
	}
}

func (view *memView) index(r *crm.Record) {
	if isMetadata(r.Entity) {
		return
	}
	for key := range view.uniqueKeys(r) {
		view.idsByUniqueKey[key] = r.ID
	}
}

// trim drops the tombstones of records deleted at or before rev.
func (view *memView) trim(rev crm.Rev) {
	for k, r := range view.records {
		if r.Deleted && r.Stamp.Rev <= rev {
			delete(view.records, k)
			view.ids[k.Entity] = slices.DeleteFunc(view.ids[k.Entity], func(id crm.RecordID) bool { return id == k.ID })
		}
	}
}

func compareIDs(a, b crm.RecordID) int { return bytes.Compare(a[:], b[:]) }

func (view *memView) unindex(r *crm.Record) {
	if isMetadata(r.Entity) {
		return
	}
	for key := range view.uniqueKeys(r) {
		if view.idsByUniqueKey[key] == r.ID {
			delete(view.idsByUniqueKey, key)
		}
	}
}

// uniqueKeys yields the unique values of a live record.
func (view *memView) uniqueKeys(r *crm.Record) iter.Seq[string] {
	return func(yield func(string) bool) {
		e := view.Schema().EntityByID(r.Entity)
		if e == nil || r.Deleted {
			return
		}
		for _, f := range e.Fields {
			if v := r.Value(f.ID); f.Unique && !v.IsNull() && !yield(uniqueKey(e, f, v)) {
				return
			}
		}
	}
}

func uniqueKey(e *crm.Entity, f *crm.Field, v crm.Value) string {
	return fmt.Sprintf("%d %d %s", e.ID, f.ID, f.EqualityKey(v))
}

// Schema returns the schema defined by the metadata records. It panics if they are invalid, which a
// decision never allows.
func (view *memView) Schema() *crm.Schema {
	if view.schema == nil {
		entities, fields := view.live(crm.EntityEntity), view.live(crm.EntityField)
		rulesAndPermissions := append(view.live(crm.EntityRule), view.live(crm.EntityPermission)...)
		var err error
		if view.schema, err = crm.SchemaOf(entities, fields, rulesAndPermissions...); err != nil {
			panic(fmt.Sprintf("sim: invalid schema metadata: %v", err))
		}
		var settings []*crm.Record
		for _, e := range view.schema.Entities {
			if e.OptionSource {
				settings = append(settings, view.live(e.ID)...)
			}
		}
		view.schema = view.schema.WithSettings(settings)
	}
	return view.schema
}

func (view *memView) live(e crm.EntityID) (out []*crm.Record) {
	for _, id := range view.ids[e] {
		if r := view.records[store.RecordKey{Entity: e, ID: id}]; !r.Deleted {
			out = append(out, r)
		}
	}
	return out
}

// Record returns the record or its tombstone, nil if there is neither.
func (view *memView) Record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	return view.records[store.RecordKey{Entity: e, ID: id}], nil
}

// Lookup returns the live record whose unique field has the value.
func (view *memView) Lookup(e *crm.Entity, f *crm.Field, v crm.Value) (crm.RecordID, bool, error) {
	if v.IsNull() {
		return crm.RecordID{}, false, nil
	}
	id, ok := view.idsByUniqueKey[uniqueKey(e, f, v)]
	return id, ok, nil
}

// Children yields the live records of c.Entity whose c.Field is parent, by id.
func (view *memView) Children(c crm.Child, parent crm.RecordID) iter.Seq2[*crm.Record, error] {
	return view.where(c.Entity.ID, func(r *crm.Record) bool { return !r.Deleted && r.Value(c.Field.ID).Link() == parent })
}

// Having yields the live records of e whose field has the value, by id.
func (view *memView) Having(e *crm.Entity, f *crm.Field, v crm.Value) iter.Seq2[*crm.Record, error] {
	key := f.EqualityKey(v)
	return view.where(e.ID, func(r *crm.Record) bool {
		if f.Kind == crm.Choices {
			return !r.Deleted && slices.ContainsFunc(r.Value(f.ID).Set(), func(elem string) bool { return f.EqualityKey(crm.ChoicesValue(elem)) == key })
		}
		return !r.Deleted && f.EqualityKey(r.Value(f.ID)) == key
	})
}

// Latest yields all live records of e, by id.
func (view *memView) Latest(e *crm.Entity, _ crm.Index, _ crm.Value) iter.Seq2[*crm.Record, error] {
	return view.where(e.ID, func(r *crm.Record) bool { return !r.Deleted })
}

// Deleted yields the tombstones of c.Entity whose c.Field is parent, by id.
func (view *memView) Deleted(c crm.Child, parent crm.RecordID) iter.Seq2[*crm.Record, error] {
	return view.where(c.Entity.ID, func(r *crm.Record) bool { return r.Deleted && r.Value(c.Field.ID).Link() == parent })
}

func (view *memView) where(e crm.EntityID, holds func(*crm.Record) bool) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		for _, id := range view.ids[e] {
			if r := view.records[store.RecordKey{Entity: e, ID: id}]; holds(r) && !yield(r, nil) {
				return
			}
		}
	}
}

// Under yields every live record whose Root is root, root itself excluded, by
// entity and id.
func (view *memView) Under(root crm.RecordID) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		for _, e := range slices.Sorted(maps.Keys(view.ids)) {
			for r, err := range view.where(e, func(r *crm.Record) bool { return !r.Deleted && r.Root == root && r.ID != root }) {
				if !yield(r, err) {
					return
				}
			}
		}
	}
}

// Refused returns the review item for the rejected creation of rec.
func (view *memView) Refused(rec crm.RecordRef) (crm.RecordID, bool, error) {
	id, ok := view.refused[rec]
	return id, ok, nil
}

// TerritoryByCode returns the number of the territory with that code.
func (view *memView) TerritoryByCode(code string) (crm.TerritoryID, bool, error) {
	t, ok := territoryByCode(code, view.live)
	return t, ok, nil
}

// NextNumber returns the number that the next territory or node gets.
func (view *memView) NextNumber(e crm.EntityID) (int64, error) {
	first := int64(1)
	if e == crm.EntityTerritory {
		first = int64(crm.FirstTerritory)
	}
	return max(first, view.highestNumber[e]+1), nil
}

// siteGrants holds the territories that a site can write to.
type siteGrants struct {
	home    crm.TerritoryID   // default territory for records that are created at the site and belong to no account
	granted []crm.TerritoryID // granted territories, not including crm.Shared
}

func (g siteGrants) holds(t crm.TerritoryID) bool {
	return t == crm.Shared || slices.Contains(g.granted, t)
}

// grantsOf reads a site's grants from its live record. If the site has no territory, its home is
// crm.HeadOffice, which it cannot write to.
func grantsOf(site string, live func(crm.EntityID) []*crm.Record) siteGrants {
	var g siteGrants
	for _, r := range live(crm.EntitySite) {
		if r.Value(crm.SiteName).Str() != site {
			continue
		}
		if t, ok := territoryByCode(r.Value(crm.SiteHome).Str(), live); ok {
			g.home = t
		}
		for _, code := range r.Value(crm.SiteTerritories).Set() {
			if t, ok := territoryByCode(code, live); ok {
				g.granted = append(g.granted, t)
			}
		}
	}
	switch {
	case g.home != 0:
	case len(g.granted) > 0:
		g.home = g.granted[0]
	default:
		g.home = crm.HeadOffice
	}
	return g
}

func territoryByCode(code string, live func(crm.EntityID) []*crm.Record) (crm.TerritoryID, bool) {
	switch code {
	case string(crm.HomeShared):
		return crm.Shared, true
	case string(crm.HomeHeadOffice):
		return crm.HeadOffice, true
	}
	for _, r := range live(crm.EntityTerritory) {
		if crm.FoldCase(r.Value(crm.TerritoryCode).Str()) == crm.FoldCase(code) {
			return crm.TerritoryID(r.Value(crm.TerritoryNumber).Int()), true
		}
	}
	return 0, false
}

// rebase applies a site's pending mutations in order, as a branch with the given lineage does, and returns
// the resulting records.
func (view *memView) rebase(site string, lineage crm.Lineage, pending []*crm.Mutation) (map[store.RecordKey]*crm.Record, error) {
	overlay, g := view.clone(), grantsOf(site, view.live)
	out := map[store.RecordKey]*crm.Record{}
	for _, m := range pending {
		dec, err := decide.Decide(overlay, m, decide.Env{
			Rev:      crm.Pending,
			HLC:      m.HLC,
			Site:     site,
			Home:     g.home,
			Writable: g.holds,
			Lineage:  lineage,
			Business: rule.Business{},
		})
		if err != nil {
			return nil, err
		}
		for _, r := range dec.Writes {
			overlay.put(r)
			out[keyOf(r)] = r
		}
	}
	return out, nil
}
