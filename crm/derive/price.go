package derive

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/money"
)

// Prepare returns ops with the default currency added to amounts that have none. It also adds the unit price to a new
// line that has none, and to a patch that sets a line's product and clears its price. It uses the product's price for
// the line's quantity and the document's price book, currency and date. The node that accepts the edit calls it, so the
// price quoted to the customer holds even if head office has changed it in the meantime. If there is nothing to add, it
// returns ops itself. today is the author's date, which applies to a document that has none.
// An op that closes an opportunity also gets its owner; see closingOwner.
func (Business) Prepare(v crm.View, intent string, ops []crm.Op, today crm.Value) ([]crm.Op, error) {
	out, p := ops, pricing{view: v, ops: ops, today: today, isImport: crm.IsImportIntent(intent)}
	for i := range ops {
		inputs, err := p.amountsFor(&ops[i])
		if err != nil {
			return nil, err
		}
		if !p.isImport {
			owner, err := closingOwner(v, &ops[i], ops)
			if err != nil {
				return nil, err
			}
			inputs = append(inputs, owner...)
		}
		if len(inputs) == 0 {
			continue
		}
		if &out[0] == &ops[0] {
			out = slices.Clone(ops)
		}
		cells := slices.Clone(ops[i].Cells)
		for _, in := range inputs {
			if at := slices.IndexFunc(cells, func(c crm.Input) bool { return c.Field == in.Field }); at >= 0 {
				cells[at] = in
			} else {
				cells = append(cells, in)
			}
		}
		out[i].Cells = cells
	}
	return out, nil
}

type pricing struct {
	view     crm.View
	ops      []crm.Op
	today    crm.Value
	isImport bool
}

// amountsFor returns the values that Prepare sets in op.
func (p pricing) amountsFor(op *crm.Op) (out []crm.Input, err error) {
	e := entity{p.view.Schema().EntityByID(op.Entity)}
	for _, in := range op.Cells {
		if !lacksCurrency(e.Entity, in.Field, in.Value) {
			continue
		}
		was, err := p.view.Record(op.Entity, op.Record)
		if err != nil {
			return nil, err
		}
		currency, err := currencyDefaults{p.view.Schema(), p.load}.ofField(was, p.edited(op.Ref(), was), e.FieldByID(in.Field))
		if err != nil {
			return nil, err
		}
		out = append(out, crm.Input{Field: in.Field, Value: money.OrIn(in.Value, currency)})
	}
	if !e.isLine() || !p.mayPrice(e, op) {
		return out, nil
	}
	price, err := p.priceOf(e, op)
	if f := e.compatibleField(field.UnitPrice); !price.IsNull() && f != nil && f.Check(price) == nil {
		out = append(out, crm.Input{Field: f.ID, Value: price})
	}
	return out, err
}

// mayPrice reports whether op creates a line, or is a user's patch that lists the line's price, which may be Null.
func (p pricing) mayPrice(line entity, op *crm.Op) bool {
	isPrice := func(in crm.Input) bool { return line.FieldByID(in.Field) == line.Field(field.UnitPrice) }
	return op.Kind == crm.OpCreate || op.Kind == crm.OpPatch && !p.isImport && slices.ContainsFunc(op.Cells, isPrice)
}

// priceOf returns the price of the line's product, or Null if the line is already priced or no price
// applies.
func (p pricing) priceOf(line entity, op *crm.Op) (crm.Value, error) {
	price := entity{p.view.Schema().Entity("price")}
	if line.InputValue(op.Cells, field.Product).IsNull() || !line.InputValue(op.Cells, field.UnitPrice).IsNull() ||
		!line.InputValue(op.Cells, field.Amount).IsNull() || !price.isChildOf("product") {
		return crm.Value{}, nil
	}
	doc := entity{p.view.Schema().Entity(strings.TrimSuffix(line.Name, lineSuffix))}
	edited, err := p.load(line.ID, op.Record)
	if err != nil {
		return crm.Value{}, err
	}
	terms, err := p.termsFor(doc, line.parent(edited))
	if err != nil {
		return crm.Value{}, err
	}
	terms.quantity = line.value(edited, field.Quantity)
	best, err := p.bookPrice(price, line.InputValue(op.Cells, field.Product).Link(), terms)
	if !best.IsNull() || err != nil {
		return best, err
	}
	isCopied := !line.InputValue(op.Cells, field.OrderLine).IsNull() || !line.InputValue(op.Cells, field.InvoiceLine).IsNull()
	if p.isImport || isCopied { // the line records an earlier sale
		return crm.Value{}, nil
	}
	return p.fallbackPrice(price, line.InputValue(op.Cells, field.Product).Link(), terms)
}

// bookPrice returns the product's price record that fits the terms best, or Null.
func (p pricing) bookPrice(price entity, product crm.RecordID, terms priceTerms) (crm.Value, error) {
	var best *crm.Record
	for r, err := range p.view.Children(crm.Child{Entity: price.Entity, Field: price.Field(price.Parent)}, product) {
		if err != nil {
			return crm.Value{}, err
		}
		if terms.matches(price, r) && (best == nil || terms.takesPrecedence(price, r, best)) {
			best = r
		}
	}
	if best == nil {
		return crm.Value{}, nil
	}
	return price.value(best, field.Price), nil
}

