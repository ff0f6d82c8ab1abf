package catalog

import "github.com/tradepost-crm/tradepost/crm"

// creditNote reverses all or part of an invoice. Its amounts are positive.
func creditNote() *crm.Entity {
	return &crm.Entity{ID: CreditNote, Name: "credit_note", Label: "Credit note", Plural: "Credit notes",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "invoice",
		Title:   []string{"number"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"invoice", "credit_date"}}},
		Fields: documentFields(
			externalID("CreditNoteId", "Legacy ID"),
			owner("Credit note owner"),
			text(18, "number", "Number", series("CN"), maxBytes(80), alias("CreditNoteNumber", "Credit note no")),
			link(19, "invoice", "Invoice", "invoice", required, immutable, alias("InvoiceId", "InvoiceNumber", "Invoice.InvoiceNumber")),
			choice(20, "reason", "Reason", indexed),
			choice(21, "status", "Status", required, defaultValue("draft"), billingDocumentStatus, alias("CreditNoteStatus")),
			date(22, "credit_date", "Date", required, indexed, alias("Credit note date", "Credited on")),
			link(23, "return_order", "Return", "return_order", alias("ReturnOrderId", "ReturnOrderNumber")),
			text(31, "description", "Description", alias("Notes", "Comments", "Remarks")),
			importedFlag(), importedTotal(), snapshot(), otherTax(), otherTaxable(),
		)}
}

func creditNoteLine() *crm.Entity {
	e := documentLine(CreditNoteLine, "credit_note", "Credit note", alias("CreditNoteId", "CreditNoteNumber"))
	e.Fields = append(e.Fields, link(30, "invoice_line", "Invoice line", "invoice_line", alias("InvoiceItemId", "Invoice line ID")))
	e.Fields = append(e.Fields, taxShares()...)
	return e
}
