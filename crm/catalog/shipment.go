package catalog

import "github.com/tradepost-crm/tradepost/crm"

// shipment is a delivery of goods for an order. An order can have several.
func shipment() *crm.Entity {
	return &crm.Entity{ID: Shipment, Name: "shipment", Label: "Shipment", Plural: "Shipments",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "order", Owned: true,
		Title:   []string{"carrier", "tracking_number"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"order", "shipped_date"}}, {ID: 2, Fields: []string{"status", "shipped_date"}}},
		Fields: []*crm.Field{
			externalID("ShipmentId", "DeliveryId", "Legacy ID"),
			owner("Shipment owner"),
			link(18, "order", "Order", "order", required, immutable, alias("OrderId", "OrderNumber", "Order.OrderNumber")),
			text(19, "carrier", "Carrier", indexed, maxBytes(120), alias("ShipVia", "Shipper", "Shipped via", "Provider")),
			text(20, "tracking_number", "Tracking number", indexed, searchable, maxBytes(120), alias("Tracking no", "Tracking code", "Consignment number")),
			choice(21, "status", "Status", required, defaultValue("draft"), shipmentStatus, alias("DeliveryStatus", "Shipment status")),
			date(22, "shipped_date", "Shipped date", alias("Ship date", "ActualShipDate")),
			date(23, "delivered_date", "Delivered date", alias("ActualDeliveryDate", "Delivery date")),
			text(24, "ship_name", "Ship to", maxBytes(255), alias("ShipToName", "Recipient")),
			address(25, "shipping_address", "Shipping address", alias("Shipping", "Ship", "Ship address", "Delivery address", "Address")),
			money(26, "freight", "Freight", alias("Shipping cost", "Freight cost")),
			decimal(27, "weight", "Weight (kg)", scale(3), alias("Gross weight")),
			integer(28, "packages", "Packages", alias("Parcels", "Number of packages")),
			text(29, "description", "Description", alias("Notes", "Comments", "Instructions")),
		}}
}

func shipmentStatus(f *crm.Field) {
	options("draft", "ready", "in_transit", "delivered", "failed", "cancelled")(f)
	transitions("draft", "ready", "cancelled")(f)
	transitions("ready", "draft", "in_transit", "cancelled")(f)
	transitions("in_transit", "delivered", "failed")(f)
	transitions("failed", "ready", "cancelled")(f)
}

// shipmentLine is the shipped quantity of one order line.
func shipmentLine() *crm.Entity {
	return &crm.Entity{ID: ShipmentLine, Name: "shipment_line", Label: "Shipment line", Plural: "Shipment lines",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "shipment", Owned: true,
		Title: []string{"line_number", "description"},
		Fields: []*crm.Field{
			externalID("ShipmentItemId", "DeliveryItemId", "Line ID"),
			owner("Line owner"),
			link(18, "shipment", "Shipment", "shipment", required, immutable, alias("ShipmentId", "DeliveryId")),
			link(19, "order_line", "Order line", "order_line", alias("OrderItemId", "Order line ID")),
			link(20, "product", "Product", "product", alias("ProductId", "Product2Id", "ProductCode", "SKU", "Item", "Article")),
			integer(21, "line_number", "Line", alias("Line no", "Position")),
			decimal(22, "quantity", "Quantity", required, alias("Qty", "Quantity shipped", "Delivered quantity")),
			text(23, "description", "Description", maxBytes(4000), alias("Notes")),
		}}
}
