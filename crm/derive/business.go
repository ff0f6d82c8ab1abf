package derive

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// Business is what follows from sales documents, their lines, payments and credit
// notes. Entities and fields are known by their names in package catalog; one that the
// schema lacks, or that is of another kind there, is left alone.
type Business struct{}

var _ decide.Business = Business{}

// documents are the entities with lines, which are of the entity NAME_line.
var documents = []string{"opportunity", "quote", "order", "invoice", "credit_note"}

const (
	// MaxLines is how many lines a document may be given, and how many payments and
	// credit notes an invoice: each change of one adds up all of them.
	MaxLines = 10_000

	lineSuffix = "_line"
)

// What people enter, and what follows from it.
var (
	ofTerms  = []string{"currency", "discount", "freight", "freight_tax_rate", "tax_included"}
	ofLine   = []string{"quantity", "unit_price", "discount", "tax_rate", "amount"}
	totals   = []string{"subtotal", "discount_amount", "tax_amount", "total"}
	balances = []string{"paid", "credited", "balance", "payment_status"}
)

// comesTo are the fields that the document's totals go to, the last of them its total.
func (e entity) comesTo() []string {
	if e.name() == "opportunity" {
		return []string{"amount"}
	}
	return totals
}

// Derive has records belong to their customer, notes how opportunities move, and works
// out the totals of each document of which something has changed, then the balance of each
// invoice, and how much of each order has gone out and was invoiced.
func (Business) Derive(d *decide.Draft) error {
	for _, step := range []func(*decide.Draft) error{belong, correspond, promise, repeat, addUpAll, advance, judge, settleAll, fulfil, draw, judgeRates, agree} {
		if err := step(d); err != nil {
			return err
		}
	}
	return nil
}

// addUpAll works out the totals of the documents that what has changed belongs to.
func addUpAll(d *decide.Draft) error {
	var changed marked
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		switch {
		case e.isDocument():
			if e.differs(was, now, ofTerms, e.comesTo()) {
				changed.add(now.ID, e, 0)
			}
		case e.isLine():
			changed.whole(d, e, was, now, ofLine)
		}
	}
	for _, m := range changed.list {
		if err := addUp(d, m); err != nil {
			return err
		}
	}
	return nil
}

// Judge allows everything: what cannot be added up Derive has refused.
func (Business) Judge(*decide.Draft) error { return nil }

// Tells reports true: this package knows no rights.
func (Business) Tells(*decide.Draft, *crm.Record) (bool, error) { return true, nil }

// settleAll works out the balance of the invoices that what has changed belongs to.
func settleAll(d *decide.Draft) error {
	var changed marked
	for was, now := range d.Changes() {
		switch e := entityOf(d, now); {
		case e.name() == "invoice":
			if e.differs(was, now, []string{"status", "total"}, balances) {
				changed.add(now.ID, e, 0)
			}
		case e.name() == "credit_note" && e.isPartOf("invoice"):
			changed.whole(d, e, was, now, []string{"status", "total"})
		case e.name() == "payment" && e.isPartOf("invoice"):
			changed.whole(d, e, was, now, []string{"amount"})
		}
	}
	for _, m := range changed.list {
		if err := settle(d, m); err != nil {
			return err
		}
	}
	return nil
}

// noted are the fields beside amounts that Derive may set.
var noted = map[string][]string{
	"opportunity": {"probability", "forecast_category"},
	"lead":        {"converted_at"},
	"order":       {"approval", "approval_reason", "shipment_status", "invoice_status"},
	"order_line":  {"shipped", "invoiced"},
	"message":     {"from"},
	"case":        append([]string{"account", "contact", "queue", "closed_at", "responded_at", "status"}, deadlines...),
	"activity":    {"account", "contact"},
	"feedback":    {"account", "contact", "standing"},
	"file":        {"account"},
}

// Follows reports whether the field of e is one that Derive may set.
func Follows(e *crm.Entity, f *crm.Field) bool {
	of := entity{e}
	switch {
	case slices.Contains(noted[of.name()], f.Name), slices.Contains(kept[of.name()], f.Name):
		return true
	case of.derived(f.Name) == nil:
		return false
	case of.isLine():
		return f.Name == "amount"
	}
	return of.isDocument() && slices.Contains(of.comesTo(), f.Name) || of.name() == "invoice" && slices.Contains(balances, f.Name)
}

// Counts reports whether Derive works out amounts from the field of e, which people enter.
func Counts(e *crm.Entity, f *crm.Field) bool {
	of := entity{e}
	switch {
	case of.isLine():
		return slices.Contains(ofLine, f.Name)
	case of.isDocument():
		return slices.Contains(ofTerms, f.Name) || f.Name == "status"
	}
	return of.name() == "payment" && f.Name == "amount"
}

