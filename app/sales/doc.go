// Package sales holds the sales use cases: lead conversion, document conversion (such as order to
// invoice), the customer overview and the agenda. Their pure parts are in crm/sales.
package sales
