// Package client is the Go client of the HTTP API. It links no server code.
//
// A [Client] groups its operations by resource:
//
//	c := &client.Client{BaseURL: "https://crm.example.com", Token: apiKey}
//	result, err := c.Records().Create(ctx, "account", api.Fields{"name": "Acme"}, 0)
//
// Errors from a node are *crm.Error values with the codes of docs/reference/errors.md. Requests and
// responses are the types of package api. [Get] and [List] decode records into your own structs. For a
// guide, see docs/api/sdks.md.
package client
