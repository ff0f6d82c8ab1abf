package catalog

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// quote is an offer to a customer.
func quote() *crm.Entity {
	return &crm.Entity{ID: Quote, Name: "quote", Label: "Quote", Plural: "Quotes",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "account",
		Title:   []string{"number"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"account", "quote_date"}}, {ID: 2, Fields: []string{"status", "quote_date"}}},
		Fields: documentFields(
			externalID("QuoteId", "Legacy ID"),
			owner("Quote owner", "Sales rep"),
			text(18, "number", "Number", series("QUO"), maxBytes(80), alias("QuoteNumber", "Quote no", "Quote #")),
			link(19, "account", "Account", "account", required, alias("AccountId", "AccountName", "billing_account", "Customer", "Company", "Company name")),
			link(20, "contact", "Contact", "contact", alias("ContactId", "Contact.Name", "billing_contact")),
			choice(21, "status", "Status", required, defaultValue("draft"), quoteStatus, alias("QuoteStatus", "Quote stage", "Stage")),
			date(22, "quote_date", "Quote date", required, indexed, alias("Date", "Quoted on")),
			date(23, "valid_until", "Valid until", alias("ExpirationDate", "Expiration", "Expires")),
			link(24, "opportunity", "Opportunity", "opportunity", alias("OpportunityId", "Opportunity.Name", "Deal", "Deal name")),
			address(25, "billing_address", "Billing address", alias("Billing", "Bill to", "Quote to")),
			address(26, "shipping_address", "Shipping address", alias("Shipping", "Ship to", "Delivery address")),
			paymentTerms(30, alias("Terms", "Term")),
			text(31, "description", "Description", alias("Notes", "Comments", "Remarks")),
		)}
}

// quoteStatus defines SuiteCRM's quote stages. A closed quote cannot be reopened; create a new one
// instead.
func quoteStatus(f *crm.Field) {
	open := []string{"draft", "negotiation", "delivered", "on_hold", "confirmed"}
	closed := []string{"closed_accepted", "closed_lost", "closed_dead"}
	options(append(open, closed...)...)(f)
	f.Options[slices.Index(open, "delivered")].Label = "Sent"
	for _, from := range open {
		for _, to := range open {
			if from != to {
				transitions(from, to)(f)
			}
		}
		transitions(from, closed...)(f)
	}
}

func quoteLine() *crm.Entity {
	return documentLine(QuoteLine, "quote", "Quote", alias("QuoteId", "QuoteNumber", "Quote.QuoteNumber"))
}
