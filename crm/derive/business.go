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
	openingFields  = []string{field.OpeningPaid, field.OpeningCredited}
)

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
	{checkCreditDates, []string{"credit_note"}},
	{checkPaymentTerms, []string{"payment_term"}},
	{keepOneDefault, []string{"payment_term", "tax_rate"}},
	{updateDueDates, []string{"invoice"}},
	{deriveLineTaxes, documentsAndLines},
	{alignLineTaxes, documentsAndLines},
	{followConversions, nil},
	{updatePersonalAccounts, []string{"contact"}},
	{reportErasedEmails, []string{"activity"}},
	{assignAccounts, nil},
	{routeCases, []string{"case", "held_email"}},
	{placeConversations, []string{"case", "activity"}},
	{placeFiles, nil},
	{checkRequesters, []string{"case"}},
	{applyMessages, []string{"message"}},
	{withdrawReplies, []string{"activity", "case"}},
	{reopenCases, []string{"message", "activity", "case"}},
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
	{markHistoricalPayments, []string{"payment"}},
	{updateBalances, []string{"invoice", "credit_note", "payment"}},
	{updateFulfillment, fulfillmentEntities},
	{updateQuotas, nil},
	{checkTargets, []string{targetEntity}},
	{validateRates, []string{money.RateEntity}},
	{inheritOptOuts, subjectLinks},
	{applyEmailOptOuts, []string{"contact", "lead", "consent"}},
	{retainOptOuts, nil},
	{updateConsents, nil},
	{followTemplateRenames, nil},
	{shareTemplateOwners, nil},
	{recordFormerEmails, []string{"user"}},
	{clearSuccessors, []string{"user"}},
	{assignOwners, nil},
	{keepHeldAuthors, nil},
	{redirectInbound, []string{"activity"}},
	{updateLetterheads, []string{"letterhead"}},
	{snapshotIssued, documentEntities},
	{snapshotImportedLines, documentsAndLines},
	{shareTaxes, []string{"invoice", "invoice_line", "credit_note", "credit_note_line"}},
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

// DeriveFromOptOuts updates the summaries of active consents.
func (Business) DeriveFromOptOuts(d *decide.Draft) error { return updateConsents(d) }

// Validate enforces the invariants of sales documents; see [invariant.Check].
func (Business) Validate(d *decide.Draft) error { return invariant.Check(d) }

// AllowsTransition implements [decide.Business] with [invariant.AllowsTransition].
func (Business) AllowsTransition(d *decide.Draft, r *crm.Record, f *crm.Field, to crm.Value) bool {
	return invariant.AllowsTransition(d, r, f, to)
}

// TimestampDependencies returns nil, because this package has no rules.
func (Business) TimestampDependencies(*crm.Schema) []crm.EntityID { return nil }

// Builtins returns the properties that package catalog declares.
func (Business) Builtins() crm.Builtins { return catalog.Builtins() }

// IsAutomation reports whether the actor is a workflow.
func (Business) IsAutomation(actor string) bool { return crm.IsWorkflowActor(actor) }

// ReachesBeyondSite always reports true, because this package does not check permissions.
func (Business) ReachesBeyondSite(*crm.Schema, string) bool { return true }

// IsRestricted always reports false, because this package does not check permissions.
func (Business) IsRestricted(*decide.Draft) (bool, error) { return false, nil }

// RevocationKey returns nil, because this package does not check permissions.
func (Business) RevocationKey() []byte { return nil }

// MayDisclose always reports true, because this package does not check permissions.
func (Business) MayDisclose(*decide.Draft, *crm.Record) (bool, error) { return true, nil }

// otherDerivedFields lists the fields other than amounts that Derive may set.
var otherDerivedFields = map[string][]string{
	"opportunity": {field.Probability, field.ForecastCategory, field.Result},
	"lead":        {field.ConvertedAt},
	"contact":     {field.PersonalAccount},
	"order":       {field.Approval, field.ApprovalReason, field.ShipmentStatus, field.InvoiceStatus},
	"order_line":  {field.Shipped, field.Invoiced},
	"invoice": {field.DueDate, field.Snapshot, field.IssuedTerritory, field.IssuedRate, field.OtherTax, field.OtherTaxable,
		field.OpeningPaid, field.OpeningCredited},
	"credit_note":      {field.Snapshot, field.OtherTax, field.OtherTaxable},
	"invoice_line":     {field.TaxableAmount, field.TaxShare},
	"credit_note_line": {field.TaxableAmount, field.TaxShare},
	"letterhead":       {field.IsDefault},
	"message":          {field.From, field.Contact},
	"case": append([]string{field.Account, field.Contact, field.Queue, field.ClosedAt,
		field.RespondedAt, field.CustomerMessageAt, field.Status}, slaFields...),
	"activity": {field.Account, field.Contact, field.Lead, field.RepeatFrom, field.OriginalDueDate, field.HTML},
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
