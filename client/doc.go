// Package client is the Go client of the HTTP API. It links no server code.
//
// Errors from a node are *crm.Error values with the codes of docs/reference/errors.md. Requests and
// responses are the types of package api. [Get] and [List] decode records into your own structs. For a
// guide, see docs/api/sdks.md.
package client
