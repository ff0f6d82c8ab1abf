package money

import (
	"cmp"
	"iter"
	"math/big"
	"math/bits"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decimal"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A Rate states that one unit of Base is worth Rate units of Currency, starting on the day From.
type Rate struct {
	Base, Currency string // ISO 4217
	From           int64  // first day on which the rate applies, in days since January 1, 1970
	Rate           crm.Value
}

// rateDigitsLimit is the exclusive upper bound on a rate's digits, read as an integer. It ensures that the
// product of two rates fits in a Factor.
const rateDigitsLimit = 1_000_000_000

// Valid reports whether the rate is positive and has at most 9 digits.
func (x Rate) Valid() bool { return x.Rate.Int() > 0 && trimZeros(x.Rate).Int() < rateDigitsLimit }

// trimZeros returns a Decimal without trailing zeros in its fraction.
func trimZeros(v crm.Value) crm.Value {
	for v.Scale() > 0 && v.Int()%10 == 0 {
		v = crm.DecimalValue(v.Int()/10, v.Scale()-1, v.Currency())
	}
	return v
}

// ReadRate decodes a record of e, the exchange rate entity.
func ReadRate(e *crm.Entity, r *crm.Record) Rate {
	row := e.Row(r)
	return Rate{
		Base:     row.Text(field.Base),
		Currency: row.Text(field.Currency),
		From:     row.Value(field.ValidFrom).Int(),
		Rate:     row.Value(field.Rate),
	}
}

// Rates is a table of exchange rates.
type Rates struct {
	pairs      map[[2]string][]datedRate // by base and currency, ascending by day
	currencies []string                  // all currencies, sorted
}

// A datedRate is a rate for one currency pair and the day on which it takes effect.
type datedRate struct {
	from int64
	rate crm.Value
}

// NewRates builds a table from rates in any order, skipping invalid ones.
func NewRates(all iter.Seq[Rate]) *Rates {
	r := &Rates{pairs: map[[2]string][]datedRate{}}
	for x := range all {
		if x.Valid() && x.Base != x.Currency {
			pair := [2]string{x.Base, x.Currency}
			r.pairs[pair] = append(r.pairs[pair], datedRate{x.From, trimZeros(x.Rate)})
		}
	}
	for pair, list := range r.pairs {
		slices.SortFunc(list, func(a, b datedRate) int { return cmp.Compare(a.from, b.from) })
		r.currencies = append(r.currencies, pair[:]...)
	}
	slices.Sort(r.currencies)
	r.currencies = slices.Compact(r.currencies)
	return r
}

// A Factor converts an amount to another currency by multiplying by Num/Den.
type Factor struct{ Num, Den uint64 }

// Equal reports whether f and g are the same ratio.
func (f Factor) Equal(g Factor) bool {
	fHigh, fLow := bits.Mul64(f.Num, g.Den)
	gHigh, gLow := bits.Mul64(g.Num, f.Den)
	return fHigh == gHigh && fLow == gLow
}

// A leg is one step of a conversion route. It holds the direct and inverse rates between two currencies.
type leg struct {
	direct, inverse []datedRate
}

func (r *Rates) leg(from, to string) leg {
	return leg{r.pairs[[2]string{from, to}], r.pairs[[2]string{to, from}]}
}

func (l leg) hasRates() bool { return l.direct != nil || l.inverse != nil }

// factorOn returns the latest direct or inverse rate on or before day. The direct rate wins a tie.
func (l leg) factorOn(day int64) (f Factor, since int64, ok bool) {
	direct, ok := latestRate(l.direct, day)
	if inverse, hasInverse := latestRate(l.inverse, day); hasInverse && (!ok || inverse.from > direct.from) {
		return Factor{Num: pow10(inverse.rate.Scale()), Den: uint64(inverse.rate.Int())}, inverse.from, true
	}
	return Factor{Num: uint64(direct.rate.Int()), Den: pow10(direct.rate.Scale())}, direct.from, ok
}

func latestRate(list []datedRate, day int64) (datedRate, bool) {
	i, _ := slices.BinarySearchFunc(list, day+1, func(x datedRate, day int64) int { return cmp.Compare(x.from, day) })
	if i == 0 {
		return datedRate{}, false
	}
	return list[i-1], true
}

// An Exchange converts from one currency to another.
type Exchange struct {
	sameCurrency bool
	routes       [][]leg // each has one or two legs
}

// Between returns the conversion between two currencies, either direct or through a third currency that
// both have rates with.
func (r *Rates) Between(from, to string) Exchange {
	x := Exchange{sameCurrency: from == to}
	if l := r.leg(from, to); l.hasRates() {
		x.routes = append(x.routes, []leg{l})
	}
	for _, via := range r.currencies {
		if a, b := r.leg(from, via), r.leg(via, to); a.hasRates() && b.hasRates() {
			x.routes = append(x.routes, []leg{a, b})
		}
	}
	return x
}

// On returns the conversion factor for day and the day on which it took effect. A rate is valid until the
// next one. Among several routes, On picks the one whose oldest rate is most recent, so that stale rates
// do not hide newer ones; the shortest route wins a tie. ok is false if there is no rate on or before day.
func (x Exchange) On(day int64) (f Factor, since int64, ok bool) {
	if x.sameCurrency {
		return Factor{1, 1}, day, true
	}
	for _, route := range x.routes {
		if g, oldest, known := routeFactor(route, day); known && (!ok || oldest > since) {
			f, since, ok = g, oldest, true
		}
	}
	return f, since, ok
}

// routeFactor multiplies the rates along a route. oldest is the day on which the oldest of them took
// effect.
func routeFactor(route []leg, day int64) (f Factor, oldest int64, ok bool) {
	f, oldest = Factor{1, 1}, day
	for _, l := range route {
		g, since, ok := l.factorOn(day)
		if !ok {
			return f, 0, false
		}
		f.Num, f.Den, oldest = f.Num*g.Num, f.Den*g.Den, min(oldest, since)
	}
	return f, oldest, true
}

func pow10(n uint8) uint64 {
	p := uint64(1)
	for range n {
		p *= 10
	}
	return p
}

// ConvertScaled multiplies the amount n × 10^-scale by f. It returns the result in units of 10^-digits,
// rounded half away from zero.
func (f Factor) ConvertScaled(n *big.Int, scale, digits int) *big.Int {
	num, den := new(big.Int).SetUint64(f.Num), new(big.Int).SetUint64(f.Den)
	return decimal.HalfAway(num.Mul(num, n).Mul(num, decimal.Pow10(digits)), den.Mul(den, decimal.Pow10(scale)))
}

// Convert converts v to currency, the target of f, rounding once to its minor unit. It reports false on
// overflow.
func (f Factor) Convert(v crm.Value, currency string) (crm.Value, bool) {
	return f.convert(v, currency, MinorDigits(currency))
}

func (f Factor) convert(v crm.Value, currency string, digits uint8) (crm.Value, bool) {
	numHigh, num := bits.Mul64(f.Num, pow10(digits))
	denHigh, den := bits.Mul64(f.Den, pow10(v.Scale()))
	// Filters and sorts convert every record, so the usual case must not allocate.
	if hi, lo := bits.Mul64(uint64(v.Int()), num); v.Int() >= 0 && numHigh == 0 && denHigh == 0 && hi < den/4 {
		q, rest := bits.Div64(hi, lo, den)
		if rest >= den-rest {
			q++
		}
		return crm.DecimalValue(int64(q), digits, currency), true
	}
	n := f.ConvertScaled(big.NewInt(v.Int()), int(v.Scale()), int(digits))
	return crm.DecimalValue(n.Int64(), digits, currency), n.IsInt64()
}
