package catalog

import "github.com/tradepost-crm/tradepost/crm"

// returnOrder is a customer return. The receiving site can resell the goods.
func returnOrder() *crm.Entity {
	return &crm.Entity{ID: ReturnOrder, Name: "return_order", Label: "Return", Plural: "Returns",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "order", Owned: true,
		Title:   []string{"number"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"order", "return_date"}}},
		Fields: []*crm.Field{
			externalID("ReturnOrderId", "RMA", "Legacy ID"),
			owner("Return owner"),
			text(18, "number", "Number", series("RET"), maxBytes(80), alias("ReturnOrderNumber", "Return no", "RMA number")),
			link(19, "order", "Order", "order", required, immutable, alias("OrderId", "OrderNumber", "Order.OrderNumber")),
			choice(20, "status", "Status", required, defaultValue("announced"), returnStatus, alias("Return status")),
			choice(21, "reason", "Reason", indexed, options("damaged", "wrong_goods", "too_late", "not_wanted", "warranty", "other"), alias("Return reason")),
			date(22, "return_date", "Date", alias("Returned on")),
			text(24, "tracking_number", "Tracking number", searchable, maxBytes(120), alias("Tracking no")),
			text(25, "description", "Description", alias("Notes", "Comments", "Remarks")),
			text(26, "site", "Receiving site", lookup(crm.LookupSite), maxBytes(120)),
		}}
}

// returnStatus defines the statuses of a return. Received is final.
func returnStatus(f *crm.Field) {
	options("announced", "received", "cancelled")(f)
	transitions("announced", "received", "cancelled")(f)
	transitions("cancelled", "announced")(f)
}

func returnOrderLine() *crm.Entity {
	return &crm.Entity{ID: ReturnOrderLine, Name: "return_order_line", Label: "Return line", Plural: "Return lines",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "return_order", Owned: true,
		Title: []string{"description"},
		Fields: []*crm.Field{
			externalID("ReturnOrderLineItemId", "Line ID"),
			owner("Line owner"),
			link(18, "return_order", "Return", "return_order", required, immutable, alias("ReturnOrderId", "ReturnOrderNumber")),
			link(19, "product", "Product", "product", required, alias("ProductId", "Product2Id", "ProductCode", "SKU", "Item", "Article")),
			decimal(20, "quantity", "Quantity", required, alias("QuantityReturned", "Qty")),
			choice(21, "condition", "Condition", required, defaultValue("good"), options("good", "damaged")),
			text(22, "description", "Description", maxBytes(4000), alias("Notes")),
			decimal(23, "restocked", "Restocked"),
		}}
}
