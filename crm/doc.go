// Package crm defines the domain's data: ids, values, the schema, records, mutations, outcomes and
// errors, with their encodings. The files system*.go define the system entities. Package
// crm/decide applies a mutation to records.
//
// It imports only package field and the standard library, and does no I/O: it has no clock, goroutine, file or
// socket, so a branch and the masters run the same functions and agree.
package crm
