// Package sales converts records along the sales process. [Conversion] turns a lead into an account, a
// contact and an opportunity. [DocumentConversion] turns a quote into an order, an order into shipments
// and invoices, and an invoice into credit notes.
//
// Records created from a lead or a quote have IDs derived from the source and use [crm.OpFill]. Two
// offline branches that convert the same lead or quote therefore create the same records. Shipments,
// invoices and credit notes record real events, so each is a separate record unless the same user repeats
// the same request. The order's status shows when they exceed the ordered quantity.
package sales
