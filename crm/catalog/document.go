package catalog

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// documentFields returns the given fields plus those common to all sales documents, which have the same
// IDs and names in every document entity. If a document has lines, package derive computes subtotal,
// discount_amount, tax_amount and total. Otherwise they keep the entered values.
func documentFields(specific ...*crm.Field) []*crm.Field {
	fields := append(specific,
		money(27, "freight", "Freight", alias("Shipping cost", "Shipping amount", "Freight cost")),
		text(28, "currency", "Currency", maxBytes(3), alias("CurrencyIsoCode", "Currency code")),
		money(29, "total", "Total", alias("TotalAmount", "Order total", "Amount", "Grand total")),
		money(34, "subtotal", "Subtotal", alias("subtotal_amount", "Net amount")),
		percent(35, "discount", "Discount (%)", scale(2), alias("Discount percent", "Discount percentage", "Discount rate")),
		money(36, "discount_amount", "Discount amount"),
		money(37, "tax_amount", "Tax", alias("TotalTax", "VAT", "VAT amount", "Sales tax")),
		percent(38, "freight_tax_rate", "Freight tax rate (%)", scale(2)),
		yesNo(39, "tax_included", "Prices include tax"),
		setting(44, "price_book", "Price book", "price_book", alias("Pricebook2.Name", "Price list")))
	slices.SortFunc(fields, func(a, b *crm.Field) int { return cmp.Compare(a.ID, b.ID) })
	return fields
}

// documentLine defines the entity for a document's line items, which are deleted and restored with the
// document. parentLinkOpts apply to the field that links to the document.
func documentLine(id crm.EntityID, docName, label string, parentLinkOpts ...fieldOption) *crm.Entity {
	return &crm.Entity{ID: id, Name: docName + "_line", Label: label + " line", Plural: label + " lines",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: docName, Owned: true,
		Title:   []string{"line_number", "description"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{docName, "line_number"}}},
		Fields: []*crm.Field{
			externalID(label+"ItemId", label+" line ID", "Line ID", label+"DetailID"),
			owner("Line owner"),
			link(18, docName, label, docName, append([]fieldOption{required, immutable}, parentLinkOpts...)...),
			link(19, "product", "Product", "product",
				alias("ProductId", "Product2Id", "ProductCode", "Product name", "Product2.Name", "SKU", "Item", "Article")),
			integer(20, "line_number", "Line", alias("orderLineNumber", "Line no", "Position", "OrderItemNumber")),
			decimal(21, "quantity", "Quantity", required, alias("Qty", "quantityOrdered", "product_qty")),
			money(22, "unit_price", "Unit price", alias("priceEach", "Price", "Sales price", "product_unit_price")),
			percent(23, "discount", "Discount (%)", scale(2), alias("Discount percent", "Discount percentage", "Discount rate")),
			text(24, "description", "Description", searchable, maxBytes(4000), alias("item_description", "Name", "Notes")),
			percent(25, "tax_rate", "Tax rate (%)", scale(2), alias("vat", "VAT rate", "Tax %")),
			money(26, "amount", "Amount", alias("Line total", "TotalPrice", "product_total_price")),
			namedTax(allowDeleted),
		}}
}
