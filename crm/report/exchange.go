package report

import (
	"cmp"
	"math"
	"math/big"
	"math/bits"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decimal"
	"github.com/tradepost-crm/tradepost/crm/derive"
)

// An Unrated tells of records that a report left out, as there is no rate for their amounts.
type Unrated struct {
	Currency    string    // "": their amounts state none
	Records     int       // at least 1
	First, Last crm.Value // of their days; Null if they have none
}

// A conversion is the exchange of one run. It finds the rate of each record of a block
// before the measures are computed, and looks it up once for each currency and day.
type conversion struct {
	*Conversion
	own     uint16   // code of the currency; noCode if no amount is in it
	days    *dim     //
	link    *column  // that leads to the day; nil: the record has it
	linked  []uint32 // codes of days by row of the link's target
	between []derive.Exchange
	known   []int32 // by code of the day × currencies + code of the currency: index into factors, or one of those below
	factors []derive.Factor
	left    map[uint16]*Unrated

	from  int      // of the block
	codes []uint32 // of its days
	at    []int32  // indices into factors, by place in the block
}

// What known says beside indices into factors.
const (
	unknown = 0  // not looked up yet
	asIs    = 1  // there is nothing to convert
	unrated = -1 // there is no rate
	noCode  = math.MaxUint16
)

func (r *run) newConversion(def *Conversion) *conversion {
	c := &conversion{Conversion: def, own: noCode, left: map[uint16]*Unrated{}, factors: make([]derive.Factor, asIs+1), codes: make([]uint32, block), at: make([]int32, block)}
	if code, ok := r.ts.codes[def.Currency]; ok {
		c.own = code
	}
	t := r.base
	if def.Date.Link != nil {
		c.link = t.column(def.Date.Link, "")
		t = c.link.target
	}
	c.days = newDim(t.column(def.Date.Field, ""), Day)
	if c.link != nil {
		c.linked = make([]uint32, len(t.ids))
		c.days.fill(0, c.linked)
	}
	rates := r.ts.exchangeRates(def)
	for _, currency := range r.ts.currencies {
		c.between = append(c.between, rates.Between(currency, def.Currency))
	}
	c.known = make([]int32, c.days.card*len(c.between))
	return c
}

// exchangeRates returns what the table of exchange rates says. It is kept until that changes.
func (ts *Tables) exchangeRates(def *Conversion) *derive.Rates {
	t := ts.tables[def.rates[0].Entity.ID]
	if known := t.rates.Load(); known != nil {
		return known
	}
	of := func(i int) *column { return t.column(def.rates[i].Field, "") }
	base, currency, from, rate := of(0), of(1), of(2), of(3)
	rates := derive.NewRates(func(yield func(derive.ExchangeRate) bool) {
		for row, live := range t.live {
			if live && !yield(derive.ExchangeRate{Base: base.value(uint32(row)).Str(), Currency: currency.value(uint32(row)).Str(), From: from.ints[row], Rate: rate.value(uint32(row))}) {
				return
			}
		}
	})
	t.rates.Store(rates)
	return rates
}

// exchange finds the rates of a block, and excludes the rows that have none.
func (r *run) exchange(from int, slots []int32) {
	c := r.conv
	c.from = from
	codes := c.codes[:len(slots)]
	if c.link == nil {
		c.days.fill(from, codes)
	} else {
		for i, target := range c.link.reached()[from : from+len(slots)] {
			codes[i] = c.linked[target]
		}
	}
	for i := range slots {
		c.at[i] = asIs
		if slots[i] < 0 {
			continue
		}
		switch currency, has, mixed := r.currency(uint32(from + i)); {
		case mixed:
			r.mixed++
			slots[i] = excluded
		case has && currency != c.own:
			at := c.factor(codes[i], currency)
			if at == unrated {
				c.leave(codes[i], currency)
				slots[i], at = excluded, asIs
			}
			c.at[i] = at
		}
	}
}

// factor returns the index of the factor for an amount, or unrated.
func (c *conversion) factor(day uint32, currency uint16) int32 {
	known := &c.known[int(day)*len(c.between)+int(currency)]
	if *known == unknown {
		*known = unrated
		if f, _, ok := c.between[currency].On(c.days.valueOf(day).Int()); ok && day > 0 {
			*known = int32(len(c.factors))
			c.factors = append(c.factors, f)
		}
	}
	return *known
}

