package sales

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/invariant"
)

// A DocumentConversion is a request to create an order from a quote, a shipment or an invoice from an
// order, or a credit note from an invoice.
type DocumentConversion struct {
	From        *crm.Record // source quote, order or invoice
	Target      string      // target entity: order, shipment, invoice or credit_note
	Requester   string      // requesting user and node, used to detect retries
	Portions    []Portion   // nil selects everything that remains
	ShippedOnly bool        // invoice only what has shipped
	Overrides   []crm.Input // values for the new document; they override those of From
	Today       crm.Value   // a Date value
}

// A Portion selects a quantity of one line.
type Portion struct {
	Line     string    // line number or ID
	Quantity crm.Value // Null selects the remaining quantity
}

// A conversionSpec describes how one type of document is created from another.
type conversionSpec struct {
	sourceName       string
	verb             string
	participle       string   // past participle for error messages
	blockedStatuses  []string // statuses of From that forbid the conversion
	sourceLineField  string   // field that links a new line to its source line; "" if From can be converted only once
	dateField        string   // field for the document date
	initialStatus    string   // status of the new document
	inactiveStatuses []string // statuses in which a target document does not count as converted quantity
	skipFields       []string // fields of From that are not copied
}

var conversionSpecs = map[string]conversionSpec{
	"order": {
		sourceName: "quote", verb: "quote.order", participle: "ordered",
		blockedStatuses: []string{"closed_lost", "closed_dead"},
		dateField:       field.OrderDate,
		initialStatus:   "confirmed",
	},
	"shipment": {
		sourceName: "order", verb: "order.ship", participle: "shipped",
		blockedStatuses:  []string{"draft", "open", "on_hold", "cancelled", "shipped", "delivered", "invoiced"},
		sourceLineField:  field.OrderLine,
		dateField:        field.ShippedDate,
		initialStatus:    "in_transit",
		inactiveStatuses: []string{"cancelled"},
		skipFields:       []string{field.Freight, field.Owner},
	},
	"invoice": {
		sourceName: "order", verb: "order.invoice", participle: "invoiced",
		blockedStatuses:  []string{"draft", "open", "on_hold", "cancelled", "invoiced"},
		sourceLineField:  field.OrderLine,
		dateField:        field.InvoiceDate,
		initialStatus:    "issued",
		inactiveStatuses: []string{"void"},
	},
	"credit_note": {
		sourceName: "invoice", verb: "invoice.credit", participle: "credited",
		blockedStatuses:  []string{"draft", "void"},
		sourceLineField:  field.InvoiceLine,
		dateField:        field.CreditDate,
		initialStatus:    "issued",
		inactiveStatuses: []string{"void"},
	},
}

var (
	identityFields = []string{field.ExternalID, field.Number, field.Status} // never copied, for documents or for lines
	totalFields    = []string{field.Subtotal, field.DiscountAmount, field.TaxAmount, field.Total, field.Amount}
)

// A converter holds the state of one DocumentConversion.
type converter struct {
	*DocumentConversion
	conversionSpec
	view               crm.View
	id                 crm.RecordID  // ID of the new document
	source, sourceLine *crm.Entity   // entities of From and its lines
	target, targetLine *crm.Entity   // entities of the new document and its lines
	earlierDocs        []*crm.Record // active documents previously created from From
	unlinkedDoc        *crm.Record   // an earlier document with no links to source lines
	lineCount          int           // number of lines in From
	coversAll, isLast  bool          // whether the new document covers all of From, and whether nothing remains after it
	selections         []selection
	quantityErr        error // set if a requested quantity exceeds the remainder
}

// Verb returns the name of the action, such as order.ship.
func (f *DocumentConversion) Verb() string { return conversionSpecs[f.Target].verb }

// An Edit creates a document, or part of a large one.
type Edit struct {
	Created RecordRef
	Ops     []crm.Op // the caller must set BaseVersion
	More    bool     // the document is incomplete: commit this edit, then call Edit again
}

