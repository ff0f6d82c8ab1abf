package catalog

import "github.com/tradepost-crm/tradepost/crm"

// order is a sales order. Cancellation is final, unless the order was shipped or invoiced concurrently; see
// package invariant. The order uses the allocations of the site that created it, and needs approval if
// they are insufficient or its account's credit limit is exceeded. A rejection returns it to draft.
func order() *crm.Entity {
	return &crm.Entity{ID: Order, Name: "order", Label: "Order", Plural: "Orders",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "account",
		Title: []string{"number"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"account", "order_date"}}, {ID: 2, Fields: []string{"status", "order_date"}},
			{ID: 3, Fields: []string{"owner", "order_date"}}},
		Fields: documentFields(
			externalID("OrderId", "Legacy ID"),
			owner("Order owner", "Employee", "EmployeeID", "Sales rep"),
			text(18, "number", "Number", series("ORD"), maxBytes(80), alias("OrderNumber", "Order no", "Order #")),
			link(19, "account", "Account", "account", required, alias("AccountId", "AccountName",
				"Customer", "CustomerID", "customerNumber", "Customer name", "Company", "Company name")),
			link(20, "contact", "Contact", "contact", alias("ContactId", "Contact.Name", "BillToContactId", "Ordered by")),
			choice(21, "status", "Status", required, defaultValue("draft"), orderStatus, alias("OrderStatus", "State of order")),
			date(22, "order_date", "Order date", required, indexed, alias("EffectiveDate", "Date", "Ordered at")),
			date(23, "required_date", "Requested delivery date", alias("Due date")),
			date(24, "shipped_date", "Shipped date", alias("Ship date")),
			text(25, "ship_name", "Ship to", maxBytes(255), alias("Shipping name", "Recipient")),
			address(26, "shipping_address", "Shipping address", alias("Shipping", "Ship", "Ship address", "Delivery", "Delivery address")),
			text(30, "region", "Sales region", indexed, maxBytes(80), alias("Sales area")),
			text(31, "description", "Description", alias("Notes", "Comments", "Remarks")),
			text(32, "purchase_order", "PO number", searchable, maxBytes(80), alias("Purchase order number", "Customer reference")),
			link(33, "opportunity", "Opportunity", "opportunity", alias("OpportunityId", "Opportunity.Name", "Deal", "Deal name")),
			address(40, "billing_address", "Billing address", alias("Billing", "Bill to", "Invoice address")),
			link(41, "quote", "Quote", "quote", alias("QuoteId", "QuoteNumber", "Quote.QuoteNumber")),
			paymentTerms(42, alias("Terms", "Term")),
			choice(45, "shipment_status", "Shipment status", fulfillmentStatus, derived),
			choice(46, "invoice_status", "Invoice status", options("partly", "all", "too_much", "credited"), derived),
			text(50, "site", "Site", lookup(crm.LookupSite), indexed, maxBytes(120)),
			choice(51, "approval", "Approval status", indexed, options("waiting", "approved", "refused")),
			text(52, "shortfall", "Shortfall"),
			text(53, "approval_reason", "Approval comments", maxBytes(1000)),
			money(55, "credit_used", "Credit used"),
		)}
}

func orderStatus(f *crm.Field) {
	options("draft", "open", "confirmed", "on_hold", "shipped", "delivered", "invoiced", "cancelled")(f)
	transitions("draft", "open", "confirmed", "cancelled")(f)
	transitions("open", "draft", "confirmed", "on_hold", "cancelled")(f)
	transitions("confirmed", "on_hold", "shipped", "cancelled")(f)
	transitions("on_hold", "open", "confirmed", "cancelled")(f)
	transitions("shipped", "delivered", "invoiced")(f)
	transitions("delivered", "invoiced")(f)
	transitions("invoiced", "delivered")(f)
}

// fulfillmentStatus defines the options for how much of an order is shipped. The field is empty while nothing has
// been shipped.
func fulfillmentStatus(f *crm.Field) { options("partly", "all", "too_much")(f) }

func orderLine() *crm.Entity {
	e := documentLine(OrderLine, "order", "Order", alias("OrderId", "OrderNumber", "Order.OrderNumber"))
	e.Fields = append(e.Fields, decimal(30, "shipped", "Shipped", alias("Quantity shipped", "Delivered quantity")), decimal(31, "held", "Reserved"),
		decimal(32, "invoiced", "Invoiced", derived))
	return e
}
