package derive

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// Priced returns ops with the prices that new lines leave open: of their product, in the
// price book and currency of their document, on its date. The node that takes an edit asks
// for them, so that what its clerk has told the customer stands, whatever head office has
// changed meanwhile. It returns ops itself if there is nothing to add.
func Priced(v crm.View, ops []crm.Op, now crm.HLC) ([]crm.Op, error) {
	out, p := ops, pricing{v: v, ops: ops, today: now.Millis() / (24 * 3600 * 1000)}
	for i := range ops {
		line := entity{v.Schema().EntityByID(ops[i].Entity)}
		if ops[i].Kind != crm.OpCreate || !line.isLine() {
			continue
		}
		price, err := p.of(line, &ops[i])
		if err != nil {
			return nil, err
		}
		f := line.field("unit_price")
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
	v     crm.View
	ops   []crm.Op
	today int64 // days since 1970
}

// of returns the price of the line's product, Null if the line has one or none is known.
func (p pricing) of(line entity, op *crm.Op) (crm.Value, error) {
	get := func(name string) crm.Value { return inputOf(line, op, name) }
	price := entity{p.v.Schema().Entity("price")}
	if get("product").IsNull() || !get("unit_price").IsNull() || !get("amount").IsNull() || !price.isPartOf("product") {
		return crm.Value{}, nil
	}
	doc := entity{p.v.Schema().Entity(strings.TrimSuffix(line.Name, lineSuffix))}
	terms, err := p.terms(doc, get(line.Parent).Link())
	if err != nil {
		return crm.Value{}, err
	}
	terms.quantity = get("quantity")
	var best *crm.Record
	for r, err := range p.v.Children(crm.Child{Entity: price.Entity, Field: price.Field(price.Parent)}, get("product").Link()) {
		if err != nil {
			return crm.Value{}, err
		}
		if terms.allow(price, r) && (best == nil || terms.better(price, r, best)) {
			best = r
		}
	}
	if best == nil {
		return crm.Value{}, nil
	}
	return price.value(best, "price"), nil
}

// terms are what the price of a line depends on.
type terms struct {
	book, currency string
	date           int64
	quantity       crm.Value
}

// terms reads the document, which the same Mutation may make, and what its account says.
func (p pricing) terms(doc entity, id crm.RecordID) (terms, error) {
	t := terms{date: p.today}
	get, err := p.values(doc, id)
	if err != nil {
		return t, err
	}
	if d := get(strings.TrimSuffix(doc.Name, "_note") + "_date"); d.Kind() == crm.Date {
		t.date = d.Int()
	}
	t.book, t.currency = get("price_book").Str(), code(get("currency").Str())
	account := entity{p.v.Schema().Entity("account")}
	if at := get("account"); account.Entity != nil && at.Kind() == crm.Link && (t.book == "" || t.currency == "") {
		if get, err = p.values(account, at.Link()); err != nil {
			return t, err
		}
		if t.book == "" {
			t.book = get("price_book").Str()
		}
		if t.currency == "" {
			t.currency = code(get("currency").Str())
		}
	}
	return t, nil
}

// values reads a record as the ops will have made it, or as it is.
func (p pricing) values(e entity, id crm.RecordID) (func(name string) crm.Value, error) {
	i := slices.IndexFunc(p.ops, func(op crm.Op) bool { return op.Kind == crm.OpCreate && op.Record == id })
	if i >= 0 {
		return func(name string) crm.Value { return inputOf(e, &p.ops[i], name) }, nil
	}
	r, err := p.v.Record(e.ID, id)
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

// allow reports whether the price is one for the terms: of their book or of none.
func (t terms) allow(price entity, r *crm.Record) bool {
	book, from, until, least := t.bookOf(price, r), price.value(r, "valid_from"), price.value(r, "valid_until"), price.value(r, "min_quantity")
	quantity := t.quantity
	if quantity.IsNull() {
		quantity = crm.DecimalValue(1, 0, "")
	}
	return (book == "" || book == crm.FoldText(t.book)) && (t.currency == "" || price.value(r, "price").Currency() == t.currency) &&
		(from.IsNull() || from.Int() <= t.date) && (until.IsNull() || until.Int() >= t.date) && crm.Compare(least, quantity) <= 0
}

func (t terms) bookOf(price entity, r *crm.Record) string {
	return crm.FoldText(price.value(r, "book").Str())
}

// better reports whether price a goes before b: one of the customer's own book, then the
// latest, then that of the greatest quantity.
func (t terms) better(price entity, a, b *crm.Record) bool {
	if own, other := t.bookOf(price, a) != "", t.bookOf(price, b) != ""; own != other {
		return own
	}
	if x, y := price.value(a, "valid_from"), price.value(b, "valid_from"); !x.Equal(y) {
		return y.IsNull() || !x.IsNull() && x.Int() > y.Int()
	}
	return crm.Compare(price.value(a, "min_quantity"), price.value(b, "min_quantity")) > 0
}
