package decide

import "github.com/tradepost-crm/tradepost/crm"

// maxCached limits each map of a cachingView. It is enough for a mutation of an import.
const maxCached = 512

// A cachingView remembers the records that it has read and the keys that it has looked up. Several checks of one
// decision read the same parents, link targets and unique keys, which would be much of its time.
type cachingView struct {
	crm.View
	records map[crm.RecordRef]*crm.Record
	lookups map[lookupKey]lookupResult
}

type lookupKey struct {
	entityField
	equalityKey string
}

type lookupResult struct {
	id    crm.RecordID
	found bool
}

func (c *cachingView) Record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	ref := crm.RecordRef{Entity: e, ID: id}
	if r := c.records[ref]; r != nil {
		return r, nil
	}
	r, err := c.View.Record(e, id)
	if r != nil && err == nil {
		c.records = addCached(c.records, ref, r)
	}
	return r, err
}

func (c *cachingView) Lookup(e *crm.Entity, f *crm.Field, v crm.Value) (crm.RecordID, bool, error) {
	if v.Kind() != f.Kind { // equality keys are comparable only within a kind
		return c.View.Lookup(e, f, v)
	}
	key := lookupKey{entityField{e.ID, f.ID}, f.EqualityKey(v)}
	if r, ok := c.lookups[key]; ok {
		return r.id, r.found, nil
	}
	id, found, err := c.View.Lookup(e, f, v)
	if err == nil {
		c.lookups = addCached(c.lookups, key, lookupResult{id, found})
	}
	return id, found, err
}

// addCached adds an entry to m, or to a new map if m is nil or full, and returns that map.
func addCached[K comparable, V any](m map[K]V, key K, value V) map[K]V {
	if m == nil || len(m) == maxCached {
		m = map[K]V{}
	}
	m[key] = value
	return m
}
