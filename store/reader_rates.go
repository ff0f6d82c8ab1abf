package store

import (
	"cmp"
	"errors"
	"math"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A rateCache holds the exchange rates that a Reader loaded last.
type rateCache struct {
	now       func() time.Time
	date      crm.Value
	converter *money.Converter
}

// UseClock sets the clock for [Reader.Rates], for r and the Readers that are later derived from it.
func (r *Reader) UseClock(now func() time.Time) { r.rates = rateCache{now: now} }

// Rates implements query.Rates. It ignores the actor's permissions, so that a filter means the same to everyone. It
// fails unless the Reader has a clock.
func (r *Reader) Rates(zone *time.Location) (_ *money.Converter, err error) {
	c := &r.rates
	if c.now == nil {
		return nil, errors.New("read exchange rates: the reader has no clock")
	}
	if today := crm.DateValue(c.now().In(cmp.Or(zone, time.UTC))); c.converter == nil || !c.date.Equal(today) {
		c.date = today
		c.converter, err = money.Load(r.Unscoped(), today)
	}
	return c.converter, err
}

// ratesForSort returns the Converter by which q orders amounts, or nil if it orders them like an index: by currency
// and number. An index still serves the order as long as all its amounts are in the company's currency.
func (r *Reader) ratesForSort(q query.List) *money.Converter {
	for _, k := range q.Sort {
		if k.Field.Money && q.Rates.Currency() != "" && !r.indexHasOnly(q.Entity, k.Field, q.Rates.Currency()) {
			return q.Rates
		}
	}
	return nil
}

// indexHasOnly reports whether f has an index, and all amounts in it have the currency.
func (r *Reader) indexHasOnly(e *crm.Entity, f *crm.Field, currency string) bool {
	x := indexOn(e, f)
	if x == nil {
		return false
	}
	key := func(n int64) []byte { return crm.AppendKey(nil, crm.DecimalValue(n, 0, currency)) }
	others := r.mergeRows(spaceIndex, e.ID, x.ID, keyRange{[]byte{nullIndexKey + 1}, key(math.MinInt64)})
	others.add(spaceIndex, e.ID, x.ID, keyRange{lo: prefixEnd(key(math.MaxInt64))}, 0)
	return !others.next()
}

// noRateSortKey precedes the sort key of an amount without a rate, which sorts before nulls in both directions.
const noRateSortKey = nullSortKey - 1
