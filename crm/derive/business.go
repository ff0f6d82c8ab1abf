package derive

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/invariant"
	"github.com/tradepost-crm/tradepost/crm/money"
)

// Business computes the derived fields of sales documents, their lines, payments and credit notes. It
// identifies entities and fields by their names in package catalog, and skips any that the schema lacks or
// defines with a different kind.
type Business struct{}

var _ decide.Business = Business{}

// documentEntities lists the entities that have line items. The line entity has the same name plus
// lineSuffix.
var documentEntities = []string{"opportunity", "quote", "order", "invoice", "credit_note"}

const (
	// MaxLines limits the lines of a document, and the payments and credit notes of an invoice, because a change
	// to any one of them recomputes the sum of all.
	MaxLines = 10_000

	lineSuffix = "_line"
)

// The input fields of documents and lines, and the total and balance fields that are derived from them.
var (
	documentInputs = []string{field.Currency, field.Discount, field.Freight, field.FreightTaxRate, field.TaxIncluded}
	lineInputs     = []string{field.Quantity, field.UnitPrice, field.Discount, field.TaxRate, field.Amount}
	documentTotals = []string{field.Subtotal, field.DiscountAmount, field.TaxAmount, field.Total}
	balanceFields  = []string{field.Paid, field.Credited, field.Balance, field.PaymentStatus}
)

// totalFields returns the fields that hold the document's totals. The last is the grand total.
func (e entity) totalFields() []string {
	if e.name() == "opportunity" {
		return []string{field.Amount}
	}
	return documentTotals
}

var documentsAndLines = func() (names []string) {
	for _, name := range documentEntities {
		names = append(names, name, name+lineSuffix)
	}
	return names
}()

// steps lists the derivations. Each one may depend on the results of those before it.
var steps = []struct {
	run      func(*decide.Draft) error
	entities []string // the step runs only if a record of one of these has changed; nil: always
}{
	{assignCurrencies, nil},
	{checkMinorUnits, nil},
	{invariant.MarkImported, nil},
	{inheritValues, nil},
	{checkPayments, []string{"payment", "invoice"}},
	{checkPaymentTerms, []string{"payment_term"}},
	{keepOneDefault, []string{"payment_term", "tax_rate"}},
	{updateDueDates, []string{"invoice"}},
	{deriveLineTaxes, documentsAndLines},
	{alignLineTaxes, documentsAndLines},
	{followConversions, nil},
	{assignAccounts, nil},
	{applyMessages, []string{"message"}},
	{clearStaleHTML, []string{"activity"}},
	{clearStaleDescriptions, []string{"activity"}},
	{updateSLAs, []string{"calendar", "service_level", "activity", "case"}},
	{moveDeadlines, []string{"calendar", "case"}},
	{repeatTasks, []string{"activity"}},
	{convertDocuments, documentEntities},
	{updateTotals, documentsAndLines},
	{updateDocumentCurrencies, documentEntities},
	{applyStageChanges, []string{"opportunity", "stage", "stage_change"}},
	{classifyFeedback, []string{"feedback"}},
	{updateBalances, []string{"invoice", "credit_note", "payment"}},
	{updateFulfillment, fulfillmentEntities},
	{updateQuotas, nil},
	{validateRates, []string{money.RateEntity}},
	{updateConsents, nil},
	{followTemplateRenames, nil},
	{shareTemplateOwners, nil},
	{recordFormerEmails, []string{"user"}},
	{assignOwners, nil},
	{updateLetterheads, []string{"letterhead"}},
	{snapshotIssued, documentEntities},
	{snapshotImportedLines, documentsAndLines},
}

// Derive runs all derivations in order. Among other things, it assigns records to accounts, records stage
// changes, and recomputes document totals, invoice balances and the shipped and invoiced quantities of
// orders.
func (Business) Derive(d *decide.Draft) error {
	changed, seen := make([]string, 0, 8), 0
	isChanged := func(name string) bool { return slices.Contains(changed, name) }
	for _, step := range steps {
		for _, r := range d.Written()[seen:] { // including those of earlier steps
			if name := entityOf(d, r).name(); !isChanged(name) {
				changed = append(changed, name)
			}
			seen++
		}
		if step.entities != nil && !slices.ContainsFunc(step.entities, isChanged) {
			continue
		}
		if err := step.run(d); err != nil {
			return err
		}
	}
	return nil
}

// updateTotals recomputes the totals of the documents affected by the mutation.
func updateTotals(d *decide.Draft) error {
	var changed recomputeSet
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		switch {
		case e.isDocument():
			if e.fieldsChanged(was, now, documentInputs, e.totalFields()) {
				changed.add(now.ID, e, 0)
			}
		case e.isLine():
			changed.addParent(d, e, was, now, lineInputs)
		}
	}
	for _, item := range changed.list {
		if err := updateDocument(d, item); err != nil {
			return err
		}
	}
	return nil
}

