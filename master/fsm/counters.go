package fsm

import (
	"errors"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// counterMargin is how far a restore continues after Counters, whose database may lack the last few commits. It is
// small so that the clock soon covers it, for a later restore that has no Counters.
const counterMargin = 100

// Counters record which numbers a master's database has issued or skipped. The zero value records none.
type Counters struct {
	skipped int64
	lastSeq crm.Seq
	next    map[crm.EntityID]int64 // of nodes and territories
	series  []seriesCounter
	highest map[string]int64 // by series: the highest counter that a record has
}

type seriesCounter struct {
	entity *crm.Entity
	field  *crm.Field
	last   int64
}

// ReadCounters returns the counters in the database of the given master. If some are unreadable, it returns the
// others along with the error.
func ReadCounters(db *store.DB, node crm.NodeID) (Counters, error) {
	c := Counters{next: map[crm.EntityID]int64{}, highest: map[string]int64{}}
	var errs []error
	// A corrupt page ends the transaction that reads it, so each counter has its own.
	read := func(fn func(*store.Tx) error) { errs = append(errs, db.View(fn)) }
	var entities []*crm.Entity
	read(func(tx *store.Tx) (err error) {
		entities = tx.Schema().Entities
		c.skipped, err = skippedNumbers(tx)
		return err
	})
	read(func(tx *store.Tx) error {
		state, _, err := tx.Node(node)
		c.lastSeq = state.LastSeq
		return err
	})
	for _, e := range []crm.EntityID{crm.EntityNode, crm.EntityTerritory} {
		read(func(tx *store.Tx) (err error) {
			c.next[e], err = tx.NextNumber(e)
			return err
		})
	}
	for _, e := range entities {
		for _, f := range e.Fields {
			if f.Series != "" {
				read(func(tx *store.Tx) error {
					last, err := lastNumber(tx, e, f)
					c.series = append(c.series, seriesCounter{e, f, last})
					return err
				})
				read(func(tx *store.Tx) error {
					highest, err := highestNumber(tx, e, f)
					c.highest[f.Series] = max(c.highest[f.Series], highest)
					return err
				})
			}
		}
	}
	return c, errors.Join(errs...)
}

// raise advances each counter in tx to at least counterMargin after its value in c.
func (c Counters) raise(tx *store.Tx, node crm.NodeID) error {
	for e, used := range c.next {
		next, err := tx.NextNumber(e)
		if err == nil {
			err = tx.SkipNumbers(e, max(0, used+counterMargin-next))
		}
		if err != nil {
			return err
		}
	}
	for _, s := range c.series {
		last, err := lastNumber(tx, s.entity, s.field)
		if err == nil && last < s.last+counterMargin {
			err = putNumbers(tx, map[string]int64{s.field.Series: s.last + counterMargin})
		}
		if err != nil {
			return err
		}
	}
	state, _, err := tx.Node(node)
	if err != nil {
		return err
	}
	state.LastSeq = max(state.LastSeq, c.lastSeq+counterMargin*seqsPerNumber)
	return tx.SetNode(state)
}
