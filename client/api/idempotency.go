package api

import "net/http"

// The headers of idempotent requests. See docs/api/README.md.
const (
	HeaderIdempotencyKey = "Idempotency-Key"
	HeaderReplayed       = "Idempotent-Replayed" // "true" if an earlier attempt committed the edit
)

// TakesIdempotencyKey reports whether requests of a method can have an idempotency key. The API's
// other methods are idempotent without one.
func TakesIdempotencyKey(method string) bool {
	return method == http.MethodPost || method == http.MethodPatch || method == http.MethodDelete
}