// Validate enforces the invariants of sales documents; see [invariant.Check].
func (Business) Validate(d *decide.Draft) error { return invariant.Check(d) }

// AllowsTransition implements [decide.Business] with [invariant.AllowsTransition].
func (Business) AllowsTransition(d *decide.Draft, r *crm.Record, f *crm.Field, to crm.Value) bool {
	return invariant.AllowsTransition(d, r, f, to)
}

// ParentLinks implements [decide.Business] with [ParentLinks].
func (Business) ParentLinks(e *crm.Entity) []*crm.Field { return ParentLinks(e) }

// TimestampDependencies returns nil, because this package has no rules.
func (Business) TimestampDependencies(*crm.Schema) []crm.EntityID { return nil }

// Builtins returns the properties that package catalog declares.
func (Business) Builtins() crm.Builtins { return catalog.Builtins() }

// ReachesBeyondSite always reports true, because this package does not check permissions.
func (Business) ReachesBeyondSite(*crm.Schema, string) bool { return true }

// MayDisclose always reports true, because this package does not check permissions.
func (Business) MayDisclose(*decide.Draft, *crm.Record) (bool, error) { return true, nil }

// updateBalances recomputes the balances of the invoices affected by the mutation.
func updateBalances(d *decide.Draft) error {
	var changed recomputeSet
	for was, now := range d.Changes() {
		switch e := entityOf(d, now); {
		case e.name() == "invoice":
			if e.fieldsChanged(was, now, []string{field.Status, field.Total}, balanceFields) {
				changed.add(now.ID, e, 0)
			}
		case e.name() == "credit_note" && e.isChildOf("invoice"):
			changed.addParent(d, e, was, now, []string{field.Status, field.Total})
		case e.isPayment():
			changed.addInvoiceOf(d, e, was, now)
		}
	}
	for _, item := range changed.list {
		if err := updateBalance(d, item); err != nil {
			return err
		}
	}
	return nil
}

// otherDerivedFields lists the fields other than amounts that Derive may set.
var otherDerivedFields = map[string][]string{
	"opportunity": {field.Probability, field.ForecastCategory, field.Result},
	"lead":        {field.ConvertedAt},
	"order":       {field.Approval, field.ApprovalReason, field.ShipmentStatus, field.InvoiceStatus},
	"order_line":  {field.Shipped, field.Invoiced},
	"invoice":     {field.DueDate, field.Snapshot},
	"credit_note": {field.Snapshot},
	"letterhead":  {field.IsDefault},
	"message":     {field.From},
	"case": append([]string{field.Account, field.Contact, field.Queue, field.ClosedAt,
		field.RespondedAt, field.Status}, slaFields...),
	"activity": {field.Account, field.Contact, field.RepeatFrom, field.OriginalDueDate, field.HTML},
	"feedback": {field.Account, field.Contact, field.Sentiment},
	"file":     {field.Account},
}

// IsOutput reports whether Derive may set field f of e.
func IsOutput(e *crm.Entity, f *crm.Field) bool {
	ent := entity{e}
	switch {
	case slices.Contains(otherDerivedFields[ent.name()], f.Name), slices.Contains(quotaManagedFields[ent.name()], f.Name):
		return true
	case ent.derivableField(f.Name) == nil:
		return false
	case ent.isLine():
		return f.Name == field.Amount
	}
	return ent.isDocument() && slices.Contains(ent.totalFields(), f.Name) || ent.name() == "invoice" && slices.Contains(balanceFields, f.Name)
}

// IsInput reports whether Derive computes amounts from the user-entered field f of e.
func IsInput(e *crm.Entity, f *crm.Field) bool {
	ent := entity{e}
	switch {
	case ent.isLine():
		return slices.Contains(lineInputs, f.Name)
	case ent.isDocument():
		return slices.Contains(documentInputs, f.Name) || f.Name == field.Status
	}
	return ent.name() == "payment" && f.Name == field.Amount
}

