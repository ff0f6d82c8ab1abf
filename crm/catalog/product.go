package catalog

import "github.com/tradepost-crm/tradepost/crm"

// priceBook is a set of prices for some customers, such as dealers.
func priceBook() *crm.Entity {
	e := asSetting(&crm.Entity{ID: PriceBook, Name: "price_book", Label: "Price book", Plural: "Price books",
		Home: crm.HomeShared, Scope: crm.ScopeCompany, Title: []string{"name"},
		Fields: []*crm.Field{
			externalID("Legacy ID"),
			owner(),
			text(18, "name", "Name", required, unique, ignoreCase, searchable, maxBytes(120), alias("Price book name")),
			text(19, "description", "Description", maxBytes(1000)),
		}})
	return e.Declare(crm.SettingProperties{KeysNotReused: true})
}

// price is a product's price in one price book and currency from a given date. A price without a book
// applies when the customer's book has no entry.
func price() *crm.Entity {
	return &crm.Entity{ID: Price, Name: "price", Label: "Price", Plural: "Prices",
		Home: crm.HomeShared, Scope: crm.ScopeTerritory, Parent: "product", Owned: true,
		Title:   []string{"book", "price"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"book", "product", "valid_from"}}},
		Fields: []*crm.Field{
			externalID("PricebookEntryId", "Legacy ID"),
			owner("Price owner"),
			link(18, "product", "Product", "product", required, immutable, alias("ProductId", "Product2Id", "ProductCode", "Product name", "SKU")),
			setting(19, "book", "Price book", "price_book", alias("Pricebook2.Name", "Price list")),
			money(20, "price", "Price", required, alias("UnitPrice", "List price")),
			date(21, "valid_from", "Valid from", alias("Effective from", "Start date")),
			date(22, "valid_until", "Valid until", alias("Effective until", "End date")),
			decimal(23, "min_quantity", "Minimum quantity", alias("Scale quantity")),
		}}
}

// product is an item for sale. Products are replicated to every site.
func product() *crm.Entity {
	return &crm.Entity{ID: Product, Name: "product", Label: "Product", Plural: "Products",
		Home: crm.HomeShared, Scope: crm.ScopeTerritory,
		Title:   []string{"name"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"family", "name"}}},
		Fields: []*crm.Field{
			externalID("ProductId", "Product2Id", "Legacy ID"),
			owner("Product owner", "Product manager"),
			text(18, "code", "Code", unique, searchable, maxBytes(80), alias("ProductCode", "SKU", "Part number", "Item number", "Article number")),
			text(19, "name", "Name", required, indexed, searchable, maxBytes(255), alias("ProductName", "Product", "Item", "Article")),
			choice(20, "family", "Family", indexed, alias("ProductFamily", "Product line", "Category", "CategoryName", "CategoryID", "Series")),
			money(21, "unit_price", "Unit price", alias("List price", "Price", "sales_price", "MSRP")),
			text(22, "unit", "Unit", maxBytes(40), alias("Unit of measure", "QuantityUnitOfMeasure", "UoM")),
			yesNo(23, "active", "Active", defaultValue("true"), alias("IsActive")),
			text(24, "quantity_per_unit", "Quantity per unit", maxBytes(120), alias("Pack size")),
			integer(25, "units_in_stock", "In stock", policy(crm.Counter), alias("quantityInStock", "Stock", "On hand")),
			text(26, "description", "Description", searchable, alias("ProductDescription", "Notes")),
			money(27, "cost", "Cost", alias("buyPrice", "Purchase price", "Unit cost")),
			text(28, "vendor", "Vendor", maxBytes(255), alias("productVendor", "Supplier", "SupplierID", "Manufacturer")),
			yesNo(29, "discontinued", "Discontinued", alias("Is discontinued")),
			namedTax(),
		}}
}
