package catalog

import "github.com/tradepost-crm/tradepost/crm"

// payment is a payment received from an account, or a refund if negative. It may be allocated to one
// invoice of that account. The account is not marked as required, because package derive fills it in from
// the invoice. A payment is kept when its invoice is deleted, because deleting an invoice does not undo the
// transfer of money. Credit is moved between invoices by a refund and a payment of the same day, both with the
// method moved_credit.
func payment() *crm.Entity {
	return &crm.Entity{ID: Payment, Name: "payment", Label: "Payment", Plural: "Payments",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "account",
		Title:   []string{"number"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"invoice", "payment_date"}}, {ID: 2, Fields: []string{"account", "payment_date"}}},
		Fields: []*crm.Field{
			externalID("PaymentId", "Transaction ID", "Legacy ID"),
			owner("Payment owner"),
			text(18, "number", "Number", series("PAY"), maxBytes(80), alias("PaymentNumber", "Payment no")),
			link(19, "invoice", "Invoice", "invoice", alias("InvoiceId", "InvoiceNumber", "Invoice.InvoiceNumber")),
			date(20, "payment_date", "Date", required, indexed, alias("Paid on", "Value date")),
			money(21, "amount", "Amount", required, alias("Payment amount", "Amount paid")),
			choice(22, "method", "Method", indexed, options("cash", "card", "transfer", "direct_debit", "cheque", "other", "moved_credit"),
				alias("Payment method", "Paid by")),
			text(23, "reference", "Reference", searchable, maxBytes(255), alias("Bank reference", "Remittance information", "Check number", "Cheque number")),
			text(24, "description", "Description", alias("Notes", "Comments", "Remarks")),
			encrypted(25, "bank_account", "Bank account", indexed, maxBytes(42), format(crm.FormatIBAN), alias("IBAN", "Payer account")),
			encrypted(26, "card_tail", "Last 4 digits", maxBytes(4), alias("Last four")),
			link(73, "account", "Account", "account", alias("AccountId", "AccountName",
				"Customer", "CustomerID", "customerNumber", "Customer name", "Company", "Company name")),
			yesNo(170, "historical", "Historical"), // it was recorded in another system, and the opening balances include it
		}}
}
