package catalog

import "github.com/tradepost-crm/tradepost/crm"

// letterhead is what the law wants to read of the seller on an invoice. The one of a site
// goes before that of no site, which is for all.
func letterhead() *crm.Entity {
	return &crm.Entity{ID: Letterhead, Name: "letterhead", Label: "Letterhead", Plural: "Letterheads", Home: crm.HomeShared, Title: []string{"name"},
		Fields: []*crm.Field{
			externalID("Legacy ID"),
			owner("Letterhead owner"),
			text(18, "name", "Name", required, search, limit(255), alias("Company", "Company name", "Seller")),
			text(19, "site", "Site", indexed, limit(120), alias("Branch", "Location")),
			address(20, "address", "Address", alias("Company address", "Office")),
			text(21, "tax_number", "Tax number", limit(80), alias("VAT number", "VAT id", "NIF", "ABN")),
			text(22, "registration", "Entry in the register", limit(255), alias("Company number", "Trade register")),
			text(23, "bank_details", "Bank details", limit(500), alias("IBAN", "Bank account")),
			email(24, "email", "Email", alias("Email address")),
			phone(25, "phone", "Phone", alias("Telephone")),
			webAddress(26, "website", "Website", alias("Website URL")),
			text(27, "footer", "Last line", limit(1000), alias("Small print")),
		}}
}