// Edit returns the edit that creates the document. It fails if nothing remains to convert or the status of
// From does not allow it.
func (f *DocumentConversion) Edit(v crm.View) (Edit, error) {
	c := &converter{DocumentConversion: f, conversionSpec: conversionSpecs[f.Target], view: v}
	s := v.Schema()
	c.source, c.sourceLine, c.target, c.targetLine = s.Entity(c.sourceName), s.Entity(c.sourceName+"_line"), s.Entity(f.Target), s.Entity(f.Target+"_line")
	lacksEntity := c.source == nil || c.sourceLine == nil || c.target == nil || c.targetLine == nil
	if lacksEntity || c.target.Field(c.sourceName) == nil ||
		c.sourceLineField != "" && c.targetLine.Field(c.sourceLineField) == nil {
		return Edit{}, &crm.Error{Code: crm.CodeUnavailable, Op: c.verb, Message: "the cluster does not support this conversion yet; upgrade all masters"}
	}
	c.id = f.From.ID.Derive(f.Target)
	for _, check := range []func() error{c.checkSourceStatus, c.avoidUsedID, c.checkEarlierDocs, c.selectLines, c.checkRepeated, c.checkRemaining} {
		if err := check(); err != nil {
			return Edit{}, err
		}
	}
	created := RecordRef{c.target, c.id}
	ops, err := c.adjustRounding(c.withFreightLine(c.appendDocumentOps(nil, created, c.header(), c.selections)))
	if err != nil {
		return Edit{}, err
	}
	if earlier := c.manuallyShipped(); len(earlier) > 0 {
		header := inputs{}
		header.set(c.target, field.Status, crm.ChoiceValue("delivered"))
		header.set(c.target, field.Description, crm.TextValue("Previously shipped"))
		header.set(c.target, c.sourceName, crm.LinkValue(f.From.ID))
		ops = c.appendDocumentOps(ops, RecordRef{c.target, c.id.Derive("earlier")}, header, earlier)
	}
	if f.Target == "order" {
		status := inputs{}
		status.set(c.source, field.Status, crm.ChoiceValue("closed_accepted"))
		ops = append(ops, crm.Op{Kind: crm.OpPatch, Entity: c.source.ID, Record: f.From.ID, Cells: status.sorted()})
	}
	if err := c.checkLineIDs(ops); err != nil {
		return Edit{}, err
	}
	return c.split(Edit{Created: created, Ops: ops})
}

// avoidUsedID changes the new document's ID while a document that was not made from the source has it. The
// ID is predictable, and the source's lines must not go into a document that someone created with it.
func (c *converter) avoidUsedID() error {
	for ; ; c.id = c.id.Derive("again") {
		r, err := c.view.Record(c.target.ID, c.id)
		if r == nil || err != nil || len(r.Cells) == 0 || c.target.Row(r).Link(c.sourceName) == c.From.ID {
			return err
		}
	}
}

// checkLineIDs refuses to fill a line of another document, which would leave the new one without it.
func (c *converter) checkLineIDs(ops []crm.Op) error {
	for i := range ops {
		if ops[i].Entity != c.targetLine.ID {
			continue
		}
		r, err := c.view.Record(c.targetLine.ID, ops[i].Record)
		if err != nil {
			return err
		}
		if r != nil && !r.Deleted && !c.targetLine.Row(r).Value(c.Target).Equal(c.targetLine.Row(ops[i].Draft()).Value(c.Target)) {
			return c.reject(crm.CodeExists, "a line of another %s has the ID %s that a new line needs; create the %s manually", c.Target, r.ID, c.Target)
		}
	}
	return nil
}

func (c *converter) reject(code crm.Code, format string, args ...any) error {
	return &crm.Error{Code: code, Op: c.verb, Item: cmp.Or(c.source.TitleOf(c.From), c.From.ID.String()), Message: fmt.Sprintf(format, args...)}
}

