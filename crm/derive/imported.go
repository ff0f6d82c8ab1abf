package derive

import (
	"math/big"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/decimal"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// keepImportedTotals is the last step of updateDocument for a document that was imported as issued and has an
// imported total. Imported amounts are kept, because they must match the customer's copy. A missing subtotal,
// discount or tax amount is derived only if the lines add up to the imported total. t holds the totals computed
// from the lines.
func (e entity) keepImportedTotals(d *decide.Draft, r *crm.Record, line entity, lines []*crm.Record, t Totals) error {
	order := e.compareWithImported(r, line, lines, t)
	if was, _, previous := e.previousState(d, r, line, lines); len(lines) > len(previous) {
		before, err := e.totals(was, line, previous)
		wasComplete := err == nil && slices.ContainsFunc(previous, line.hasAmount) && crm.Compare(before.Total, t.Total) != 0 &&
			before.Total.Rat().Cmp(e.value(r, field.ImportedTotal).Rat()) == 0
		if _, err := commonCurrency("", e.value(r, field.ImportedTotal), t.Total); err != nil {
			return reject(d, e, r, err)
		}
		if order > 0 || wasComplete {
			name := strings.TrimSpace(strings.ReplaceAll(e.Name, "_", " ") + " " + e.TitleOf(r))
			return d.Hold(r, name+" is issued, and this line does not fit in its imported total; "+
				"correct the line, or undo the import of the document and correct its total")
		}
	}
	for i, v := range []crm.Value{t.Subtotal, t.Discount, t.Tax} {
		if order != 0 {
			v = crm.Value{}
		}
		if !e.hasEnteredValue(r, documentTotals[i]) {
			e.setDerived(d, r, documentTotals[i], v)
		}
	}
	return nil
}

// compareWithImported returns -1, 0 or 1 if the lines' total is less than, equal to or greater than the imported
// total. The source system may have rounded the tax per line, so the comparison has a tolerance of one minor unit
// per taxed line.
func (e entity) compareWithImported(r *crm.Record, line entity, lines []*crm.Record, t Totals) int {
	imported := e.value(r, field.ImportedTotal).Rat()
	diff := new(big.Rat).Sub(t.Total.Rat(), imported)
	if e.value(r, field.Discount).IsNull() && e.hasEnteredValue(r, field.DiscountAmount) {
		diff.Sub(diff, e.value(r, field.DiscountAmount).Rat())
	}
	taxed := new(big.Int)
	for _, l := range lines {
		if line.value(l, field.TaxRate).Int() != 0 {
			taxed.Add(taxed, one.n)
		}
	}
	switch {
	case new(big.Rat).Abs(diff).Cmp(new(big.Rat).SetFrac(taxed, decimal.Pow10(int(t.Total.Scale())))) <= 0:
		return 0
	case imported.Sign() < 0:
		return -diff.Sign()
	}
	return diff.Sign()
}

// IsCalculatedTotal reports whether the field f of r holds a nonzero line amount or document total that was
// calculated from prices. Any value written to such a field is overwritten by the calculated one.
func IsCalculatedTotal(e *crm.Entity, r *crm.Record, f *crm.Field) bool {
	c := r.Cell(f.ID)
	return c != nil && c.Stamp.Derived() && c.Value.Int() != 0 &&
		(slices.Contains(entity{e}.totalFields(), f.Name) || f.Name == field.Amount && strings.HasSuffix(e.Name, lineSuffix))
}
