package store

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// Check is the journal's equivalent of [Tx.Check]. It verifies the page structure, checksums, outbox
// counters and both directions of the Touch index. It also checks the overlay's rows against s, the schema
// of the base, unless s is nil.
func (tx *JournalTx) Check(ctx context.Context, s *crm.Schema) ([]Finding, error) {
	c := &journalCheck{checker{ctx: ctx, t: &tx.transaction}, tx, s}
	return c.finish(tx.f.kv.RecoverCorruption(c.run))
}

// A journalCheck is a check of the journal file.
type journalCheck struct {
	checker
	tx     *JournalTx
	schema *crm.Schema
}

func (c *journalCheck) run() error {
	if err := c.tx.rows.flush(); err != nil {
		return err
	}
	for _, step := range []func() error{c.t.kv.CheckPages, c.checkEntries, c.checkOutbox, c.checkTouchIndex, c.checkOverlay} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (c *journalCheck) checkEntries() error {
	return c.checkValues(bucketJournalState, bucketMeta, bucketSeries, bucketOutbox, bucketTail, bucketOverlay, bucketIdempotency)
}

// checkOutbox compares the stored entry count, byte count and highest sequence number with the outbox's
// entries.
func (c *journalCheck) checkOutbox() error {
	want, err := c.tx.DepthCounters()
	if err != nil {
		return err
	}
	highest, err := c.tx.HighestSeq()
	if err != nil {
		return err
	}
	var d Depth
	for e, err := range c.tx.Outbox(0) {
		if err != nil {
			return err
		}
		d.Entries, d.Bytes = d.Entries+1, d.Bytes+len(e.Bytes)
		if e.Seq > highest {
			if err := c.reportf(bucketOutbox, fmt.Sprint(e.Seq), "above the highest Seq, %d", highest); err != nil {
				return err
			}
		}
	}
	if d != want {
		return c.reportf(bucketOutbox, "depth", "counters say %d entries and %d bytes, but found %d entries and %d bytes",
			want.Entries, want.Bytes, d.Entries, d.Bytes)
	}
	return nil
}

func (c *journalCheck) checkTouchIndex() error {
	rows := map[crm.Seq]int{} // the number of rows in touch that touched does not list
	err := c.forEachEntry(bucketTouch, recordKeySize+8, func(k, _ []byte) error {
		rows[crm.Seq(binary.BigEndian.Uint64(k[recordKeySize:]))]++
		return nil
	})
	err = errors.Join(err, c.forEachEntry(bucketTouched, 8, func(k, list []byte) error {
		seq := crm.Seq(binary.BigEndian.Uint64(k))
		for _, record := range decodeKeyList(list) {
			if !c.hasKey(bucketTouch, touchKey(record, seq)) {
				delete(rows, seq)
				return c.reportf(bucketTouched, fmt.Sprintf("%x", k), "%s is not in %s", record, bucketTouch.name)
			}
			rows[seq]--
		}
		return nil
	}))
	for _, seq := range slices.Sorted(maps.Keys(rows)) {
		if err == nil && rows[seq] != 0 {
			err = c.reportf(bucketTouch, fmt.Sprintf("%x", seqKey(seq)), "%d rows are not in %s", rows[seq], bucketTouched.name)
		}
	}
	return err
}

// checkOverlay compares the overlay's rows with its records. It skips rows built for another schema, which
// are unused and are rebuilt on the next write.
func (c *journalCheck) checkOverlay() error {
	if c.schema == nil {
		return nil
	}
	if ok, err := c.tx.rowsCurrent(c.schema); err != nil || !ok {
		return err
	}
	return c.checkRows(&c.tx.rows, c.schema, func(fn func(*crm.Record) error) error {
		for r, err := range c.tx.overlayRecords(nil) {
			if err != nil {
				return err
			}
			if err := fn(r); err != nil {
				return err
			}
		}
		return nil
	})
}