// isActive reports whether the target document r counts as converted quantity.
func (c *converter) isActive(r *crm.Record) bool {
	return !r.Deleted && !slices.Contains(c.inactiveStatuses, c.target.Row(r).Text(field.Status)) && !invariant.FullyCredited(c.target, r)
}

func (c *converter) checkSourceStatus() error {
	status := c.source.Row(c.From).Text(field.Status)
	switch {
	case !slices.Contains(c.blockedStatuses, status):
		return nil
	case slices.Contains([]string{"draft", "open", "on_hold"}, status):
		return c.reject(crm.CodeTransition, "the status is %s, so it cannot be %s; confirm or issue it first", status, c.participle)
	}
	return c.reject(crm.CodeTransition, "the status is %s, so it can no longer be %s", status, c.participle)
}

// checkEarlierDocs examines the documents already created from the source. A quote converts to only one
// order. If the request selects no lines, earlier documents must link to their source lines so that the
// remainder can be computed.
func (c *converter) checkEarlierDocs() error {
	if c.sourceLineField == "" {
		if existing, err := c.view.Record(c.target.ID, c.id); err != nil {
			return err
		} else if existing != nil && existing.Deleted {
			return c.reject(crm.CodeDeleted, "already converted to %s %s, which was deleted; restore it: %s", c.Target, c.target.TitleOf(existing), existing.ID)
		}
	}
	for r, err := range c.view.Children(crm.Child{Entity: c.target, Field: c.target.Field(c.sourceName)}, c.From.ID) {
		if err != nil {
			return err
		}
		if c.sourceLineField == "" && r.ID == c.id && c.source.Row(c.From).Text(field.Status) != "closed_accepted" {
			continue // a partially created order
		}
		if c.sourceLineField == "" {
			return c.reject(crm.CodeExists, "already converted to %s %s (%s); use that record", c.Target, c.target.TitleOf(r), r.ID)
		}
		if !c.isActive(r) {
			continue
		}
		if c.earlierDocs = append(c.earlierDocs, r); c.Portions != nil {
			continue
		}
		linked := false
		for l, err := range c.view.Children(crm.Child{Entity: c.targetLine, Field: c.targetLine.Field(c.targetLine.Parent)}, r.ID) {
			if err != nil {
				return err
			}
			linked = linked || c.targetLine.Row(l).Has(c.sourceLineField) || l.ID == freightLineID(r.ID)
		}
		if !linked {
			c.unlinkedDoc = cmp.Or(c.unlinkedDoc, r)
		}
	}
	return nil
}

// earlierDocsHint lists the earlier documents, to explain in an error why nothing remains.
func (c *converter) earlierDocsHint() string {
	var names []string
	for _, r := range c.earlierDocs {
		if len(names) == 3 {
			names = append(names, "…")
			break
		}
		names = append(names, cmp.Or(c.target.TitleOf(r), r.ID.String()))
	}
	if names == nil {
		return ""
	}
	return "; see " + c.target.Label + " " + strings.Join(names, ", ")
}

func (c *converter) checkRemaining() error {
	if c.unlinkedDoc != nil {
		name := c.target.Label + " " + cmp.Or(c.target.TitleOf(c.unlinkedDoc), c.unlinkedDoc.ID.String())
		if c.lineCount == 0 {
			return c.reject(crm.CodeInvalid, "it has no lines and is already fully %s: see %s", c.participle, name)
		}
		return c.reject(crm.CodeInvalid, "%s is not linked to any source lines: specify the remaining lines", name)
	}
	if c.quantityErr == nil && len(c.selections) == 0 && c.lineCount > 0 && !c.billsOnlyFreight() {
		return c.reject(crm.CodeInvalid, "nothing is left to be %s%s", c.participle, c.earlierDocsHint())
	}
	return c.quantityErr
}

