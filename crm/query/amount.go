package query

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/money"
)

// Rates returns today's exchange rates. zone determines the date; nil means UTC.
type Rates func(zone *time.Location) (*money.Converter, error)

// On calls r, or returns the nil Converter if r is nil.
func (r Rates) On(zone *time.Location) (*money.Converter, error) {
	if r == nil {
		return nil, nil
	}
	return r(zone)
}

// IsAmount reports whether the values at p are amounts.
func (p *Path) IsAmount() bool { return p.Field.Money && p.Part == "" }

// CheckThreshold returns an error if v, which is compared with an amount, is in the company's currency, and the schema
// lacks the field that holds that currency. This makes saved filters and rules dependents of the field.
func CheckThreshold(schema *crm.Schema, v crm.Value) error {
	if e := schema.Entity(money.RateEntity); e == nil || e.Field(money.BaseField) != nil || v.Currency() != "" || v.Int() == 0 {
		return nil
	}
	return &crm.Error{Code: crm.CodeInvalid, Item: v.String(),
		Message: `the company's currency is not available; write the amount with a currency, such as "1000 EUR"`}
}

// bindRates prepares n if it compares amounts.
func (p *parser) bindRates(n *Node) (err error) {
	if !n.Path.IsAmount() && (n.Other == nil || !n.Other.IsAmount()) {
		return nil
	}
	if n.rates, err = p.rates.On(p.zone); err != nil {
		return err
	}
	for i, v := range n.Values {
		if n.Values[i] = money.OrIn(v, n.rates.Currency()); err == nil {
			err = CheckThreshold(p.schema, n.Values[i])
		}
	}
	return err
}

// Rates returns the Converter by which n compares amounts.
func (n *Node) Rates() *money.Converter { return n.rates }

// WithRates returns a copy of the leaf condition n that compares amounts by rates.
func (n *Node) WithRates(rates *money.Converter) *Node {
	out := *n
	out.rates = rates
	return &out
}

// matchesOtherCurrencies reports whether a comparison with the amount v can be true in another currency. An index,
// which is ordered by currency, cannot serve it then.
func (n *Node) matchesOtherCurrencies(v crm.Value) bool {
	bySign := v.Int() <= 0 || n.Op == Lt || n.Op == Le
	return v.Currency() == "" || n.rates.HasRates() || n.rates.Currency() != "" && bySign
}
