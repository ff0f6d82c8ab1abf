package mirror

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// statementBytes is roughly what the statements for one table cost on the network, in addition to its rows.
const statementBytes = 2 << 10

var lastID = crm.RecordID(bytes.Repeat([]byte{0xff}, len(crm.RecordID{})))

// A layout is the tables that the database should have.
type layout struct {
	tables  []*table
	digest  string
	partial bool // some table lacks records because of the account's access level
}

// A change replaces the rows of a table that have one of the ids, or without ids, the rows in (after, last].
type change struct {
	table       *table
	ids         [][16]byte
	after, last crm.RecordID
	rows        []row
	removed     [][16]byte // those of ids that were deleted, hidden or erased
}

// A batch is what one read has found for one transaction.
type batch struct {
	layout
	changes []*change
	current bool   // with these changes, the tables that have not failed equal the records
	buf     []byte // holds the rows
}

func readLayout(v store.ExportView, p position) (l layout, err error) {
	var versions []string
	for _, e := range v.Entities() {
		rule, err := v.ReadRule(e.ID)
		if err != nil {
			return l, err
		}
		t := newTable(e, fmt.Sprint(p.timelines, p.edits, rule))
		l.tables, l.partial, versions = append(l.tables, t), l.partial || rule != "", append(versions, t.name, t.version)
	}
	l.digest = digest(versions...)
	return l, nil
}

// read adds about budget bytes of changed records, and as many of unfinished tables, and advances cp past them.
func (b *batch) read(v store.ExportView, cp *checkpoint, budget int) error {
	more, err := b.readEvents(v, cp, budget)
	if errors.Is(err, store.ErrEventsTrimmed) {
		cp.Cursor, cp.Copying, err = store.EventPosition{Rev: cp.Rev, Index: ^uint32(0)}, nil, nil
		for _, t := range b.tables {
			cp.startCopy(t.name)
		}
	}
	limit := b.size() + budget
	for _, t := range b.tables {
		unfinished := func() bool { _, copying := cp.Copying[t.name]; return copying && !cp.paused(t.name) }
		if unfinished() && err == nil && b.size() < limit {
			err = b.readRange(v, cp, t, limit)
		}
		more = more || unfinished()
	}
	b.current = !more
	return err
}

func (b *batch) size() int { return len(b.buf) + statementBytes*len(b.changes) }

func (b *batch) addRow(c *change, rec *crm.Record) {
	start := len(b.buf)
	b.buf = c.table.appendRow(b.buf, rec)
	c.rows = append(c.rows, b.buf[start:])
}

// readEvents reads the current state of each record that has an event, whatever the kind of the event.
func (b *batch) readEvents(v store.ExportView, cp *checkpoint, budget int) (more bool, err error) {
	page, err := v.Events(cp.Cursor)
	if err != nil {
		return false, err
	}
	changes, seen := map[crm.EntityID]*change{}, map[crm.RecordRef]bool{}
	for _, ev := range page.Events {
		if b.size()+len(seen)*len(lastID) >= budget {
			return true, nil
		}
		refs := []crm.RecordRef{ev.Record}
		if b.partial {
			if refs, err = v.Affected(ev); err != nil {
				return false, err
			}
		}
		for _, ref := range refs {
			i := slices.IndexFunc(b.tables, func(t *table) bool { return t.entity == ref.Entity })
			if i < 0 {
				continue
			}
			if ref != ev.Record && b.size() >= budget { // too many descendants for one transaction
				cp.startCopy(b.tables[i].name)
				continue
			}
			c := changes[ref.Entity]
			if c == nil {
				c = &change{table: b.tables[i]}
				changes[ref.Entity], b.changes = c, append(b.changes, c)
			}
			if ev.Kind == store.EventErased && ref == ev.Record {
				c.removed = append(c.removed, ref.ID)
			}
			if seen[ref] {
				continue
			}
			c.ids, seen[ref] = append(c.ids, ref.ID), true
			if rec, err := v.Record(ref); err != nil {
				return false, err
			} else if rec != nil {
				b.addRow(c, rec)
			} else {
				c.removed = append(c.removed, ref.ID)
			}
		}
		cp.Cursor = ev.EventPosition
	}
	return page.More, nil
}

// readRange continues the copy of a table until the batch has limit bytes. It reads at least one record.
func (b *batch) readRange(v store.ExportView, cp *checkpoint, t *table, limit int) (err error) {
	c := &change{table: t, last: lastID}
	if after := cp.Copying[t.name]; after != "" {
		if c.after, err = crm.ParseRecordID(after); err != nil {
			return err
		}
	}
	b.changes = append(b.changes, c)
	for rec, err := range v.ScanAfter(t.entity, c.after) {
		if err != nil {
			return err
		}
		b.addRow(c, rec)
		if cp.Rows++; b.size() >= limit {
			c.last, cp.Copying[t.name] = rec.ID, rec.ID.String()
			return nil
		}
	}
	delete(cp.Copying, t.name)
	return nil
}