// Derives reports whether the field is one that Derive sets: a total of a document whose
// lines have amounts, the amount of a line with a price, or what is left of an invoice of which
// something was paid or credited.
func (Business) Derives(d *decide.Draft, r *crm.Record, f *crm.Field) (bool, error) {
	e := entityOf(d, r)
	switch {
	case slices.Contains(kept[e.name()], f.Name):
		return true, nil
	case e.name() == "order_line" && f.Name == "shipped":
		return flows[0].counts(d, e, r)
	case e.derived(f.Name) == nil:
		return false, nil
	case e.isLine():
		return f.Name == "amount" && !e.value(r, "unit_price").IsNull(), nil
	case e.isDocument() && slices.Contains(e.comesTo(), f.Name):
		line := e.of(d, e.name()+lineSuffix)
		for l, err := range e.children(d, r.ID, e.name()+lineSuffix) {
			if err != nil || line.hasAmount(l) {
				return err == nil, err
			}
		}
		return false, nil
	case e.name() == "invoice" && slices.Contains(balances, f.Name):
		paid, err := hasChild(d, e, r, "payment")
		if paid || err != nil {
			return paid, err
		}
		return hasChild(d, e, r, "credit_note")
	}
	return false, nil
}

func hasChild(d *decide.Draft, e entity, r *crm.Record, name string) (bool, error) {
	for _, err := range e.children(d, r.ID, name) {
		return err == nil, err
	}
	return false, nil
}

// A marked is the records whose amounts are to be worked out, in order.
type marked struct{ list []*mark }

type mark struct {
	id    crm.RecordID
	e     entity
	added int // parts that are new
}

// whole marks what the record is a part of, and what it was a part of, if it has moved
// or one of the fields has changed.
func (m *marked) whole(d *decide.Draft, e entity, was, now *crm.Record, names []string) {
	of, moved := e.of(d, e.Field(e.Parent).Target), was != nil && e.parent(was) != e.parent(now)
	if moved {
		m.add(e.parent(was), of, 0)
	}
	switch {
	case was == nil:
		m.add(e.parent(now), of, 1)
	case moved || e.differs(was, now, names):
		m.add(e.parent(now), of, 0)
	}
}

func (m *marked) add(id crm.RecordID, e entity, added int) {
	i := slices.IndexFunc(m.list, func(x *mark) bool { return x.id == id })
	if i < 0 {
		i, m.list = len(m.list), append(m.list, &mark{id: id, e: e})
	}
	m.list[i].added += added
}

// live returns the marked record, nil if there is none to work on.
func (m *mark) live(d *decide.Draft) (*crm.Record, error) {
	if m.e.Entity == nil || m.id.IsZero() {
		return nil, nil
	}
	r, err := d.Record(m.e.ID, m.id)
	if r == nil || err != nil || r.Deleted {
		return nil, err
	}
	return r, nil
}

// addUp sets the totals of a document and the amounts of its lines. Without lines that
// have a price or an amount what was entered stands, as of an import that has headers
// only, or says of the lines just what was sold.
func addUp(d *decide.Draft, m *mark) error {
	r, err := m.live(d)
	if r == nil || err != nil {
		return err
	}
	var lines []*crm.Record
	for line, err := range m.e.children(d, r.ID, m.e.name()+lineSuffix) {
		if err != nil {
			return err
		}
		lines = append(lines, line)
	}
	if len(lines) > MaxLines && m.added > 0 {
		return d.Refuse(tooMany(m.e, len(lines), "lines"))
	}
	line := m.e.of(d, m.e.name()+lineSuffix)
	known := slices.ContainsFunc(lines, line.hasAmount)
	if !known && !m.e.follows(r, m.e.comesTo()) {
		return nil
	}
	t, err := m.e.totals(r, line, lines)
	if err != nil {
		if _, before := m.e.totals(m.e.before(d, r, line, lines)); before != nil {
			return nil // an earlier release let it in: what was entered stands until it is mended
		}
		return refuse(d, m.e, r, err)
	}
	for i, l := range lines {
		if line.entered(l, "amount") && line.value(l, "unit_price").IsNull() {
			continue
		}
		if line.value(l, "unit_price").IsNull() {
			t.Amounts[i] = crm.Value{}
		}
		line.set(d, l, "amount", t.Amounts[i])
	}
	names, values := m.e.comesTo(), []crm.Value{t.Subtotal, t.Discount, t.Tax, t.Total}
	for i, v := range values[len(values)-len(names):] {
		if known || !m.e.entered(r, names[i]) {
			m.e.set(d, r, names[i], v)
		}
	}
	return nil
}

