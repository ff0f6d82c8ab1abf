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
}

type seriesCounter struct {
	entity *crm.Entity
	field  *crm.Field
	last   int64
}

// ReadCounters returns the counters in the database of the given master. If some are unreadable, it returns the
// others along with the error.
func ReadCounters(tx *store.Tx, node crm.NodeID) (Counters, error) {
	skipped, skippedErr := skippedNumbers(tx)
	state, _, nodeErr := tx.Node(node)
	c := Counters{skipped: skipped, lastSeq: state.LastSeq, next: map[crm.EntityID]int64{}}
	errs := []error{skippedErr, nodeErr}
	for _, e := range []crm.EntityID{crm.EntityNode, crm.EntityTerritory} {
		next, err := tx.NextNumber(e)
		c.next[e], errs = next, append(errs, err)
	}
	for _, e := range tx.Schema().Entities {
		for _, f := range e.Fields {
			if f.Series != "" {
				last, err := lastNumber(tx, e, f)
				c.series, errs = append(c.series, seriesCounter{e, f, last}), append(errs, err)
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
