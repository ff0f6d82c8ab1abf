// Package sales holds the use cases of selling: lead conversion, follow-up documents, the customer
// overview and the agenda. Their pure parts are in crm/sales.
package sales
