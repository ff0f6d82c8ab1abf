package catalog

import "github.com/tradepost-crm/tradepost/crm"

// allowance is how many pieces of a product a site may promise without asking. Head
// office says what is granted; package derive keeps the rest. Every site sees what the
// others have.
func allowance() *crm.Entity {
	return &crm.Entity{ID: Allowance, Name: "allowance", Label: "Allowance", Plural: "Allowances", Home: crm.HomeShared, Title: []string{"site"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"site", "free"}}},
		Fields: []*crm.Field{
			externalID("ProductItemId", "Legacy ID"),
			owner("Allowance owner"),
			text(18, "site", "Site", required, fixed, indexed, limit(120), alias("Location", "Warehouse", "Branch")),
			link(19, "product", "Product", "product", required, fixed, alias("ProductId", "Product2Id", "ProductCode", "SKU", "Item", "Article")),
			decimal(20, "granted", "Granted", required, policy(crm.Counter), alias("QuantityOnHand", "On hand", "Quantity")),
			decimal(21, "returned", "Returned"),
			decimal(22, "reserved", "Reserved"),
			decimal(23, "shipped", "Shipped"),
			decimal(24, "free", "Free"),
			decimal(25, "moved", "Moved by a merge"),
		}}
}

// creditLimit is what a customer may owe to a site, or all of its customers who have no
// limit of their own there, until a person has to look. It lives with its customer.
func creditLimit() *crm.Entity {
	return &crm.Entity{ID: CreditLimit, Name: "credit_limit", Label: "Credit limit", Plural: "Credit limits", Home: crm.HomeRoot, Parent: "account", Title: []string{"site"},
		Fields: []*crm.Field{
			externalID("Legacy ID"),
			owner("Credit limit owner"),
			text(18, "site", "Site", required, fixed, indexed, limit(120), alias("Location", "Branch")),
			link(19, "account", "Account", "account", fixed, alias("AccountId", "AccountName", "Customer", "CustomerID", "Company")),
			money(20, "granted", "Granted", required, policy(crm.Counter), alias("Credit limit", "Limit")),
			money(21, "used", "Used"),
			money(22, "free", "Free"),
			money(23, "moved", "Moved by a merge"),
		}}
}
