package derive

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decimal"
)

// A Document is what its totals follow from. A Null is not stated.
type Document struct {
	Currency       string    // ISO 4217; "": that of its amounts
	Lines          []Line    //
	Discount       crm.Value // on the subtotal, as a fraction: 0.05 is 5 %
	TaxIncluded    bool      // prices and freight contain their tax
	Freight        crm.Value //
	FreightTaxRate crm.Value // percent
}

// A Line is one position of a Document.
type Line struct {
	Quantity crm.Value // none is 1
	Price    crm.Value // of one
	Discount crm.Value // as a fraction
	TaxRate  crm.Value // percent
}

// Totals are the amounts of a Document, in its currency.
type Totals struct {
	Amounts  []crm.Value // of each line, after its discount
	Subtotal crm.Value   // of the lines
	Discount crm.Value
	Freight  crm.Value
	Tax      crm.Value // of all rates
	Taxes    []Tax     // by rising rate
	Total    crm.Value
}

// A Tax is what one rate comes to.
type Tax struct {
	Rate   crm.Value // percent
	Amount crm.Value
}

// Totals returns the document's amounts. The error is a *crm.Error of code
// invalid: an amount does not fit, or they are in several currencies.
func (d *Document) Totals() (t Totals, err error) {
	prices := []crm.Value{d.Freight}
	for _, l := range d.Lines {
		prices = append(prices, l.Price)
	}
	currency, err := common(d.Currency, prices...)
	if err != nil {
		return t, err
	}
	s := summing{currency: currency, digits: int(MinorDigits(currency)), taxed: map[rate]*taxed{}}
	t.Amounts = make([]crm.Value, len(d.Lines))
	var subtotal big.Int
	for i, l := range d.Lines {
		amount := s.round(product(exact(l.Price), quantity(l.Quantity), complement(l.Discount)))
		t.Amounts[i] = s.value(amount)
		subtotal.Add(&subtotal, amount)
		if !l.TaxRate.IsNull() {
			on := &s.at(l.TaxRate).lines
			on.Add(on, amount)
		}
	}
	freight := s.round(exact(d.Freight))
	if !d.FreightTaxRate.IsNull() {
		s.at(d.FreightTaxRate).freight = freight
	}

	discount := s.round(product(number{&subtotal, s.digits}, exact(d.Discount)))
	total := new(big.Int).Sub(&subtotal, discount)
	total.Add(total, freight)
	tax := s.taxes(&t, complement(d.Discount), d.TaxIncluded)
	if !d.TaxIncluded {
		total.Add(total, tax)
	}
	t.Subtotal, t.Discount, t.Freight = s.value(&subtotal), s.value(discount), s.value(freight)
	t.Tax, t.Total = s.value(tax), s.value(total)
	return t, s.err
}

// checkDiscounts refuses one of more than everything: somebody has entered percent.
func (d *Document) checkDiscounts() error {
	check := func(v crm.Value) error {
		if complement(v).n.Sign() >= 0 {
			return nil
		}
		return &crm.Error{Code: crm.CodeInvalid, Item: "discount", Message: fmt.Sprintf("%v is more than the whole price; a discount is a fraction, 0.1 is 10 %%", v)}
	}
	for _, l := range d.Lines {
		if err := check(l.Discount); err != nil {
			return err
		}
	}
	return check(d.Discount)
}

// A number is n × 10^-scale.
type number struct {
	n     *big.Int
	scale int
}

var one = number{big.NewInt(1), 0}

// exact returns the number of a Decimal; a Null is 0.
func exact(v crm.Value) number { return number{big.NewInt(v.Int()), int(v.Scale())} }

func quantity(v crm.Value) number {
	if v.IsNull() {
		return one
	}
	return exact(v)
}

// complement returns 1 − v, what a discount leaves.
func complement(v crm.Value) number {
	if v.IsNull() {
		return one
	}
	x := exact(v)
	return number{x.n.Sub(decimal.Pow10(x.scale), x.n), x.scale}
}

func product(a number, more ...number) number {
	p := number{new(big.Int).Set(a.n), a.scale}
	for _, b := range more {
		p.n.Mul(p.n, b.n)
		p.scale += b.scale
	}
	return p
}

// A rate is a percentage without trailing zeros, so that 20 and 20.00 are one.
type rate struct {
	n     int64
	scale uint8
}

func rateOf(v crm.Value) rate {
	r := rate{v.Int(), v.Scale()}
	for r.scale > 0 && r.n%10 == 0 {
		r.n, r.scale = r.n/10, r.scale-1
	}
	return r
}

func (r rate) value() crm.Value { return crm.DecimalValue(r.n, r.scale, "") }

// A taxed is what one rate is on, in minor units.
type taxed struct {
	lines   big.Int  // before the document's discount
	freight *big.Int // nil: none
}

// A summing adds up a document. Its first error sticks.
type summing struct {
	currency string
	digits   int // of the minor unit
	taxed    map[rate]*taxed
	err      error
}

func (s *summing) at(v crm.Value) *taxed {
	r := rateOf(v)
	if s.taxed[r] == nil {
		s.taxed[r] = &taxed{}
	}
	return s.taxed[r]
}

// round returns x in minor units.
func (s *summing) round(x number) *big.Int {
	if x.scale <= s.digits {
		return new(big.Int).Mul(x.n, decimal.Pow10(s.digits-x.scale))
	}
	return decimal.HalfAway(x.n, decimal.Pow10(x.scale-s.digits))
}

// value returns an amount of minor units.
func (s *summing) value(n *big.Int) crm.Value {
	if !n.IsInt64() {
		s.err = cmp.Or(s.err, error(&crm.Error{Code: crm.CodeInvalid, Item: "total", Message: "an amount of the document has more digits than fit; check quantities and prices"}))
		return crm.Value{}
	}
	return crm.DecimalValue(n.Int64(), uint8(s.digits), s.currency)
}

// taxes rounds the tax of each rate, on the lines less the document's discount and on
// the freight, and returns the sum.
func (s *summing) taxes(t *Totals, left number, included bool) *big.Int {
	sum := new(big.Int)
	for _, r := range slices.SortedFunc(maps.Keys(s.taxed), func(a, b rate) int { return crm.Compare(a.value(), b.value()) }) {
		whole := new(big.Int).Mul(big.NewInt(100), decimal.Pow10(int(r.scale)))
		if included {
			whole.Add(whole, big.NewInt(r.n))
		}
		if whole.Sign() <= 0 {
			s.err = cmp.Or(s.err, error(&crm.Error{Code: crm.CodeInvalid, Item: "tax_rate", Message: fmt.Sprintf("a price cannot contain a tax of %v %%", r.value())}))
			continue
		}
		on := s.taxed[r]
		base := new(big.Int).Mul(&on.lines, left.n)
		if on.freight != nil {
			base.Add(base, new(big.Int).Mul(on.freight, decimal.Pow10(left.scale)))
		}
		part := decimal.HalfAway(base.Mul(base, big.NewInt(r.n)), whole.Mul(whole, decimal.Pow10(left.scale)))
		t.Taxes = append(t.Taxes, Tax{r.value(), s.value(part)})
		sum.Add(sum, part)
	}
	return sum
}
