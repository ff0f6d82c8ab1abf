package derive

import (
	"cmp"
	"iter"
	"math/big"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decimal"
)

// An ExchangeRate says that from a day on 1 of Base is worth Rate of Currency.
type ExchangeRate struct {
	Base, Currency string // ISO 4217
	From           int64  // days since 1970
	Rate           crm.Value
}

// maxRate bounds the digits of a rate, so that two of them with their scales make a Factor.
const maxRate = 1_000_000_000

// usable reports whether amounts can be converted at the rate.
func usable(v crm.Value) bool { return v.Int() > 0 && rateOf(v).n < maxRate }

// Rates are the exchange rates that are known.
type Rates struct {
	pairs map[[2]string][]quoted // by base and currency, ascending by day
	names []string               // of all currencies, ascending
}

// A quoted is an ExchangeRate of a known pair.
type quoted struct {
	from int64
	rate rate
}

// NewRates returns the rates, in whatever order they come. It leaves out those at which
// nothing can be converted.
func NewRates(all iter.Seq[ExchangeRate]) *Rates {
	r := &Rates{pairs: map[[2]string][]quoted{}}
	for x := range all {
		if usable(x.Rate) && x.Base != x.Currency {
			pair := [2]string{x.Base, x.Currency}
			r.pairs[pair] = append(r.pairs[pair], quoted{x.From, rateOf(x.Rate)})
		}
	}
	for pair, list := range r.pairs {
		slices.SortFunc(list, func(a, b quoted) int { return cmp.Compare(a.from, b.from) })
		r.names = append(r.names, pair[:]...)
	}
	slices.Sort(r.names)
	r.names = slices.Compact(r.names)
	return r
}

// A Factor turns an amount into one of another currency: times Num, over Den.
type Factor struct{ Num, Den uint64 }

// A leg leads from one currency to another by their own rates.
type leg struct {
	direct, inverse []quoted
}

func (r *Rates) leg(from, to string) leg {
	return leg{r.pairs[[2]string{from, to}], r.pairs[[2]string{to, from}]}
}

func (l leg) known() bool { return l.direct != nil || l.inverse != nil }

// on returns the last rate on or before the day, which is one way round or the other. Of
// two of one day the direct one counts.
func (l leg) on(day int64) (f Factor, since int64, ok bool) {
	direct, ok := last(l.direct, day)
	if back, too := last(l.inverse, day); too && (!ok || back.from > direct.from) {
		return Factor{Num: tenTo(back.rate.scale), Den: uint64(back.rate.n)}, back.from, true
	}
	return Factor{Num: uint64(direct.rate.n), Den: tenTo(direct.rate.scale)}, direct.from, ok
}

func last(list []quoted, day int64) (quoted, bool) {
	i, _ := slices.BinarySearchFunc(list, day+1, func(x quoted, day int64) int { return cmp.Compare(x.from, day) })
	if i == 0 {
		return quoted{}, false
	}
	return list[i-1], true
}

// An Exchange leads from one currency to another.
type Exchange struct {
	same bool
	ways [][]leg // of one or two legs
}

// Between returns how amounts in one currency become amounts in another: by the rates of
// the two, or through a third one that both have rates with.
func (r *Rates) Between(from, to string) Exchange {
	x := Exchange{same: from == to}
	if l := r.leg(from, to); l.known() {
		x.ways = append(x.ways, []leg{l})
	}
	for _, via := range r.names {
		if a, b := r.leg(from, via), r.leg(via, to); a.known() && b.known() {
			x.ways = append(x.ways, []leg{a, b})
		}
	}
	return x
}

// On returns what amounts of the day are multiplied by, and since when that is so. A rate is valid until the next
// one. Of several ways the one whose older rate is the latest counts, so that nobody's old
// rates stand in the way of new ones; the shortest of several that are alike. It is not ok if
// there is no rate on or before the day.
func (x Exchange) On(day int64) (f Factor, since int64, ok bool) {
	if x.same {
		return Factor{1, 1}, day, true
	}
	for _, way := range x.ways {
		if g, oldest, known := along(way, day); known && (!ok || oldest > since) {
			f, since, ok = g, oldest, true
		}
	}
	return f, since, ok
}

// along multiplies the rates of a way.
func along(way []leg, day int64) (f Factor, oldest int64, ok bool) {
	f, oldest = Factor{1, 1}, day
	for _, l := range way {
		g, since, ok := l.on(day)
		if !ok {
			return f, 0, false
		}
		f.Num, f.Den, oldest = f.Num*g.Num, f.Den*g.Den, min(oldest, since)
	}
	return f, oldest, true
}

func tenTo(n uint8) uint64 {
	p := uint64(1)
	for range n {
		p *= 10
	}
	return p
}

// Times returns n × 10^-scale in the other currency, in units of 10^-digits, rounded half
// away from zero.
func (f Factor) Times(n *big.Int, scale, digits int) *big.Int {
	num, den := new(big.Int).SetUint64(f.Num), new(big.Int).SetUint64(f.Den)
	return decimal.HalfAway(num.Mul(num, n).Mul(num, decimal.Pow10(digits)), den.Mul(den, decimal.Pow10(scale)))
}

// Convert returns the amount in the currency that f leads to, rounded once, to its minor
// unit. It is not ok if that does not fit.
func (f Factor) Convert(v crm.Value, currency string) (crm.Value, bool) {
	digits := MinorDigits(currency)
	n := f.Times(big.NewInt(v.Int()), int(v.Scale()), int(digits))
	return crm.DecimalValue(n.Int64(), digits, currency), n.IsInt64()
}
