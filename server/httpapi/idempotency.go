package httpapi

import (
	"net/http"
	"regexp"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
)

// The Idempotency-Key header has two forms: an RFC 9651 String, as the IETF draft requires, and the
// unquoted token that most clients send.
var (
	quotedKey   = regexp.MustCompile(`^"((?:[^"\\]|\\["\\])*)"$`)
	unquotedKey = regexp.MustCompile(`^[^"\\,\s]+$`)
	unescape    = strings.NewReplacer(`\"`, `"`, `\\`, `\`)
)

// idempotencyKey returns the idempotency key of a POST, PATCH or DELETE, or nil if it has none. It reads
// the body and restores it for the handler.
//
// Two requests are the same if their method, path, query, If-Match header and body are equal. The wait and
// timeout parameters are ignored, because they only affect when the response is sent.
func idempotencyKey(rt *route, r *http.Request) (*app.IdempotencyKey, error) {
	values := r.Header[api.HeaderIdempotencyKey]
	if len(values) == 0 || !api.TakesIdempotencyKey(r.Method) {
		return nil, nil
	}
	text := values[0]
	quoted := quotedKey.FindStringSubmatch(text)
	if len(values) > 1 || quoted == nil && !unquotedKey.MatchString(text) {
		return nil, app.Invalid(api.HeaderIdempotencyKey, `must be one string, such as "8e03978e-40d5-43e8-bc93-6894a57f9324"`)
	}
	if quoted != nil {
		text = unescape.Replace(quoted[1])
	}
	body, err := bufferBody(rt, r) // nil for an upload, whose job detects a different file by its checksum
	if err != nil {
		return nil, err
	}
	query := r.URL.Query()
	query.Del("wait")
	query.Del("timeout")
	return app.NewIdempotencyKey(text, []byte(r.Method), []byte(r.URL.Path), []byte(query.Encode()), []byte(r.Header.Get("If-Match")), body)
}
