// Package api defines the request and response types of the HTTP API. The server and the Go
// client share them, so the package imports no server code.
package api