// totals works out a document of records.
func (e entity) totals(r *crm.Record, line entity, lines []*crm.Record) (Totals, error) {
	doc := Document{Currency: code(e.value(r, "currency").Str()), Discount: e.value(r, "discount"), TaxIncluded: e.value(r, "tax_included").Bool(),
		Freight: e.value(r, "freight"), FreightTaxRate: e.value(r, "freight_tax_rate")}
	for _, l := range lines {
		doc.Lines = append(doc.Lines, line.read(l))
		if e.name() == "opportunity" { // what a sale may bring is without tax
			doc.Lines[len(doc.Lines)-1].TaxRate = crm.Value{}
		}
	}
	if err := doc.checkDiscounts(); err != nil {
		return Totals{}, err
	}
	return doc.Totals()
}

// TotalOf returns what a new document comes to. The first op makes it, and the others its
// lines. The error is that of [Document.Totals].
func TotalOf(s *crm.Schema, ops []crm.Op) (crm.Value, error) {
	records := make([]*crm.Record, len(ops))
	for i := range ops {
		r := &crm.Record{ID: ops[i].Record, Entity: ops[i].Entity}
		for _, in := range ops[i].Cells {
			r.Cells = append(r.Cells, crm.Cell{Field: in.Field, Value: in.Value, Stamp: crm.Stamp{Node: 1}})
		}
		records[i] = r
	}
	e := entity{s.EntityByID(ops[0].Entity)}
	t, err := e.totals(records[0], entity{s.Entity(e.Name + lineSuffix)}, records[1:])
	return t.Total, err
}

// before returns the document r and its lines as the Mutation has found them: those of a
// deleted one are those that were deleted too. A new one was empty.
func (e entity) before(d *decide.Draft, r *crm.Record, line entity, lines []*crm.Record) (*crm.Record, entity, []*crm.Record) {
	changed, found := map[crm.RecordID]bool{}, []*crm.Record(nil)
	for was, now := range d.Changes() {
		changed[now.ID] = true
		switch {
		case now.ID == r.ID && was == nil:
			return &crm.Record{}, line, nil
		case now.ID == r.ID:
			r = was
		case was != nil && now.Entity == line.ID && line.parent(was) == r.ID:
			found = append(found, was)
		}
	}
	found = slices.DeleteFunc(found, func(l *crm.Record) bool { return l.Deleted != r.Deleted })
	for _, l := range lines {
		if !changed[l.ID] {
			found = append(found, l)
		}
	}
	return r, line, found
}

// hasAmount reports whether the line says what it comes to.
func (e entity) hasAmount(line *crm.Record) bool {
	return !e.value(line, "unit_price").IsNull() || e.entered(line, "amount")
}

// read returns what the line's amount follows from: without a price, the amount that
// was entered.
func (e entity) read(r *crm.Record) Line {
	l := Line{Quantity: e.value(r, "quantity"), Price: e.value(r, "unit_price"), Discount: e.value(r, "discount"), TaxRate: e.value(r, "tax_rate")}
	if l.Price.IsNull() {
		l.Quantity, l.Discount = crm.Value{}, crm.Value{}
		if e.entered(r, "amount") {
			l.Price = e.value(r, "amount")
		}
	}
	return l
}

// settle sets what is left of an invoice. While nothing was paid or credited here, what
// was entered stands: as what was paid and credited elsewhere, or as what is left, of
// which nothing follows.
func settle(d *decide.Draft, m *mark) error {
	r, err := m.live(d)
	if r == nil || err != nil {
		return err
	}
	b := Bill{Currency: code(m.e.value(r, "currency").Str()), Total: m.e.value(r, "total"), Void: m.e.value(r, "status").Str() == "void"}
	payment, note := m.e.of(d, "payment"), m.e.of(d, "credit_note")
	for p, err := range m.e.children(d, r.ID, "payment") {
		if err != nil {
			return err
		}
		b.Payments = append(b.Payments, payment.value(p, "amount"))
	}
	for c, err := range m.e.children(d, r.ID, "credit_note") {
		if err != nil {
			return err
		}
		if note.value(c, "status").Str() == "issued" {
			b.Credits = append(b.Credits, note.value(c, "total"))
		}
	}
	moves := len(b.Payments) + len(b.Credits)
	if moves > MaxLines && m.added > 0 {
		return d.Refuse(tooMany(m.e, moves, "payments and credit notes"))
	}
	entered := func(name string) bool { return moves == 0 && m.e.entered(r, name) }
	if moves == 0 && b.Total.IsNull() && !m.e.follows(r, balances) {
		return nil
	}
	if entered("paid") {
		b.Payments = []crm.Value{m.e.value(r, "paid")}
	}
	if entered("credited") {
		b.Credits = []crm.Value{m.e.value(r, "credited")}
	}
	var left Balance
	if !entered("balance") && !entered("payment_status") {
		if left, err = b.Balance(); err != nil {
			return refuse(d, m.e, r, err)
		}
	}
	for i, v := range []crm.Value{left.Paid, left.Credited, left.Balance, crm.ChoiceValue(left.Status)} {
		if !entered(balances[i]) {
			m.e.set(d, r, balances[i], v)
		}
	}
	return nil
}
