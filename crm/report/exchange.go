package report

import (
	"cmp"
	"math"
	"math/big"
	"math/bits"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decimal"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// An Unrated describes the records that a report excluded because their currency has no exchange rate.
type Unrated struct {
	Currency    string    // "" if the amounts have no currency
	Records     int       // at least 1
	First, Last crm.Value // range of their dates; Null if they have none
}

// A conversion is the currency conversion state of one run. It resolves the rate for each record in a
// block before the measures are computed, and caches rates by currency and day.
type conversion struct {
	*Conversion
	targetCode        uint16       // code of the target currency; noCode if no amount uses it
	dates, ownDates   *rateDates   // ownDates may be nil
	issued            *issuedRates // may be nil
	methods           *column      // of payments; may be nil
	exchanges         []money.Exchange
	factors           []money.Factor
	unratedByCurrency map[uint16]*Unrated

	rows        []uint32 // the current block
	factorIndex []int32  // indexes into factors, by offset in the block
}

// rateDates reads a date that selects exchange rates.
type rateDates struct {
	days           *dim
	link           *column  // link to the record that has the date; nil if the date is in the primary table
	linkedDayCodes []uint32 // day codes by row of the link's target
	codes          []uint32 // day codes of the block's rows
	rateCache      []int32  // indexed by day code × number of currencies + currency code; an index into factors, or a constant below
}

// issuedRates reads the rates that invoices were issued with.
type issuedRates struct {
	link, texts *column      // link is nil if the rates are in the primary table
	byCode      []issuedRate // by code of the text
}

type issuedRate struct {
	from        uint16 // currency code
	factorIndex int32  // as in rateDates.rateCache
}

// Special values. The first three are entries of rateDates.rateCache, and noCode is a value of
// conversion.targetCode.
const (
	notLookedUp  = 0  // not looked up yet
	noConversion = 1  // there is nothing to convert
	noRate       = -1 // there is no rate
	noCode       = math.MaxUint16
)

func (r *run) newConversion(def *Conversion) *conversion {
	c := &conversion{Conversion: def, targetCode: noCode, unratedByCurrency: map[uint16]*Unrated{},
		factors: make([]money.Factor, noConversion+1), factorIndex: make([]int32, blockSize)}
	if code, ok := r.ts.currencyCodes[def.Currency]; ok {
		c.targetCode = code
	}
	rates := r.ts.exchangeRates(def)
	for _, currency := range r.ts.currencies {
		c.exchanges = append(c.exchanges, rates.Between(currency, def.Currency))
	}
	if c.dates = r.newRateDates(def.Date); def.ownDate != nil {
		c.ownDates = r.newRateDates(def.ownDate)
	}
	if def.issuedRate != nil {
		link, texts := r.primary.resolve(def.issuedRate)
		c.issued = &issuedRates{link, texts, make([]issuedRate, len(texts.dict))}
	}
	if def.method != nil {
		_, c.methods = r.primary.resolve(def.method)
	}
	return c
}

func (r *run) newRateDates(p *query.Path) *rateDates {
	link, values := r.primary.resolve(p)
	d := &rateDates{days: newDim(values, Day, r.def.Calendar), link: link, codes: make([]uint32, blockSize)}
	if link != nil {
		d.linkedDayCodes = make([]uint32, len(link.target.ids))
		for rows := range allRows(0, len(d.linkedDayCodes)) {
			d.days.fill(rows, d.linkedDayCodes[rows[0]:][:len(rows)])
		}
	}
	d.rateCache = make([]int32, d.days.cardinality*len(r.ts.currencies))
	return d
}

// read sets d.codes for a block.
func (d *rateDates) read(rows []uint32) {
	codes := d.codes[:len(rows)]
	if d.link == nil {
		d.days.fill(rows, codes)
		return
	}
	for i, target := range d.link.follow(rows, codes) {
		codes[i] = d.linkedDayCodes[target]
	}
}

// exchangeRates returns the rates in the exchange rate table. They are cached until the table changes.
func (ts *Tables) exchangeRates(def *Conversion) *money.Rates {
	t := ts.tables[def.rateColumns[0].Entity.ID]
	if cached := t.rates.Load(); cached != nil {
		return cached
	}
	rateColumn := func(i int) *column { return t.column(def.rateColumns[i].Field, "") }
	base, currency, from, rate := rateColumn(0), rateColumn(1), rateColumn(2), rateColumn(3)
	rates := money.NewRates(func(yield func(money.Rate) bool) {
		for row, live := range t.live {
			if live && !yield(money.Rate{Base: base.value(uint32(row)).Str(), Currency: currency.value(uint32(row)).Str(),
				From: from.ints[row], Rate: rate.value(uint32(row))}) {
				return
			}
		}
	})
	t.rates.Store(rates)
	return rates
}

// resolveRates finds the exchange rate of each row in a block, and removes the rows that have none, in place.
func (r *run) resolveRates(rows, slots []uint32) (_, _ []uint32) {
	c := r.conv
	if c.dates.read(rows); c.ownDates != nil {
		c.ownDates.read(rows)
	}
	k := 0
	for i, row := range rows {
		factorIndex := int32(noConversion)
		switch currency, hasAmount, mixed := r.rowCurrency(row); {
		case mixed:
			r.mixedCurrencyCount++
			continue
		case hasAmount && currency != c.targetCode:
			isMovedCredit := c.methods != nil && c.methods.value(row).Str() == "moved_credit"
			if factorIndex = r.issuedFactor(row, currency); factorIndex != noRate && !isMovedCredit {
				break
			}
			dates := c.dates
			if (dates.codes[i] == 0 || isMovedCredit) && c.ownDates != nil {
				dates = c.ownDates
			}
			if factorIndex = c.lookUpFactor(dates, dates.codes[i], currency); factorIndex == noRate {
				c.recordUnrated(dates.days.valueOf(dates.codes[i]), currency)
				continue
			}
		}
		rows[k], slots[k], c.factorIndex[k] = row, slots[i], factorIndex
		k++
	}
	c.rows = rows[:k]
	return rows[:k], slots[:k]
}

// issuedFactor returns the index in conversion.factors of the rate that a row's invoice has for a currency code, or noRate.
func (r *run) issuedFactor(row uint32, currency uint16) int32 {
	c := r.conv
	if c.issued == nil {
		return noRate
	}
	if c.issued.link != nil {
		row = c.issued.link.visibleLinks()[row]
	}
	cached := &c.issued.byCode[c.issued.texts.codes[row]]
	if cached.factorIndex == notLookedUp {
		cached.factorIndex = noRate
		x, isRate := money.ParseFixedRate(c.issued.texts.value(row).Str(), c.Currency)
		if from, ok := r.ts.currencyCodes[x.From]; isRate && ok {
			*cached = issuedRate{from, int32(len(c.factors))}
			c.factors = append(c.factors, x.Factor)
		}
	}
	if cached.from != currency {
		return noRate
	}
	return cached.factorIndex
}

// lookUpFactor returns the index in c.factors of the factor for a day code and a currency code, or noRate.
func (c *conversion) lookUpFactor(d *rateDates, day uint32, currency uint16) int32 {
	cached := &d.rateCache[int(day)*len(c.exchanges)+int(currency)]
	if *cached == notLookedUp {
		*cached = noRate
		date := c.today
		if day > 0 {
			date = d.days.valueOf(day)
		}
		if f, _, ok := c.exchanges[currency].On(date.Int()); ok && !date.IsNull() {
			*cached = int32(len(c.factors))
			c.factors = append(c.factors, f)
		}
	}
	return *cached
}

func (c *conversion) recordUnrated(v crm.Value, currency uint16) {
	u := c.unratedByCurrency[currency]
	if u == nil {
		u = &Unrated{}
		c.unratedByCurrency[currency] = u
	}
	u.Records++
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

// unrated returns the records excluded for lack of a rate, by currency.
func (r *run) unrated() (out []Unrated) {
	if r.conv == nil {
		return nil
	}
	for currency, u := range r.conv.unratedByCurrency {
		u.Currency = r.ts.currencies[currency]
		out = append(out, *u)
	}
	slices.SortFunc(out, func(a, b Unrated) int { return cmp.Compare(a.Currency, b.Currency) })
	return out
}

// A termConverter wraps a term and converts its amounts to the target currency. Converted amounts are
// rounded to that currency's minor unit.
type termConverter struct {
	*conversion
	term                            *term
	digits                          int            // decimal places of the minor unit
	scale                           int            // scale of the result
	factors                         []money.Factor // conversion.factors, adjusted from the term's units to minor units; zero until computed
	termMultiplier, minorMultiplier int64          // multipliers that convert to scale, from the term's scale and from minor units respectively
}

// bindConverted compiles an amount in the target currency. So that a record's amounts still add up after rounding, the
// operands of + and - are converted separately, and a document's subtotal is what its other converted amounts leave.
func (r *run) bindConverted(x *Expr) *term {
	if x.additive() {
		return combine(r.bindConverted(x.L), x.Op, r.bindConverted(x.R))
	}
	siblings := subtotalSiblings(x.Path)
	if siblings == nil {
		return r.conv.convertTerm(r.primary.bind(x, r.def.Calendar))
	}
	amount := func(i int) *Expr { return &Expr{Op: opOrZero, L: fieldExpr(siblings[i])} }
	withTax := &Expr{Op: '+', L: &Expr{Op: '-', L: amount(0), R: amount(1)}, R: amount(2)}
	tax := r.primary.bind(&Expr{Op: '-', L: withTax, R: x}, r.def.Calendar) // 0 if the subtotal includes it
	return combine(r.bindConverted(withTax), '-', r.conv.convertTerm(tax))
}

// convertTerm returns a term that converts x's amounts to the target currency.
func (c *conversion) convertTerm(x *term) *term {
	digits := int(money.MinorDigits(c.Currency))
	scale := max(x.scale, digits)
	converter := &termConverter{
		conversion:      c,
		term:            x,
		digits:          digits,
		scale:           scale,
		termMultiplier:  scaleFactor(scale - x.scale),
		minorMultiplier: scaleFactor(scale - digits),
	}
	return &term{scale: scale, v: make([]int64, blockSize), wide: make([]bool, blockSize), converter: converter}
}

// evalBlock evaluates the rows of a block into v and wide.
func (x *termConverter) evalBlock(rows []uint32, v []int64, wide []bool) vec {
	in, size := x.term.evalBlock(rows), len(rows)
	out, overflow := vec{v: v[:size], present: in.present}, false
	for i, n := range in.v {
		fits := in.wide == nil || !in.wide[i]
		if fits {
			v[i], fits = x.convertAmount(n, x.factorIndex[i])
		}
		wide[i] = !fits
		overflow = overflow || !fits
	}
	if overflow {
		out.wide = wide[:size]
	}
	return out
}

// convertAmount converts one amount. It returns false if the result overflows 64 bits.
func (x *termConverter) convertAmount(n int64, factorIndex int32) (int64, bool) {
	if factorIndex == noConversion {
		return scaled(n, x.termMultiplier)
	}
	f := x.factor(factorIndex)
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
		return scaled(-int64(q), x.minorMultiplier)
	}
	return scaled(int64(q), x.minorMultiplier)
}

// factor returns the conversion factor from the term's units to minor units.
func (x *termConverter) factor(factorIndex int32) money.Factor {
	x.factors = extend(x.factors, int(factorIndex)+1)
	if x.factors[factorIndex] == (money.Factor{}) {
		x.factors[factorIndex] = shiftDecimal(x.conversion.factors[factorIndex], x.digits-x.term.scale)
	}
	return x.factors[factorIndex]
}

// shiftDecimal returns f × 10^digits, with a Den of 0 if that does not fit.
func shiftDecimal(f money.Factor, digits int) money.Factor {
	a, b := f.Num, f.Den
	for b > 0 {
		a, b = b, a%b
	}
	f = money.Factor{Num: f.Num / a, Den: f.Den / a}
	operand := &f.Num
	if digits < 0 {
		operand, digits = &f.Den, -digits
	}
	hi, lo := bits.Mul64(*operand, uint64(scaleFactor(digits)))
	if *operand = lo; hi > 0 || lo == 0 {
		return money.Factor{Num: 1}
	}
	return f
}

// exact evaluates one row of the block with arbitrary precision.
func (x *termConverter) exact(row uint32) *big.Int {
	n := x.term.exact(row)
	offset, _ := slices.BinarySearch(x.rows, row)
	factorIndex := x.factorIndex[offset]
	switch {
	case n == nil:
		return nil
	case factorIndex == noConversion:
		return n.Mul(n, decimal.Pow10(x.scale-x.term.scale))
	}
	n = x.conversion.factors[factorIndex].ConvertScaled(n, x.term.scale, x.digits)
	return n.Mul(n, decimal.Pow10(x.scale-x.digits))
}
