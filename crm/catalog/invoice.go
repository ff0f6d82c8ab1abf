package catalog

import "github.com/tradepost-crm/tradepost/crm"

// invoice is a bill to a customer. Package derive computes its balance from its payments and credit notes,
// and from its opening amounts, which are what had been settled elsewhere.
func invoice() *crm.Entity {
	return &crm.Entity{ID: Invoice, Name: "invoice", Label: "Invoice", Plural: "Invoices",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "account",
		Title: []string{"number"},
		Indexes: []crm.Index{
			{ID: 1, Fields: []string{"account", "invoice_date"}},
			{ID: 2, Fields: []string{"payment_status", "due_date"}},
			{ID: 3, Fields: []string{"invoice_date", "number"}}, // the IDs of invoices are not in order of creation
		},
		Fields: documentFields(
			externalID("InvoiceId", "Legacy ID"),
			owner("Invoice owner", "Sales rep"),
			text(18, "number", "Number", series("INV"), maxBytes(80), alias("InvoiceNumber", "Invoice no", "Invoice #")),
			link(19, "account", "Account", "account", required, alias("AccountId", "AccountName", "billing_account", "Customer", "Company", "Company name")),
			link(20, "contact", "Contact", "contact", alias("ContactId", "Contact.Name", "billing_contact")),
			choice(21, "status", "Status", required, defaultValue("draft"), billingDocumentStatus, alias("InvoiceStatus")),
			date(22, "invoice_date", "Invoice date", required, indexed, alias("Date", "Invoiced on")),
			date(23, "due_date", "Due date", alias("Due", "Payable by")),
			link(24, "order", "Order", "order", alias("OrderId", "OrderNumber", "Order.OrderNumber")),
			address(25, "billing_address", "Billing address", alias("Billing", "Bill to", "Invoice address")),
			address(26, "shipping_address", "Shipping address", alias("Shipping", "Ship to", "Delivery address")),
			paymentTerms(30, alias("Terms", "Term")),
			text(31, "description", "Description", alias("Notes", "Comments", "Remarks")),
			text(32, "purchase_order", "PO number", searchable, maxBytes(80), alias("Purchase order number", "Customer reference")),
			money(40, "paid", "Paid", alias("Amount paid", "TotalPaid")),
			money(41, "credited", "Credited", alias("Amount credited")),
			money(42, "balance", "Balance", alias("Amount due", "Balance due", "Outstanding", "Open amount")),
			choice(43, "payment_status", "Payment status", options("open", "partly_paid", "settled", "credited"), alias("Payment state")),
			importedFlag(), importedTotal(), snapshot(), otherTax(),
			text(171, "issued_territory", "Territory at issue", lookup(crm.LookupTerritory), maxBytes(40), derived),
			text(172, "issued_rate", "Exchange rate at issue", maxBytes(80), derived), // a money.FixedRate
			money(173, "opening_paid", "Opening amount paid"),
			money(174, "opening_credited", "Opening amount credited"),
			otherTaxable(),
		)}
}

// billingDocumentStatus defines the statuses of invoices and credit notes. An issued document can only be
// voided.
func billingDocumentStatus(f *crm.Field) {
	options("draft", "issued", "void")(f)
	transitions("draft", "issued", "void")(f)
	transitions("issued", "void")(f)
}

// importedFlag marks a document that another system issued. An import may add its lines; see package
// invariant.
func importedFlag() *crm.Field { return yesNo(76, "imported", "Imported", derived) }

// importedTotal keeps the total that an issued document was imported with. If it is set, the total does not
// follow the lines.
func importedTotal() *crm.Field { return money(77, "imported_total", "Imported total", derived) }

// otherTax is the tax of an issued document that no line has a share of: that on freight at a rate of its own, and that
// of an imported document beyond its lines.
func otherTax() *crm.Field { return money(170, "other_tax", "Tax without a line", derived) }

// otherTaxable is the net amount that no line has a share of; see otherTax.
func otherTaxable() *crm.Field {
	return money(175, "other_taxable", "Taxable amount without a line", derived)
}

// taxShares are a line's parts of what its issued document has at the line's tax rate.
func taxShares() []*crm.Field {
	return []*crm.Field{money(170, "taxable_amount", "Taxable amount", derived), money(171, "tax_share", "Share of tax", derived)}
}

func invoiceLine() *crm.Entity {
	e := documentLine(InvoiceLine, "invoice", "Invoice", alias("InvoiceId", "InvoiceNumber", "Invoice.InvoiceNumber"))
	e.Fields = append(e.Fields, link(30, "order_line", "Order line", "order_line", alias("OrderItemId", "Order line ID")))
	e.Fields = append(e.Fields, taxShares()...)
	return e
}