// Derives reports whether the field f of r is currently derived rather than entered by users. Examples are
// the totals of a document whose lines have amounts, the amount of a line with a price, and the balance of
// an invoice with payments or credit notes.
func (Business) Derives(d *decide.Draft, r *crm.Record, f *crm.Field) (bool, error) {
	e := entityOf(d, r)
	switch {
	case slices.Contains(quotaManagedFields[e.name()], f.Name):
		return true, nil
	case e.name() == "order_line" && f.Name == field.Shipped:
		return fulfillmentKinds[0].isReferenced(d, e, r)
	case e.derivableField(f.Name) == nil:
		return false, nil
	case e.isLine():
		return f.Name == field.Amount && !e.value(r, field.UnitPrice).IsNull(), nil
	case e.isDocument() && slices.Contains(e.totalFields(), f.Name) && e.value(r, field.ImportedTotal).IsNull():
		line := e.entityNamed(d, e.name()+lineSuffix)
		for l, err := range e.children(d, r.ID, e.name()+lineSuffix) {
			if err != nil || line.hasAmount(l) {
				return err == nil, err
			}
		}
		return false, nil
	case e.name() == "invoice" && slices.Contains(balanceFields, f.Name):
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

// A recomputeSet lists the records whose derived fields must be recomputed, in insertion order.
type recomputeSet struct{ list []*recomputeItem }

type recomputeItem struct {
	id          crm.RecordID
	e           entity
	newChildren int // number of new child records
}

// addParent adds the record's parent if the record is new, has moved or has a change in one of the named
// fields. If it has moved, the previous parent is added too.
func (s *recomputeSet) addParent(d *decide.Draft, e entity, was, now *crm.Record, names []string) {
	parentEntity, moved := e.entityNamed(d, e.Field(e.Parent).Target), was != nil && e.parent(was) != e.parent(now)
	if moved {
		s.add(e.parent(was), parentEntity, 0)
	}
	switch {
	case was == nil:
		s.add(e.parent(now), parentEntity, 1)
	case moved || e.fieldsChanged(was, now, names):
		s.add(e.parent(now), parentEntity, 0)
	}
}

func (s *recomputeSet) add(id crm.RecordID, e entity, newChildren int) {
	i := slices.IndexFunc(s.list, func(x *recomputeItem) bool { return x.id == id && x.e == e })
	if i < 0 {
		i, s.list = len(s.list), append(s.list, &recomputeItem{id: id, e: e})
	}
	s.list[i].newChildren += newChildren
}

// loadLive returns the record, or nil if it is missing or deleted.
func (item *recomputeItem) loadLive(d *decide.Draft) (*crm.Record, error) {
	if item.e.Entity == nil || item.id.IsZero() {
		return nil, nil
	}
	r, err := d.Record(item.e.ID, item.id)
	if r == nil || err != nil || r.Deleted {
		return nil, err
	}
	return r, nil
}

// updateDocument sets a document's totals and its line amounts. If no line has a price or an amount, the
// entered totals are kept, because an import may contain documents without lines or with unpriced lines.
func updateDocument(d *decide.Draft, item *recomputeItem) error {
	r, err := item.loadLive(d)
	if r == nil || err != nil {
		return err
	}
	var lines []*crm.Record
	for line, err := range item.e.children(d, r.ID, item.e.name()+lineSuffix) {
		if err != nil {
			return err
		}
		lines = append(lines, line)
	}
	if len(lines) > MaxLines && item.newChildren > 0 {
		return d.Refuse(tooManyError(item.e, len(lines), "lines"))
	}
	line := item.e.entityNamed(d, item.e.name()+lineSuffix)
	hasAmounts := slices.ContainsFunc(lines, line.hasAmount)
	if !hasAmounts && !item.e.anyDerived(r, item.e.totalFields()) {
		return nil
	}
	t, err := item.e.totals(r, line, lines)
	if err != nil {
		if _, prevErr := item.e.totals(item.e.previousState(d, r, line, lines)); prevErr != nil {
			return nil // already invalid before this mutation: keep the values until it is fixed
		}
		return reject(d, item.e, r, err)
	}
	for i, l := range lines {
		if line.hasEnteredValue(l, field.Amount) && line.value(l, field.UnitPrice).IsNull() {
			continue
		}
		if line.value(l, field.UnitPrice).IsNull() {
			t.Amounts[i] = crm.Value{}
		}
		line.setDerived(d, l, field.Amount, t.Amounts[i])
	}
	if !item.e.value(r, field.ImportedTotal).IsNull() {
		return item.e.keepImportedTotals(d, r, line, lines, t)
	}
	names, values := item.e.totalFields(), []crm.Value{t.Subtotal, t.Discount, t.Tax, t.Total}
	for i, v := range values[len(values)-len(names):] {
		if hasAmounts || !item.e.hasEnteredValue(r, names[i]) {
			item.e.setDerived(d, r, names[i], v)
		}
	}
	return nil
}

// totals computes the totals of the document r with the given lines.
func (e entity) totals(r *crm.Record, line entity, lines []*crm.Record) (Totals, error) {
	doc := Document{Currency: e.enteredCurrency(r), Discount: e.value(r, field.Discount), TaxIncluded: e.value(r, field.TaxIncluded).Bool(),
		Freight: e.value(r, field.Freight), FreightTaxRate: e.value(r, field.FreightTaxRate)}
	for _, l := range lines {
		doc.Lines = append(doc.Lines, line.readLine(l))
		if e.name() == "opportunity" { // opportunity amounts exclude tax
			doc.Lines[len(doc.Lines)-1].TaxRate = crm.Value{}
		}
	}
	return doc.Totals()
}

// TotalOf returns the total of a new document. The first op creates the document and the others create its
// lines. It returns the same errors as [Document.Totals].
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

// previousState returns the document r and its lines as they were before the mutation. If the document was
// deleted at that time, it returns the lines that were deleted too. For a new document, it returns an
// empty record and no lines.
func (e entity) previousState(d *decide.Draft, r *crm.Record, line entity, lines []*crm.Record) (*crm.Record, entity, []*crm.Record) {
	changed, previousLines := map[crm.RecordRef]bool{}, []*crm.Record(nil)
	for was, now := range d.Changes() {
		changed[now.Ref()] = true
		switch {
		case now.Ref() == r.Ref() && was == nil:
			return &crm.Record{}, line, nil
		case now.Ref() == r.Ref():
			r = was
		case was != nil && now.Entity == line.ID && line.parent(was) == r.ID:
			previousLines = append(previousLines, was)
		}
	}
	previousLines = slices.DeleteFunc(previousLines, func(l *crm.Record) bool { return l.Deleted != r.Deleted })
	for _, l := range lines {
		if !changed[l.Ref()] {
			previousLines = append(previousLines, l)
		}
	}
	return r, line, previousLines
}

// hasAmount reports whether the line has a unit price or an entered amount.
func (e entity) hasAmount(line *crm.Record) bool {
	return !e.value(line, field.UnitPrice).IsNull() || e.hasEnteredValue(line, field.Amount)
}

// readLine returns the inputs for the line's amount. A line without a price uses its entered amount.
func (e entity) readLine(r *crm.Record) Line {
	l := Line{
		Quantity: e.value(r, field.Quantity),
		Price:    e.value(r, field.UnitPrice),
		Discount: e.value(r, field.Discount),
		TaxRate:  e.value(r, field.TaxRate),
	}
	if l.Price.IsNull() {
		l.Quantity, l.Discount = crm.Value{}, crm.Value{}
		if e.hasEnteredValue(r, field.Amount) {
			l.Price = e.value(r, field.Amount)
		}
	}
	return l
}

// updateBalance sets an invoice's balance fields. While the invoice has no payments or credit notes,
// entered values are kept. Entered paid and credited amounts count toward the balance; if the balance or
// payment status is entered, nothing is derived.
func updateBalance(d *decide.Draft, item *recomputeItem) error {
	r, err := item.loadLive(d)
	if r == nil || err != nil {
		return err
	}
	b := BalanceInput{
		Currency: currencyCode(item.e.value(r, field.Currency).Str()),
		Total:    item.e.value(r, field.Total),
		Void:     item.e.value(r, field.Status).Str() == "void",
	}
	payment, creditNote := item.e.entityNamed(d, "payment"), item.e.entityNamed(d, "credit_note")
	for p, err := range item.e.children(d, r.ID, "payment") {
		if err != nil {
			return err
		}
		b.Payments = append(b.Payments, payment.value(p, field.Amount))
	}
	for c, err := range item.e.children(d, r.ID, "credit_note") {
		if err != nil {
			return err
		}
		if creditNote.value(c, field.Status).Str() == "issued" {
			b.Credits = append(b.Credits, creditNote.value(c, field.Total))
		}
	}
	transactions := len(b.Payments) + len(b.Credits)
	if transactions > MaxLines && item.newChildren > 0 {
		return d.Refuse(tooManyError(item.e, transactions, "payments and credit notes"))
	}
	entered := func(name string) bool { return transactions == 0 && item.e.hasEnteredValue(r, name) }
	if transactions == 0 && b.Total.IsNull() && !item.e.anyDerived(r, balanceFields) {
		return nil
	}
	if entered(field.Paid) {
		b.Payments = []crm.Value{item.e.value(r, field.Paid)}
	}
	if entered(field.Credited) {
		b.Credits = []crm.Value{item.e.value(r, field.Credited)}
	}
	var result Balance
	if !entered(field.Balance) && !entered(field.PaymentStatus) {
		if result, err = b.Balance(); err != nil {
			return reject(d, item.e, r, err)
		}
	}
	for i, v := range []crm.Value{result.Paid, result.Credited, result.Balance, crm.ChoiceValue(result.Status)} {
		if !entered(balanceFields[i]) {
			item.e.setDerived(d, r, balanceFields[i], v)
		}
	}
	return nil
}
