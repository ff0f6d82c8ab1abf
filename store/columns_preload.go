package store

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/report"
)

// A ColumnKey identifies a cached column. It has IDs instead of the pointers of a report.Need, so that it
// compares equal across Schema values and can be saved. It contains no record data.
type ColumnKey struct {
	Report crm.EntityID `json:"report"`          // the entity that is reported on
	Entity crm.EntityID `json:"entity"`          // the same entity, or a linked one
	Field  crm.FieldID  `json:"field,omitempty"` // 0 if only the record IDs are needed
	Part   string       `json:"part,omitempty"`  // part of an address
}

// need resolves the key. It returns false if the schema has no such column.
func (k ColumnKey) need(s *crm.Schema) (report.Need, bool) {
	e := s.EntityByID(k.Entity)
	if e == nil || k.Field == 0 {
		return report.Need{Entity: e}, e != nil
	}
	f := e.FieldByID(k.Field)
	return report.Need{Entity: e, Field: f, Part: k.Part}, f != nil && (k.Part == "" || f.Kind == crm.Address || f.Money)
}

// Keys returns the cached columns, sorted. It waits for loads that are in progress.
func (c *Columns) Keys() []ColumnKey {
	c.mu.Lock()
	sets := slices.Collect(maps.Values(c.sets))
	c.mu.Unlock()
	var keys []ColumnKey
	for _, s := range sets {
		s.mu.RLock()
		if s.tables != nil {
			keys = slices.AppendSeq(keys, maps.Keys(s.loadedColumns))
		}
		s.mu.RUnlock()
	}
	slices.SortFunc(keys, func(a, b ColumnKey) int {
		return cmp.Or(cmp.Compare(a.Report, b.Report), cmp.Compare(a.Entity, b.Entity), cmp.Compare(a.Field, b.Field), cmp.Compare(a.Part, b.Part))
	})
	return keys
}

// Deferred returns the columns that reports and lists have done without. Pass them to Preload, or the
// next such query loads them.
func (c *Columns) Deferred() []ColumnKey {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Keys(c.deferred))
}

// canDeferLoad reports whether a report would have to wait for a scan, and may try an index instead.
func (s *columnSet) canDeferLoad(needs []report.Need) bool {
	if !s.mu.TryRLock() {
		return s.scanning.Load()
	}
	defer s.mu.RUnlock()
	if s.tables != nil && s.hasColumns(needs) {
		return false
	}
	s.owner.mu.Lock()
	defer s.owner.mu.Unlock()
	return slices.ContainsFunc(needs, func(n report.Need) bool { return !s.owner.deferred[s.keyOf(n)] })
}

func (c *Columns) deferLoad(s *columnSet, needs []report.Need) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range needs {
		c.deferred[s.keyOf(n)] = true
	}
	c.notifyKeysChanged()
}

// KeysChanged returns a channel that receives a value after a column is added or deferred. Notifications are coalesced,
// so it supports one receiver.
func (c *Columns) KeysChanged() <-chan struct{} { return c.keysChanged }

func (c *Columns) notifyKeysChanged() {
	select {
	case c.keysChanged <- struct{}{}:
	default:
	}
}

// Preload loads columns from the read-only Reader rd, so that reports need not. It skips the keys that the
// schema lacks, and keeps to the memory limit. A report on an entity waits while the columns for that entity
// load. The error comes from ctx or the files.
func (c *Columns) Preload(ctx context.Context, rd *Reader, keys []ColumnKey) error {
	rd = rd.Unscoped()
	needsByReport := map[crm.EntityID][]report.Need{}
	for _, k := range keys {
		if n, ok := k.need(rd.Schema()); ok {
			needsByReport[k.Report] = append(needsByReport[k.Report], n)
		}
	}
	for _, e := range slices.Sorted(maps.Keys(needsByReport)) {
		if err := c.setFor(e).preload(ctx, rd, needsByReport[e]); err != nil {
			return err
		}
		c.shrink()
	}
	return nil
}

func (s *columnSet) preload(ctx context.Context, rd *Reader, needs []report.Need) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.refresh(ctx, rd, rd.readerState(), needs)
}
