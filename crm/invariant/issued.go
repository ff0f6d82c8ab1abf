package invariant

import (
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// billingDocuments lists the entities whose records are locked once they are issued.
var billingDocuments = []string{"invoice", "credit_note"}

// contentFields lists the fields of invoices, credit notes and their lines that are locked once the document is
// issued. The owner, the external ID and custom fields are internal, so they can still change. The web app has
// the same list in web/src/ui/issued.ts.
var contentFields = []string{
	field.Number, field.Account, field.Contact, field.Order, field.Invoice, field.CreditNote, field.InvoiceDate,
	field.CreditDate, field.DueDate, field.BillingAddress, field.ShippingAddress,
	field.PaymentTerms, field.PurchaseOrder, field.Description, field.Reason, field.Currency, field.PriceBook,
	field.Discount, field.Freight, field.FreightTaxRate, field.TaxIncluded,
	field.Subtotal, field.DiscountAmount, field.TaxAmount, field.Total, field.Snapshot,
	field.LineNumber, field.Product, field.Quantity, field.UnitPrice, field.TaxCode,
	field.TaxRate, field.Amount, field.OrderLine, field.InvoiceLine,
}

// balanceFields are computed from the payments and credit notes of an issued invoice. Users can set them
// only on an imported invoice. The paid amount is not listed, so that users who track payments elsewhere can
// enter it.
var balanceFields = []string{field.Credited, field.OpeningCredited, field.Balance, field.PaymentStatus}

func isLocked(doc record) bool { return doc.hasStatus("issued", "void") }

func isImported(doc record) bool { return doc.Value(field.Imported).Bool() }

func isImport(d *decide.Draft) bool {
	return strings.HasSuffix(d.Mutation().Intent, crm.IntentImportSuffix)
}

// billingDocumentOf returns the document entity that e belongs to, such as "invoice" for both invoice and
// invoice_line. ok reports whether it is an invoice or credit note.
func billingDocumentOf(e *crm.Entity) (name string, ok bool) {
	name = strings.TrimSuffix(e.Name, "_line")
	return name, slices.Contains(billingDocuments, name)
}

// Locked reports whether the field f of r is part of the content of an issued or void document. r may be nil, or
// any record of the schema. If r is a line, find loads its document. Errors come only from find.
func Locked(find func(crm.EntityID, crm.RecordID) (*crm.Record, error), s *crm.Schema, r *crm.Record, f *crm.Field) (bool, error) {
	if r == nil {
		return false, nil
	}
	doc := record{Row: s.Row(r)}
	name, ok := billingDocumentOf(doc.Entity)
	if !ok || s.Entity(name) == nil || f.Name != field.Status && !slices.Contains(contentFields, f.Name) {
		return false, nil
	}
	if doc.Entity.Name == name {
		return isLocked(doc), nil
	}
	parent, err := find(s.Entity(name).ID, doc.Link(name))
	return isLocked(record{Row: s.Entity(name).Row(parent)}), err
}

// MarkImported sets the imported flag on each issued or void document that an import creates, and stores its
// original total. Call it before totals are derived. It always returns nil.
func MarkImported(d *decide.Draft) error {
	if !isImport(d) {
		return nil
	}
	for was, now := range d.Changes() {
		doc := record{Row: d.Schema().Row(now)}
		if was != nil || !slices.Contains(billingDocuments, doc.Entity.Name) || !isLocked(doc) {
			continue
		}
		set := func(name string, v crm.Value) {
			if f := doc.Field(name); f != nil && f.Check(v) == nil {
				d.Set(now, f.ID, v)
			}
		}
		set(field.Imported, crm.BoolValue(true))
		set(field.ImportedTotal, doc.Value(field.Total))
	}
	return nil
}

// checkIssued aborts the mutation if the change of one record alters a document that was issued or void
// before the mutation. The cluster's own edits are exempt: it re-encrypts values.
func (c *checker) checkIssued(was, now record) error {
	name, ok := billingDocumentOf(now.Entity)
	if !ok || c.AtMaster() && c.Mutation().Actor == "cluster" {
		return nil
	}
	docs := []record{was}
	if now.Entity.Name != name {
		docs = []record{c.before.linked(was, name), c.before.linked(now, name)}
	}
	for _, doc := range filter(docs, isLocked) {
		switch meanwhile := slices.ContainsFunc(doc.stamps(field.Status), func(s crm.Stamp) bool { return !c.Saw(s) }); {
		case !c.alters(doc, was, now):
		case meanwhile && doc.hasStatus("void"):
			message := "An edit of " + doc.name() + " was not applied, " +
				"because another site had voided the document in the meantime. " +
				"If the edit is still needed, create a new document"
			return c.Hold(doc.Record, message)
		case meanwhile:
			message := "An edit of " + doc.name() + " was not applied, " +
				"because another site had issued the document in the meantime. " +
				"Dismiss this item to keep it as issued, or void or credit it and issue a new one with the edit"
			return c.Hold(doc.Record, message, reversals(doc)...)
		case doc.hasStatus("void"):
			return c.Hold(doc.Record, doc.name()+" is void, so it cannot be changed or deleted; create a new one")
		default:
			return c.Hold(doc.Record, doc.name()+" is issued, so it cannot be changed or deleted; void or credit it, and issue a new one", reversals(doc)...)
		}
	}
	return nil
}

// alters reports whether the change from was to now is forbidden. The changed record is the locked document doc
// or one of its lines.
func (c *checker) alters(doc, was, now record) bool {
	isLine := now.Entity.ID != doc.Entity.ID
	switch {
	case was.live() && !now.live():
		return !isImported(doc) || c.Mutation().Intent != crm.IntentImportUndo
	case !now.live():
		return false
	case !was.Exists():
		return !isImport(c.Draft) || !c.acceptsLines(doc)
	case isLine && !was.live() && doc.live() && !c.acceptsLines(doc):
		return true
	case isLine && !was.Value(doc.Entity.Name).Equal(now.Value(doc.Entity.Name)):
		return true
	case !was.Value(field.Status).Equal(now.Value(field.Status)) && !now.hasStatus("void"):
		return true
	}
	return slices.ContainsFunc(contentFields, func(name string) bool { return c.edits(was, now, name) }) ||
		!isImported(doc) && c.overrides(was, slices.Concat(contentFields, balanceFields))
}

// lineImportPeriod is how long a document that was imported without a total accepts more lines after its first
// line. It leaves time to correct the rows that failed and import them again.
const lineImportPeriod = 24 * time.Hour

// acceptsLines reports whether lines may be added to a locked document, which is possible only if it was
// imported. If it has an imported total, package derive checks that the lines do not exceed it. Otherwise it
// accepts lines until lineImportPeriod has passed or it has a payment or credit note.
func (c *checker) acceptsLines(doc record) bool {
	if !isImported(doc) || doc.Has(field.ImportedTotal) {
		return isImported(doc)
	}
	expired := func(s crm.Stamp) bool { return c.Now().Time().Sub(s.HLC.Time()) > lineImportPeriod }
	return len(c.before.settlements(doc)) == 0 &&
		!slices.ContainsFunc(c.before.lines(doc), func(line record) bool {
			return slices.ContainsFunc(line.stamps(field.CreatedAt), expired)
		})
}

// edits reports whether a user's edit changed the field. Two kinds of change do not count: a link that was
// redirected by a merge, which keeps its stamp, and a recomputed derived value.
func (c *checker) edits(was, now record, name string) bool {
	if was.Value(name).Equal(now.Value(name)) {
		return false
	}
	old, cell := was.Cell(name), now.Cell(name)
	switch {
	case cell == nil:
		return true
	case old != nil && old.Stamp == cell.Stamp:
		return false
	}
	return !cell.Stamp.Derived() || c.SetByOp(now.Record, now.Field(name))
}

// overrides reports whether a patch tries to change one of the fields. It checks the ops instead of the
// result, because a derived value may have replaced the requested one, and the user must still get an error.
func (c *checker) overrides(was record, names []string) bool {
	return slices.ContainsFunc(c.Mutation().Ops, func(op crm.Op) bool {
		return op.Ref() == was.Record.Ref() && op.Kind == crm.OpPatch && slices.ContainsFunc(op.Cells, func(in crm.Input) bool {
			f := was.Entity.FieldByID(in.Field)
			return f != nil && slices.Contains(names, f.Name) && !in.Value.Equal(was.Record.Value(f.ID))
		})
	})
}
