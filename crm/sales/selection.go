package sales

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A selection is the quantity to convert from one source line.
type selection struct {
	line             *crm.Record
	converted        crm.Value // converted by earlier documents
	manuallyShipped  crm.Value // part of converted that was entered as shipped without a shipment
	quantity         crm.Value
	explicitQuantity bool // the request specifies the quantity
}

// selectLines determines the quantity to convert from each line.
func (c *converter) selectLines() error {
	var lines []*crm.Record
	for l, err := range c.view.Children(crm.Child{Entity: c.sourceLine, Field: c.sourceLine.Field(c.sourceLine.Parent)}, c.From.ID) {
		if err != nil {
			return err
		}
		lines = append(lines, l)
	}
	number := func(l *crm.Record) crm.Value { return c.sourceLine.Row(l).Value(field.LineNumber) }
	slices.SortFunc(lines, func(a, b *crm.Record) int {
		return cmp.Or(crm.Compare(number(a), number(b)), strings.Compare(string(a.ID[:]), string(b.ID[:])))
	})
	lines = c.numberLines(lines)
	c.lineCount, c.coversAll, c.isLast = len(lines), true, true
	unmatched := slices.Clone(c.Portions)
	for _, l := range lines {
		sel, err := c.newSelection(l)
		if err != nil {
			return err
		}
		remaining := c.remaining(sel)
		i := slices.IndexFunc(unmatched, func(a Portion) bool { return a.Line == l.ID.String() || a.Line == number(l).String() })
		switch {
		case c.Portions == nil:
			sel.quantity = remaining
		case i >= 0:
			if sel.quantity, sel.explicitQuantity = unmatched[i].Quantity, true; sel.quantity.IsNull() {
				sel.quantity, sel.explicitQuantity = remaining, false
			}
			c.quantityErr = cmp.Or(c.quantityErr, c.checkQuantity(unmatched[i].Line, sel.quantity, remaining))
			unmatched = slices.Delete(unmatched, i, i+1)
		}
		row := c.sourceLine.Row(l)
		all := crm.Compare(sel.quantity, row.Value(field.Quantity)) == 0
		partial := sel.quantity.Int() != 0 && !all
		if partial && c.Target != "shipment" && !row.Has(field.UnitPrice) && row.Has(field.Amount) {
			return c.reject(crm.CodeInvalid, "line %v has an amount but no unit price: select its full quantity", number(l))
		}
		rest := minus(row.Value(field.Quantity), plus(sel.converted, sel.quantity))
		c.coversAll, c.isLast = c.coversAll && all, c.isLast && (rest.Int() == 0 || sign(rest) != sign(row.Value(field.Quantity)))
		if sel.quantity.Int() != 0 || c.sourceLineField == "" && c.Portions == nil {
			c.selections = append(c.selections, sel)
		}
	}
	if len(unmatched) > 0 {
		return c.reject(crm.CodeNotFound, "there is no line %q, or the number is ambiguous; specify the line ID", unmatched[0].Line)
	}
	return nil
}

// numberLines puts the lines without a number last, as documents show them, and returns copies of them with the next
// numbers. The new lines have derived IDs, so only a number keeps their order. lines must be sorted by number.
func (c *converter) numberLines(lines []*crm.Record) []*crm.Record {
	f := c.sourceLine.Field(field.LineNumber)
	if f == nil {
		return lines
	}
	out, last := slices.DeleteFunc(slices.Clone(lines), func(l *crm.Record) bool { return l.Value(f.ID).IsNull() }), int64(0)
	if len(out) > 0 {
		last = out[len(out)-1].Value(f.ID).Int()
	}
	for _, l := range lines {
		if l.Value(f.ID).IsNull() {
			l, last = l.Clone(), last+1
			l.SetCell(crm.Cell{Field: f.ID, Value: crm.IntegerValue(last), Stamp: l.Stamp})
			out = append(out, l)
		}
	}
	return out
}

// checkQuantity returns an error if the requested quantity of a line is not available.
func (c *converter) checkQuantity(line string, requested, remaining crm.Value) error {
	switch {
	case remaining.Int() == 0:
		return c.reject(crm.CodeInvalid, "nothing is left of line %s%s", line, c.earlierDocsHint())
	case sign(requested) != sign(remaining) || sign(minus(remaining, requested)) == -sign(remaining):
		return c.reject(crm.CodeInvalid, "line %s: %v requested, %v remaining", line, requested, remaining)
	}
	return nil
}

// newSelection returns a selection for the line l with the quantity that earlier documents have already
// converted. The caller sets the quantity to convert now.
func (c *converter) newSelection(l *crm.Record) (selection, error) {
	sel := selection{line: l, converted: crm.DecimalValue(0, 0, "")}
	if c.sourceLineField == "" {
		return sel, nil
	}
	linked := false
	for docLine, err := range c.view.Children(crm.Child{Entity: c.targetLine, Field: c.targetLine.Field(c.sourceLineField)}, l.ID) {
		if err != nil {
			return sel, err
		}
		linked = true
		doc, err := c.view.Record(c.target.ID, c.targetLine.Row(docLine).Link(c.targetLine.Parent))
		if err != nil {
			return sel, err
		}
		if doc != nil && c.isActive(doc) {
			sel.converted = plus(sel.converted, c.targetLine.Row(docLine).Value(field.Quantity))
		}
	}
	if shipped := c.sourceLine.Row(l).Value(field.Shipped); c.Target == "shipment" && !linked && shipped.Int() > 0 {
		sel.converted, sel.manuallyShipped = shipped, shipped
	}
	return sel, nil
}

// remaining returns the quantity of the line that can still be converted. Returned goods have a negative
// quantity and appear on invoices but not on shipments.
func (c *converter) remaining(sel selection) crm.Value {
	all := c.sourceLine.Row(sel.line).Value(field.Quantity)
	shipped := c.sourceLine.Row(sel.line).Value(field.Shipped)
	if c.ShippedOnly && (!shipped.IsNull() || c.source.Row(c.From).Text(field.Status) == "confirmed") {
		all = shipped
	}
	remaining := minus(all, sel.converted)
	if sign(remaining) != sign(all) || c.Target == "shipment" && sign(remaining) < 0 {
		return crm.DecimalValue(0, 0, "")
	}
	return remaining
}

// manuallyShipped returns the manually entered shipped quantities of the lines that shipments will track
// from now on.
func (c *converter) manuallyShipped() []selection {
	var out []selection
	for _, sel := range c.selections {
		if !sel.manuallyShipped.IsNull() {
			out = append(out, selection{line: sel.line, quantity: sel.manuallyShipped})
		}
	}
	return out
}

func plus(a, b crm.Value) crm.Value {
	if sum, ok := crm.Add(a, b); ok {
		return sum
	}
	return a
}

func minus(a, b crm.Value) crm.Value { return plus(a, negative(b)) }

func negative(v crm.Value) crm.Value { return crm.DecimalValue(-v.Int(), v.Scale(), v.Currency()) }

func sign(v crm.Value) int { return cmp.Compare(v.Int(), 0) }