// fallbackPrice returns the product's list price if it is in the currency of the terms. Otherwise it converts the price
// that would apply in the currency of the list price, or else the company's. It returns Null without a price or a rate.
func (p pricing) fallbackPrice(price entity, id crm.RecordID, terms priceTerms) (crm.Value, error) {
	products := entity{p.view.Schema().Entity("product")}
	product, err := p.load(products.ID, id)
	list, to := products.value(product, field.UnitPrice), terms.currency
	if to == "" || list.Currency() == to || err != nil {
		return list, err
	}
	terms.currency = cmp.Or(list.Currency(), money.CompanyCurrency(p.view.Schema()))
	v, err := p.bookPrice(price, id, terms)
	if v.IsNull() {
		v = money.OrIn(list, terms.currency)
	}
	if v.IsNull() || err != nil {
		return crm.Value{}, err
	}
	rates, err := money.Load(p.view, crm.DateDays(terms.date))
	if err != nil {
		return crm.Value{}, err
	}
	if converted, ok := rates.Price(v, to); ok {
		return converted, nil
	}
	return crm.Value{}, nil
}

// priceTerms holds the values that determine which price applies to a line.
type priceTerms struct {
	book, currency string
	date           int64
	quantity       crm.Value
}

// termsFor reads the pricing terms from the document, which the same mutation may create. If the document
// has no price book, it uses its account's.
func (p pricing) termsFor(doc entity, id crm.RecordID) (t priceTerms, err error) {
	r, err := p.load(doc.ID, id)
	if err != nil {
		return t, err
	}
	t.book, t.date = doc.Row(r).Text(field.PriceBook), doc.documentDate(r, p.today).Int()
	if accounts := (entity{p.view.Schema().Entity("account")}); accounts.Entity != nil && t.book == "" {
		account, err := p.load(accounts.ID, doc.Row(r).Link(field.Account))
		if err != nil {
			return t, err
		}
		t.book = accounts.Row(account).Text(field.PriceBook)
	}
	t.currency, err = currencyDefaults{p.view.Schema(), p.load}.ofRecord(r)
	return t, err
}

// load returns a record with the values that the ops give it. An unknown record is empty.
func (p pricing) load(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	stored, err := p.view.Record(e, id)
	return p.edited(crm.RecordRef{Entity: e, ID: id}, stored), err
}

func (p pricing) edited(ref crm.RecordRef, stored *crm.Record) *crm.Record {
	r := &crm.Record{Entity: ref.Entity, ID: ref.ID}
	if stored != nil {
		r = stored.Clone()
	}
	for i := range p.ops {
		if op := &p.ops[i]; op.Ref() == ref {
			for _, in := range op.Cells {
				if op.Kind != crm.OpFill || r.Value(in.Field).IsNull() {
					r.SetCell(crm.Cell{Field: in.Field, Value: in.Value})
				}
			}
		}
	}
	if e := (entity{p.view.Schema().EntityByID(ref.Entity)}); stored == nil && e.isDocument() && e.amountCurrency(r) == "" {
		p.addLineCurrency(e, r)
	}
	return r
}

// addLineCurrency gives a new document a total of zero in the first currency that the ops name for its lines, so that
// its other amounts default to it.
func (p pricing) addLineCurrency(e entity, doc *crm.Record) {
	line, totals := entity{p.view.Schema().Entity(e.Name + lineSuffix)}, e.totalFields()
	total := e.Field(totals[len(totals)-1])
	if total == nil || !line.isLine() {
		return
	}
	for i := range p.ops {
		op := &p.ops[i]
		if op.Entity != line.ID || line.InputValue(op.Cells, line.Parent).Link() != doc.ID {
			continue
		}
		if currency := cmp.Or(line.InputValue(op.Cells, field.UnitPrice).Currency(), line.InputValue(op.Cells, field.Amount).Currency()); currency != "" {
			doc.SetCell(crm.Cell{Field: total.ID, Value: crm.DecimalValue(0, 0, currency)})
			return
		}
	}
}

// matches reports whether the price record r applies under the terms. Its price book must be t.book or
// empty.
func (t priceTerms) matches(price entity, r *crm.Record) bool {
	book, minQuantity := t.bookOf(price, r), price.value(r, field.MinQuantity)
	from, until := price.value(r, field.ValidFrom), price.value(r, field.ValidUntil)
	quantity := t.quantity
	if quantity.IsNull() {
		quantity = crm.DecimalValue(1, 0, "")
	}
	return (book == "" || book == crm.FoldCase(t.book)) && (t.currency == "" || price.value(r, field.Price).Currency() == t.currency) &&
		(from.IsNull() || from.Int() <= t.date) && (until.IsNull() || until.Int() >= t.date) && crm.Compare(minQuantity, quantity) <= 0
}

func (t priceTerms) bookOf(price entity, r *crm.Record) string {
	return crm.FoldCase(price.value(r, field.Book).Str())
}

// takesPrecedence reports whether price a takes precedence over b. It prefers the customer's price book,
// then the latest start date, then the highest minimum quantity, then the amount that was entered last.
func (t priceTerms) takesPrecedence(price entity, a, b *crm.Record) bool {
	if aInBook, bInBook := t.bookOf(price, a) != "", t.bookOf(price, b) != ""; aInBook != bInBook {
		return aInBook
	}
	if x, y := price.value(a, field.ValidFrom), price.value(b, field.ValidFrom); !x.Equal(y) {
		return y.IsNull() || !x.IsNull() && x.Int() > y.Int()
	}
	if order := crm.Compare(price.value(a, field.MinQuantity), price.value(b, field.MinQuantity)); order != 0 {
		return order > 0
	}
	x, y := price.Row(a).Cell(field.Price), price.Row(b).Cell(field.Price)
	return x != nil && y != nil && x.Stamp.HLC > y.Stamp.HLC
}
