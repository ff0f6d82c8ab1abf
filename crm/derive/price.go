package derive

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// FillPrices returns ops with unit prices added to new lines that have none. It uses the product's price
// for the document's price book, currency and date. The node that accepts the edit calls it, so the price
// quoted to the customer holds even if head office has changed it in the meantime. If there is nothing to
// add, it returns ops itself. today is the author's date, which applies to a document that has none.
func FillPrices(v crm.View, ops []crm.Op, today crm.Value) ([]crm.Op, error) {
	out, p := ops, pricing{view: v, ops: ops, today: today.Int()}
	for i := range ops {
		line := entity{v.Schema().EntityByID(ops[i].Entity)}
		if ops[i].Kind != crm.OpCreate || !line.isLine() {
			continue
		}
		price, err := p.priceOf(line, &ops[i])
		if err != nil {
			return nil, err
		}
		f := line.compatibleField("unit_price")
		if price.IsNull() || f == nil || f.Check(price) != nil {
			continue
		}
		if &out[0] == &ops[0] {
			out = slices.Clone(ops)
		}
		cells := slices.DeleteFunc(slices.Clone(ops[i].Cells), func(c crm.Input) bool { return c.Field == f.ID })
		out[i].Cells = append(cells, crm.Input{Field: f.ID, Value: price})
	}
	return out, nil
}

type pricing struct {
	view  crm.View
	ops   []crm.Op
	today int64 // days since 1970
}

// priceOf returns the price of the line's product, or Null if the line is already priced or no price
// applies.
func (p pricing) priceOf(line entity, op *crm.Op) (crm.Value, error) {
	get := func(name string) crm.Value { return inputOf(line, op, name) }
	price := entity{p.view.Schema().Entity("price")}
	if get("product").IsNull() || !get("unit_price").IsNull() || !get("amount").IsNull() || !price.isChildOf("product") {
		return crm.Value{}, nil
	}
	doc := entity{p.view.Schema().Entity(strings.TrimSuffix(line.Name, lineSuffix))}
	terms, err := p.termsFor(doc, get(line.Parent).Link())
	if err != nil {
		return crm.Value{}, err
	}
	terms.quantity = get("quantity")
	var best *crm.Record
	for r, err := range p.view.Children(crm.Child{Entity: price.Entity, Field: price.Field(price.Parent)}, get("product").Link()) {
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
	return price.value(best, "price"), nil
}

// priceTerms holds the values that determine which price applies to a line.
type priceTerms struct {
	book, currency string
	date           int64
	quantity       crm.Value
}

// termsFor reads the pricing terms from the document, which the same mutation may create. If the document
// has no price book or currency, it uses its account's.
func (p pricing) termsFor(doc entity, id crm.RecordID) (priceTerms, error) {
	t := priceTerms{date: p.today}
	get, err := p.fieldGetter(doc, id)
	if err != nil {
		return t, err
	}
	if d := get(strings.TrimSuffix(doc.Name, "_note") + "_date"); d.Kind() == crm.Date {
		t.date = d.Int()
	}
	t.book, t.currency = get("price_book").Str(), currencyCode(get("currency").Str())
	account := entity{p.view.Schema().Entity("account")}
	if accountLink := get("account"); account.Entity != nil && accountLink.Kind() == crm.Link && (t.book == "" || t.currency == "") {
		if get, err = p.fieldGetter(account, accountLink.Link()); err != nil {
			return t, err
		}
		if t.book == "" {
			t.book = get("price_book").Str()
		}
		if t.currency == "" {
			t.currency = currencyCode(get("currency").Str())
		}
	}
	return t, nil
}

// fieldGetter returns a function that reads the fields of a record that the ops create or that already
// exists.
func (p pricing) fieldGetter(e entity, id crm.RecordID) (func(name string) crm.Value, error) {
	i := slices.IndexFunc(p.ops, func(op crm.Op) bool { return op.Kind == crm.OpCreate && op.Ref() == e.Ref(id) })
	if i >= 0 {
		return func(name string) crm.Value { return inputOf(e, &p.ops[i], name) }, nil
	}
	r, err := p.view.Record(e.ID, id)
	return func(name string) crm.Value {
		if f := e.Field(name); f != nil && r != nil {
			return r.Value(f.ID)
		}
		return crm.Value{}
	}, err
}

func inputOf(e entity, op *crm.Op, name string) crm.Value {
	f := e.Field(name)
	for _, c := range op.Cells {
		if f != nil && c.Field == f.ID {
			return c.Value
		}
	}
	return crm.Value{}
}

// matches reports whether the price record r applies under the terms. Its price book must be t.book or
// empty.
func (t priceTerms) matches(price entity, r *crm.Record) bool {
	book, from, until, minQuantity := t.bookOf(price, r), price.value(r, "valid_from"), price.value(r, "valid_until"), price.value(r, "min_quantity")
	quantity := t.quantity
	if quantity.IsNull() {
		quantity = crm.DecimalValue(1, 0, "")
	}
	return (book == "" || book == crm.FoldCase(t.book)) && (t.currency == "" || price.value(r, "price").Currency() == t.currency) &&
		(from.IsNull() || from.Int() <= t.date) && (until.IsNull() || until.Int() >= t.date) && crm.Compare(minQuantity, quantity) <= 0
}

func (t priceTerms) bookOf(price entity, r *crm.Record) string {
	return crm.FoldCase(price.value(r, "book").Str())
}

// takesPrecedence reports whether price a takes precedence over b. It prefers the customer's price book,
// then the latest start date, then the highest minimum quantity.
func (t priceTerms) takesPrecedence(price entity, a, b *crm.Record) bool {
	if aInBook, bInBook := t.bookOf(price, a) != "", t.bookOf(price, b) != ""; aInBook != bInBook {
		return aInBook
	}
	if x, y := price.value(a, "valid_from"), price.value(b, "valid_from"); !x.Equal(y) {
		return y.IsNull() || !x.IsNull() && x.Int() > y.Int()
	}
	return crm.Compare(price.value(a, "min_quantity"), price.value(b, "min_quantity")) > 0
}
