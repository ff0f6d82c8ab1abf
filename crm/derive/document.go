package derive

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decimal"
	"github.com/tradepost-crm/tradepost/crm/money"
)

// A Document holds the inputs for computing totals. A Null value means not specified.
type Document struct {
	Currency       string // ISO 4217; if empty, taken from the amounts
	Lines          []Line
	Discount       crm.Value // percent of the subtotal
	TaxIncluded    bool      // prices and freight include tax
	Freight        crm.Value
	FreightTaxRate crm.Value // percent
}

// A Line is a line item of a Document.
type Line struct {
	Quantity crm.Value // defaults to 1
	Price    crm.Value // per unit
	Discount crm.Value // percent
	TaxRate  crm.Value // percent
}

// Totals are the amounts of a Document, in its currency.
type Totals struct {
	Amounts  []crm.Value // per line, after the line discount
	Subtotal crm.Value   // sum of the lines
	Discount crm.Value
	Freight  crm.Value
	Tax      crm.Value // sum over all rates
	Taxes    []Tax     // in ascending order of rate
	Total    crm.Value
}

// A Tax is the tax amount for one rate.
type Tax struct {
	Rate   crm.Value // percent
	Amount crm.Value
}

// Totals computes the document's amounts. It returns a *crm.Error with code invalid if an amount overflows
// or the currencies are mixed.
func (d *Document) Totals() (t Totals, err error) {
	prices := []crm.Value{d.Freight}
	for _, l := range d.Lines {
		prices = append(prices, l.Price)
	}
	currency, err := commonCurrency(d.Currency, prices...)
	if err != nil {
		return t, err
	}
	calc := calculator{currency: currency, digits: int(money.MinorDigits(currency)), taxBases: map[taxRate]*taxBase{}}
	t.Amounts = make([]crm.Value, len(d.Lines))
	var subtotal big.Int
	for i, l := range d.Lines {
		amount := calc.round(product(toNumber(l.Price), quantityOrOne(l.Quantity), complement(l.Discount)))
		t.Amounts[i] = calc.toAmount(amount)
		subtotal.Add(&subtotal, amount)
		if !l.TaxRate.IsNull() {
			taxable := &calc.taxBaseFor(l.TaxRate).lines
			taxable.Add(taxable, amount)
		}
	}
	freight := calc.round(toNumber(d.Freight))
	if !d.FreightTaxRate.IsNull() {
		calc.taxBaseFor(d.FreightTaxRate).freight = freight
	}

	discount := calc.round(product(number{&subtotal, calc.digits}, fraction(d.Discount)))
	total := new(big.Int).Sub(&subtotal, discount)
	total.Add(total, freight)
	tax := calc.taxes(&t, complement(d.Discount), d.TaxIncluded)
	if !d.TaxIncluded {
		total.Add(total, tax)
	}
	t.Subtotal, t.Discount, t.Freight = calc.toAmount(&subtotal), calc.toAmount(discount), calc.toAmount(freight)
	t.Tax, t.Total = calc.toAmount(tax), calc.toAmount(total)
	return t, calc.err
}

// A number is n × 10^-scale.
type number struct {
	n     *big.Int
	scale int
}

var one = number{big.NewInt(1), 0}

// toNumber converts a Decimal to a number. Null becomes 0.
func toNumber(v crm.Value) number { return number{big.NewInt(v.Int()), int(v.Scale())} }

func quantityOrOne(v crm.Value) number {
	if v.IsNull() {
		return one
	}
	return toNumber(v)
}

// fraction converts a percentage to a fraction. Null becomes 0.
func fraction(percent crm.Value) number {
	return number{big.NewInt(percent.Int()), int(percent.Scale()) + 2}
}

// complement returns the fraction that remains after a discount of v percent.
func complement(v crm.Value) number {
	if v.IsNull() {
		return one
	}
	x := fraction(v)
	return number{x.n.Sub(decimal.Pow10(x.scale), x.n), x.scale}
}

func product(a number, factors ...number) number {
	p := number{new(big.Int).Set(a.n), a.scale}
	for _, b := range factors {
		p.n.Mul(p.n, b.n)
		p.scale += b.scale
	}
	return p
}

// A taxRate is a percentage without trailing zeros, so that 20 and 20.00 are equal.
type taxRate struct {
	n     int64
	scale uint8
}

func rateOf(v crm.Value) taxRate {
	r := taxRate{v.Int(), v.Scale()}
	for r.scale > 0 && r.n%10 == 0 {
		r.n, r.scale = r.n/10, r.scale-1
	}
	return r
}

func (r taxRate) value() crm.Value { return crm.DecimalValue(r.n, r.scale, "") }

// A taxBase is the taxable amount for one rate, in minor units.
type taxBase struct {
	lines   big.Int  // before the document's discount
	freight *big.Int // nil if none
}

// A calculator sums a document's amounts and keeps the first error.
type calculator struct {
	currency string
	digits   int // decimal places of the currency
	taxBases map[taxRate]*taxBase
	err      error
}

func (calc *calculator) taxBaseFor(v crm.Value) *taxBase {
	r := rateOf(v)
	if calc.taxBases[r] == nil {
		calc.taxBases[r] = &taxBase{}
	}
	return calc.taxBases[r]
}

// round rounds x to the currency's minor unit and returns it as a count of those units, such as cents.
func (calc *calculator) round(x number) *big.Int {
	if x.scale <= calc.digits {
		return new(big.Int).Mul(x.n, decimal.Pow10(calc.digits-x.scale))
	}
	return decimal.HalfAway(x.n, decimal.Pow10(x.scale-calc.digits))
}

// toAmount converts minor units to an amount in the calculator's currency. On overflow, it records an
// error and returns Null.
func (calc *calculator) toAmount(n *big.Int) crm.Value {
	if !n.IsInt64() {
		calc.err = cmp.Or(calc.err, error(&crm.Error{Code: crm.CodeInvalid, Item: "total", Message: "an amount is too large; check the quantities and prices"}))
		return crm.Value{}
	}
	return crm.DecimalValue(n.Int64(), uint8(calc.digits), calc.currency)
}

// taxes computes and rounds the tax for each rate on the discounted lines plus freight, appends it to
// t.Taxes, and returns the sum.
func (calc *calculator) taxes(t *Totals, discountFactor number, included bool) *big.Int {
	sum := new(big.Int)
	for _, r := range slices.SortedFunc(maps.Keys(calc.taxBases), func(a, b taxRate) int { return crm.Compare(a.value(), b.value()) }) {
		divisor := new(big.Int).Mul(big.NewInt(100), decimal.Pow10(int(r.scale)))
		if included {
			divisor.Add(divisor, big.NewInt(r.n))
		}
		if divisor.Sign() <= 0 {
			message := fmt.Sprintf("a price cannot include a tax rate of %v%%", r.value())
			calc.err = cmp.Or(calc.err, error(&crm.Error{Code: crm.CodeInvalid, Item: "tax_rate", Message: message}))
			continue
		}
		taxable := calc.taxBases[r]
		base := new(big.Int).Mul(&taxable.lines, discountFactor.n)
		if taxable.freight != nil {
			base.Add(base, new(big.Int).Mul(taxable.freight, decimal.Pow10(discountFactor.scale)))
		}
		tax := decimal.HalfAway(base.Mul(base, big.NewInt(r.n)), divisor.Mul(divisor, decimal.Pow10(discountFactor.scale)))
		t.Taxes = append(t.Taxes, Tax{r.value(), calc.toAmount(tax)})
		sum.Add(sum, tax)
	}
	return sum
}
