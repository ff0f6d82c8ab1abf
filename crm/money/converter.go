package money

import (
	"cmp"
	"fmt"
	"math"
	"math/bits"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A Converter converts and compares amounts at the exchange rates of one day. It is immutable. The nil Converter has
// no rates and no company currency.
type Converter struct {
	currency string // the company's; may be ""
	digits   uint8  // of its minor unit
	day      int64
	rates    *Rates
	factors  map[string]Factor // from each other currency to the company's
}

// NewConverter returns a Converter for a company's currency, which may be "". day counts from January 1, 1970.
func NewConverter(currency string, rates *Rates, day int64) *Converter {
	c := &Converter{currency: currency, digits: MinorDigits(currency), day: day, rates: rates, factors: map[string]Factor{}}
	for _, from := range rates.currencies {
		if f, _, ok := rates.Between(from, currency).On(day); ok && from != currency {
			c.factors[from] = f
		}
	}
	return c
}

// rateIndex lists the fields of the index from which Load reads.
var rateIndex = []string{BaseField, field.Currency, field.ValidFrom}

// Load returns the Converter for a Date. It reads one record for each currency pair. Errors come from v.
func Load(v crm.View, date crm.Value) (*Converter, error) {
	var rates []Rate
	if e := v.Schema().Entity(RateEntity); e != nil {
		for _, x := range e.Indexes {
			if !slices.Equal(x.Fields, rateIndex) {
				continue
			}
			for r, err := range v.Latest(e, x, date) {
				if err != nil {
					return nil, err
				}
				rates = append(rates, ReadRate(e, r))
			}
		}
	}
	return NewConverter(CompanyCurrency(v.Schema()), NewRates(slices.Values(rates)), date.Int()), nil
}

// Currency returns the company's currency, or "".
func (c *Converter) Currency() string {
	if c == nil {
		return ""
	}
	return c.currency
}

// Fingerprint returns a text that differs between Converters that value amounts differently.
func (c *Converter) Fingerprint() string {
	if c == nil {
		return ""
	}
	return fmt.Sprint(c.currency, c.factors) // in key order
}

// HasRates reports whether any other currency can be converted to the company's.
func (c *Converter) HasRates() bool { return c != nil && len(c.factors) > 0 }

// Factor is [Exchange.On] for the Converter's day. c must not be nil.
func (c *Converter) Factor(from, to string) (f Factor, since int64, ok bool) {
	return c.rates.Between(from, to).On(c.day)
}

// Price converts a price to a currency and rounds it to the minor unit. A price with more decimal places than its own
// currency keeps as many additional places. It reports false without a rate, and on overflow. c must not be nil.
func (c *Converter) Price(v crm.Value, to string) (crm.Value, bool) {
	f, _, ok := c.Factor(v.Currency(), to)
	if !ok {
		return crm.DecimalValue(0, 0, to), v.Int() == 0
	}
	minor := MinorDigits(v.Currency())
	additional := max(trimZeros(v).Scale(), minor) - minor
	return f.convert(v, to, min(MinorDigits(to)+additional, crm.MaxScale))
}

// Value returns an amount in the company's currency, or v and false if there is no rate. A converted amount is rounded
// to the minor unit, and limited to the range of a Decimal.
func (c *Converter) Value(v crm.Value) (crm.Value, bool) {
	switch {
	case v.Currency() == c.Currency() || v.IsNull():
		return v, true
	case c.Currency() == "":
		return v, false
	case v.Currency() == "" || v.Int() == 0:
		return crm.DecimalValue(v.Int(), v.Scale(), c.currency), true
	}
	f, ok := c.factors[v.Currency()]
	if !ok {
		return v, false
	}
	converted, fits := f.convert(v, c.currency, c.digits)
	if !fits {
		converted = crm.DecimalValue(int64(sign(v))*math.MaxInt64, 0, c.currency)
	}
	return converted, true
}

// Compare compares two numbers or amounts by value, and reports false if that needs a rate that is missing. A plain
// number is in the company's currency or, if the company has none, in that of the other operand.
func (c *Converter) Compare(v, w crm.Value) (int, bool) {
	switch {
	case v.Currency() == w.Currency():
		return compareNumbers(v, w), true
	case c.Currency() == "":
		return compareNumbers(v, w), v.Currency() == "" || w.Currency() == ""
	case sign(v) != sign(w):
		return cmp.Compare(sign(v), sign(w)), true
	}
	v, okV := c.Value(v)
	w, okW := c.Value(w)
	return compareNumbers(v, w), okV && okW
}

func sign(v crm.Value) int { return cmp.Compare(v.Int(), 0) }

// compareNumbers compares two numbers exactly, and ignores their currencies.
func compareNumbers(v, w crm.Value) int {
	if v.Scale() == w.Scale() || sign(v) != sign(w) {
		return cmp.Compare(v.Int(), w.Int())
	}
	scale := max(v.Scale(), w.Scale())
	vHigh, vLow := bits.Mul64(uint64(v.Int()*int64(sign(v))), pow10(scale-v.Scale()))
	wHigh, wLow := bits.Mul64(uint64(w.Int()*int64(sign(w))), pow10(scale-w.Scale()))
	return sign(v) * cmp.Or(cmp.Compare(vHigh, wHigh), cmp.Compare(vLow, wLow))
}