// checkRepeated sets the new document's ID, which it derives from the request. It rejects a request that
// the same user has already made, such as a retry or a double click.
func (c *converter) checkRepeated() error {
	if c.sourceLineField == "" {
		return nil
	}
	key := crm.AppendMutation([]byte(c.Target), &crm.Mutation{Intent: c.Requester, Ops: []crm.Op{{Cells: c.Overrides}}})
	for _, sel := range c.selections {
		key = append(key, sel.line.ID[:]...)
		if !sel.explicitQuantity { // the remainder depends on what was already converted
			key = crm.AppendKey(key, sel.converted)
		}
		key = crm.AppendKey(key, sel.quantity)
	}
	for c.id = c.From.ID.Derive(string(key)); ; c.id = c.id.Derive("again") {
		r, err := c.view.Record(c.target.ID, c.id)
		switch {
		case r == nil || err != nil:
			return err
		case c.isActive(r):
			return c.reject(crm.CodeExists, "you already %s the same items: %s (%s). To create another, change a field such as the description",
				c.participle, strings.TrimSpace(c.target.Label+" "+c.target.TitleOf(r)), r.ID)
		}
	}
}

// header returns the values of the new document.
func (c *converter) header() inputs {
	skipFields := slices.Concat(identityFields, c.skipFields)
	if !c.coversAll {
		skipFields = append(skipFields, totalFields...)
	}
	hasFreight := func(r *crm.Record) bool { return c.target.Row(r).Has(field.Freight) }
	if slices.ContainsFunc(c.earlierDocs, hasFreight) || c.Target == "credit_note" && !c.isLast {
		skipFields = append(skipFields, field.Freight) // charged once, and refunded with the last credit note
	}
	values := copyFields(c.source, withoutDerived(c.From), c.target, nil, skipFields)
	if c.Target == "invoice" { // freight may have been added since the last invoice
		values.set(c.target, field.Freight, c.unbilledFreight())
	}
	if f := c.target.Field(field.TaxIncluded); f != nil && f.Default != "" { // a default must not change the meaning of the prices
		values.set(c.target, f.Name, crm.BoolValue(c.source.Row(c.From).Value(f.Name).Bool()))
	}
	values.set(c.target, field.Status, crm.ChoiceValue(c.initialStatus))
	date := c.Today
	if invoiced := c.source.Row(c.From).Value(field.InvoiceDate); crm.Compare(invoiced, date) > 0 { // as in another time zone
		date = invoiced
	}
	values.set(c.target, c.dateField, date)
	for _, in := range c.Overrides {
		values[in.Field] = in.Value
	}
	values.set(c.target, c.sourceName, crm.LinkValue(c.From.ID))
	return values
}

// appendDocumentOps appends the ops that create a document with the given lines.
func (c *converter) appendDocumentOps(ops []crm.Op, created RecordRef, header inputs, selections []selection) []crm.Op {
	ops = appendFillOp(ops, created, nil, header)
	for _, sel := range selections {
		skipFields := identityFields
		if crm.Compare(sel.quantity, c.sourceLine.Row(sel.line).Value(field.Quantity)) != 0 {
			skipFields = slices.Concat(identityFields, totalFields)
		}
		values := copyFields(c.sourceLine, withoutDerived(sel.line), c.targetLine, nil, skipFields)
		values.set(c.targetLine, field.Quantity, sel.quantity)
		values.set(c.targetLine, c.targetLine.Parent, crm.LinkValue(created.ID))
		if c.sourceLineField != "" {
			values.set(c.targetLine, c.sourceLineField, crm.LinkValue(sel.line.ID))
		}
		ops = appendFillOp(ops, RecordRef{c.targetLine, created.ID.Derive(sel.line.ID.String())}, nil, values)
	}
	return ops
}

// withoutDerived returns a copy of the record without its derived values.
func withoutDerived(r *crm.Record) *crm.Record {
	out := *r
	out.Cells = slices.DeleteFunc(slices.Clone(r.Cells), func(c crm.Cell) bool { return c.Stamp.Derived() })
	return &out
}
