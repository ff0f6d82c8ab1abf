package derive

import (
	"bytes"
	"math/big"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/decimal"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A RateTotal is the part of a document that has one tax rate.
type RateTotal struct {
	Rate     crm.Value // percent; Null for the lines and the freight that have no rate
	Net, Tax crm.Value // Net is after the discount, and includes the freight at this rate
	lines    []int     // indexes in Document.Lines
}

// ByRate divides a document among the rates of its lines and its freight, in ascending order with Null first. t is the
// result of d.Totals. The net amounts add up to the total less the tax, because the discount is rounded as a running sum.
func (d *Document) ByRate(t Totals) []RateTotal {
	var parts []RateTotal
	partFor := func(rate crm.Value) *RateTotal {
		i, found := slices.BinarySearchFunc(parts, rate, func(p RateTotal, v crm.Value) int { return crm.Compare(p.Rate, v) })
		if !found {
			parts = slices.Insert(parts, i, RateTotal{Rate: rate})
		}
		return &parts[i]
	}
	for i, l := range d.Lines {
		part := partFor(plainRate(l.TaxRate))
		part.lines = append(part.lines, i)
	}
	freightRate := plainRate(d.FreightTaxRate)
	if t.Freight.Int() != 0 {
		partFor(freightRate)
	}
	calc := calculator{currency: t.Total.Currency(), digits: int(t.Total.Scale())}
	subtotal, discounted := new(big.Int), new(big.Int)
	for i := range parts {
		part, tax := &parts[i], new(big.Int)
		net := calc.sum(part.amounts(t))
		subtotal.Add(subtotal, net)
		discount := calc.round(product(number{subtotal, calc.digits}, fraction(d.Discount)))
		net.Sub(net, new(big.Int).Sub(discount, discounted))
		discounted = discount
		if crm.Compare(freightRate, part.Rate) == 0 {
			net.Add(net, big.NewInt(t.Freight.Int()))
		}
		if i := slices.IndexFunc(t.Taxes, func(x Tax) bool { return crm.Compare(x.Rate, part.Rate) == 0 }); i >= 0 {
			tax.SetInt64(t.Taxes[i].Amount.Int())
		}
		if d.TaxIncluded {
			net.Sub(net, tax)
		}
		part.Net, part.Tax = calc.toAmount(net), calc.toAmount(tax)
	}
	return parts
}

// plainRate returns a percentage without trailing zeros. Null stays Null, because it differs from 0%.
func plainRate(v crm.Value) crm.Value {
	if v.IsNull() {
		return v
	}
	return rateOf(v).value()
}

func (part RateTotal) amounts(t Totals) []crm.Value {
	amounts := make([]crm.Value, len(part.lines))
	for i, line := range part.lines {
		amounts[i] = t.Amounts[line]
	}
	return amounts
}

// A taxShare is a line's part of the taxable amount and of the tax that its document has at the line's rate.
type taxShare struct{ taxable, tax crm.Value }

// taxShares divides the amounts of each rate among its lines. t is the result of d.Totals. The shares of a rate add up
// exactly, although the document rounds only once per rate.
func (d *Document) taxShares(t Totals) []taxShare {
	calc := calculator{currency: t.Total.Currency(), digits: int(t.Total.Scale())}
	shares := make([]taxShare, len(d.Lines))
	for _, part := range d.ByRate(t) {
		amounts := part.amounts(t)
		taxables, taxes := calc.divide(big.NewInt(part.Net.Int()), amounts), calc.divide(big.NewInt(part.Tax.Int()), amounts)
		for i, line := range part.lines {
			shares[line] = taxShare{taxables[i], taxes[i]}
		}
	}
	return shares
}

// divide splits total, in minor units, in proportion to weights. It rounds the running sum, so the parts add up to total.
// If the weights add up to zero, the last part is all of it.
func (calc *calculator) divide(total *big.Int, weights []crm.Value) []crm.Value {
	parts, whole := make([]crm.Value, len(weights)), calc.sum(weights)
	weight, given := new(big.Int), new(big.Int)
	for i, w := range weights {
		weight.Add(weight, big.NewInt(w.Int()))
		due := given
		if i == len(weights)-1 {
			due = total
		} else if whole.Sign() != 0 {
			exact := new(big.Rat).SetFrac(new(big.Int).Mul(total, weight), whole)
			due = decimal.HalfAway(new(big.Int).Set(exact.Num()), exact.Denom())
		}
		parts[i], given = calc.toAmount(new(big.Int).Sub(due, given)), due
	}
	return parts
}

// shareTaxes gives the lines of issued invoices and credit notes their tax shares, so that a report can total the tax by
// rate. Drafts have none, because an edit of one line would rewrite the others.
func shareTaxes(d *decide.Draft) error {
	var changed recomputeSet
	for was, now := range d.Changes() {
		switch e := entityOf(d, now); {
		case e.takesSnapshot() && e.fieldsChanged(was, now, []string{field.Status, field.TaxAmount, field.Total}):
			changed.add(now.ID, e, 0)
		case e.isLine() && e.Field(field.TaxShare) != nil:
			changed.addParent(d, e, was, now, lineInputs)
		}
	}
	for _, item := range changed.list {
		if err := shareTax(d, item); err != nil {
			return err
		}
	}
	return nil
}

// shareTax sets the tax shares of a document's lines. The rest of its net amount and of its tax become other_taxable
// and other_tax.
func shareTax(d *decide.Draft, item *recomputeItem) error {
	r, err := item.loadLive(d)
	if r == nil || err != nil || !item.e.takesSnapshot() || item.e.value(r, field.Status).Str() != "issued" {
		return err
	}
	line := item.e.entityNamed(d, item.e.name()+lineSuffix)
	var lines []*crm.Record
	for l, err := range item.e.children(d, r.ID, line.name()) {
		if err != nil {
			return err
		}
		lines = append(lines, l)
	}
	// The order decides which line gets a rounded cent. Unlike the order of creation, IDs survive a recovery.
	slices.SortFunc(lines, func(a, b *crm.Record) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	doc, tax := item.e.readDocument(r, line, lines), item.e.value(r, field.TaxAmount)
	net := item.e.value(r, field.Total)
	deduct := func(from *crm.Value, part crm.Value) {
		if rest, ok := crm.Add(*from, part.Negate()); ok {
			*from = rest
		}
	}
	if !net.IsNull() {
		deduct(&net, tax)
	}
	if t, err := doc.Totals(); err == nil && slices.ContainsFunc(lines, line.hasAmount) { // updateTotals reports the error
		for i, share := range doc.taxShares(t) {
			line.setDerived(d, lines[i], field.TaxableAmount, share.taxable)
			line.setDerived(d, lines[i], field.TaxShare, share.tax)
			deduct(&net, share.taxable)
			deduct(&tax, share.tax)
		}
	}
	item.e.setDerived(d, r, field.OtherTaxable, nullIfZero(net))
	item.e.setDerived(d, r, field.OtherTax, nullIfZero(tax))
	return nil
}

func nullIfZero(v crm.Value) crm.Value {
	if v.Int() == 0 {
		return crm.Value{}
	}
	return v
}
