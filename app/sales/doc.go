// Package sales holds the sales use cases: lead conversion, document conversion (such as order to invoice), the
// customer overview, the agenda and the deadlines of cases. The logic that needs no I/O is in crm/sales and
// crm/derive.
package sales
