package store

import (
	"encoding/binary"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/report"
)

// Count returns the number of live records of the entity. Its cost does not grow with the number of records or
// pending edits, unless the Reader hides some records. It then uses the columns, or checks every record.
func (r *Reader) Count(e crm.EntityID) (int, error) {
	if !r.ShowsAll(e) {
		scan := func() (int, error) { return r.mergeRecords(e, false, nil).countVisible(0) }
		def := r.Schema().EntityByID(e)
		if def == nil {
			return scan()
		}
		return summarize(r, report.Need{Entity: def}, func(ts *report.Tables) int { return ts.Count(e) }, scan)
	}
	n, err := r.base.Count(e)
	if r.overlay == nil || err != nil {
		return n, err
	}
	withOverlaySummary(r, func(s *overlaySummary) { n += s.added[e] })
	return n, nil
}

// CountChildren counts, up to limit, the live records of c.Entity whose link c.Field is parent. If all
// records are visible it reads only the index, at about 0.1 µs per row.
func (r *Reader) CountChildren(c crm.Child, parent crm.RecordID, limit int) (int, error) {
	x := indexOn(c.Entity, c.Field)
	if x == nil {
		return 0, nil
	}
	m := r.mergeRows(spaceIndex, c.Entity.ID, x.ID, prefixRange(crm.AppendKey(nil, crm.LinkValue(parent))))
	if !r.ShowsAll(c.Entity.ID) {
		return m.countVisible(limit)
	}
	n := 0
	for n < limit && m.next() {
		n++
	}
	return n, nil
}

// Elements returns each element of the multi-value field f with the number of live records of e that contain it.
// It uses the columns of [Reader.UseColumns], or scans all records.
func (r *Reader) Elements(e *crm.Entity, f *crm.Field) (map[string]int, error) {
	return summarize(r, report.Need{Entity: e, Field: f},
		func(ts *report.Tables) map[string]int { return ts.Elements(e.ID, f) },
		func() (map[string]int, error) { return r.scanElements(e, f) })
}

func (r *Reader) scanElements(e *crm.Entity, f *crm.Field) (map[string]int, error) {
	out := map[string]int{}
	l := lister{r: r, raw: new(crm.Raw)}
	for m := r.mergeRecords(e.ID, false, nil); m.next(); {
		body, err := m.body()
		if err != nil {
			return nil, err
		}
		if body == nil {
			continue
		}
		h := hit{key: m.key, body: body, inOverlay: m.inOverlay}
		if err := l.loadRaw(&h); err != nil {
			return nil, err
		}
		for _, elem := range l.raw.Peek(f.ID).Set() {
			out[elem]++
		}
		if err := l.wrapCorrupt(&h, l.raw.Err()); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// Count returns how many live records the entity has.
func (tx *Tx) Count(e crm.EntityID) (int, error) { return tx.counts.get(e) }

// A countTable manages the number of live records of each entity in one transaction.
type countTable struct {
	t       *transaction
	changed map[crm.EntityID]uint64 // counts that are not written yet
}

func (c *countTable) get(e crm.EntityID) (int, error) {
	if n, ok := c.changed[e]; ok {
		return int(n), nil
	}
	n, err := c.stored(e)
	return int(n), err
}

func (c *countTable) stored(e crm.EntityID) (uint64, error) {
	v := c.t.get(bucketCount, entityKey(e))
	if v == nil {
		return 0, nil
	}
	if len(v) != 8 {
		return 0, c.t.f.kv.CorruptError(fmt.Sprintf("count of entity %d", e), errWrongLength)
	}
	return binary.BigEndian.Uint64(v), nil
}

func (c *countTable) add(e crm.EntityID, delta int) error {
	n, err := c.get(e)
	if err != nil {
		return err
	}
	if c.changed == nil {
		c.changed = map[crm.EntityID]uint64{}
	}
	c.changed[e] = uint64(n + delta)
	return nil
}

func (c *countTable) flush() error {
	for e, n := range c.changed {
		if n == 0 {
			if err := c.t.delete(bucketCount, entityKey(e)); err != nil {
				return err
			}
			continue
		}
		if err := c.t.put(bucketCount, entityKey(e), binary.BigEndian.AppendUint64(nil, n)); err != nil {
			return err
		}
	}
	c.changed = nil
	return nil
}
