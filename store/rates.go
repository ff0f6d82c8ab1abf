package store

import (
	"cmp"
	"errors"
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
		c.converter, err = money.Load(r.unrestricted(), today)
	}
	return c.converter, err
}

// ratesForSort returns the Converter by which q orders amounts, or nil if it orders them like an index: by currency
// and number. An index therefore still serves the order in a company that has no exchange rates.
func ratesForSort(q query.List) *money.Converter {
	for _, k := range q.Sort {
		if k.Field.Money && q.Rates.Currency() != "" && (q.Rates.HasRates() || indexOn(q.Entity, k.Field) == nil) {
			return q.Rates
		}
	}
	return nil
}

// noRateSortKey precedes the sort key of an amount without a rate, which sorts before nulls in both directions.
const noRateSortKey = nullSortKey - 1
