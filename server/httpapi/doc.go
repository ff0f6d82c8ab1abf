// Package httpapi is the HTTP server of a node. docs/api/README.md describes the API for its users.
//
// routes.go declares each route once, with its permission, its audit policy and its use case from a
// package under app. This package only authenticates, decodes and encodes. The wire types are in package
// client/api, and the OpenAPI document is generated from them.
//
// A Server is safe for concurrent use. Run owns its goroutines and returns when they have ended.
package httpapi