func (c *conversion) leave(day uint32, currency uint16) {
	u := c.left[currency]
	if u == nil {
		u = &Unrated{}
		c.left[currency] = u
	}
	u.Records++
	v := c.days.valueOf(day)
	if v.IsNull() {
		return
	}
	if u.First.IsNull() || v.Int() < u.First.Int() {
		u.First = v
	}
	if u.Last.IsNull() || v.Int() > u.Last.Int() {
		u.Last = v
	}
}

// unrated returns what was left out, by currency.
func (r *run) unrated() (out []Unrated) {
	if r.conv == nil {
		return nil
	}
	for currency, u := range r.conv.left {
		u.Currency = r.ts.currencies[currency]
		out = append(out, *u)
	}
	slices.SortFunc(out, func(a, b Unrated) int { return cmp.Compare(a.Currency, b.Currency) })
	return out
}

// An exchanged is a term whose amounts are in the currency of a conversion. Those that
// were not are rounded to its minor unit.
type exchanged struct {
	*conversion
	term    *term
	digits  int             // of the minor unit
	scale   int             // of the result
	factors []derive.Factor // by index of the conversion's, from the term's units to minor ones; zero: not worked out yet
	up, by  int64           // to scale, from that of the term and from minor units
}

// exchange returns a term of x's amounts in the currency.
func (c *conversion) exchange(x *term) *term {
	digits := int(derive.MinorDigits(c.Currency))
	scale := max(x.scale, digits)
	return &term{scale: scale, v: make([]int64, block), wide: make([]bool, block),
		exchanged: &exchanged{conversion: c, term: x, digits: digits, scale: scale, up: factor(scale - x.scale), by: factor(scale - digits)}}
}

// block computes size rows from row from on into v and wide.
func (x *exchanged) block(from, size int, v []int64, wide []bool) vec {
	in := x.term.block(from, size)
	out, overflow := vec{v: v[:size], ok: in.ok}, false
	for i, n := range in.v {
		fits := in.wide == nil || !in.wide[i]
		if fits {
			v[i], fits = x.amount(n, x.at[i])
		}
		wide[i] = !fits
		overflow = overflow || !fits
	}
	if overflow {
		out.wide = wide[:size]
	}
	return out
}

// amount converts one amount; false if that takes more than 64 bits.
func (x *exchanged) amount(n int64, at int32) (int64, bool) {
	if at == asIs {
		return scaled(n, x.up)
	}
	f := x.factor(at)
	hi, lo := bits.Mul64(magnitude(n), f.Num)
	if hi >= f.Den {
		return 0, false
	}
	q, rest := bits.Div64(hi, lo, f.Den)
	if rest >= f.Den-rest {
		q++
	}
	if q > math.MaxInt64 {
		return 0, false
	}
	if n < 0 {
		return scaled(-int64(q), x.by)
	}
	return scaled(int64(q), x.by)
}

// factor returns the conversion's factor for the units of the term and the minor ones.
func (x *exchanged) factor(at int32) derive.Factor {
	x.factors = extend(x.factors, int(at)+1)
	if x.factors[at] == (derive.Factor{}) {
		x.factors[at] = shift(x.conversion.factors[at], x.digits-x.term.scale)
	}
	return x.factors[at]
}

// shift returns f × 10^digits, with a Den of 0 if that does not fit.
func shift(f derive.Factor, digits int) derive.Factor {
	a, b := f.Num, f.Den
	for b > 0 {
		a, b = b, a%b
	}
	f = derive.Factor{Num: f.Num / a, Den: f.Den / a}
	grow := &f.Num
	if digits < 0 {
		grow, digits = &f.Den, -digits
	}
	hi, lo := bits.Mul64(*grow, uint64(factor(digits)))
	if *grow = lo; hi > 0 || lo == 0 {
		return derive.Factor{Num: 1}
	}
	return f
}

// exact computes one row of the block without bounds.
func (x *exchanged) exact(row uint32) *big.Int {
	n := x.term.exact(row)
	at := x.at[int(row)-x.from]
	switch {
	case n == nil:
		return nil
	case at == asIs:
		return n.Mul(n, decimal.Pow10(x.scale-x.term.scale))
	}
	n = x.conversion.factors[at].Times(n, x.term.scale, x.digits)
	return n.Mul(n, decimal.Pow10(x.scale-x.digits))
}
