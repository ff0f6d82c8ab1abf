package httpapi

import (
	"bytes"
	"io"
	"net/http"
	"regexp"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
)

// The two forms of the header: a String of RFC 9651, as the IETF draft asks, and the bare token
// that most clients send.
var (
	quotedKey = regexp.MustCompile(`^"((?:[^"\\]|\\["\\])*)"$`)
	bareKey   = regexp.MustCompile(`^[^"\\,\s]+$`)
	unescape  = strings.NewReplacer(`\"`, `"`, `\\`, `\`)
)

// idempotencyKey returns the idempotency key of a POST, PATCH or DELETE, or nil if it has none. It
// reads the body and puts it back.
//
// Two requests are the same if method, path, query, If-Match and body are. The parameters wait and
// timeout do not count, because they change only when the answer comes.
func idempotencyKey(rt *route, r *http.Request) (*app.IdempotencyKey, error) {
	values := r.Header[api.HeaderIdempotencyKey]
	if len(values) == 0 || !api.TakesIdempotencyKey(r.Method) {
		return nil, nil
	}
	text := values[0]
	quoted := quotedKey.FindStringSubmatch(text)
	if len(values) > 1 || quoted == nil && !bareKey.MatchString(text) {
		return nil, app.Invalid(api.HeaderIdempotencyKey, `must be one string, such as "8e03978e-40d5-43e8-bc93-6894a57f9324"`)
	}
	if quoted != nil {
		text = unescape.Replace(quoted[1])
	}
	var body []byte
	if rt.in.body != readerType { // an upload is streamed, and the job compares its checksum
		var err error
		if body, err = io.ReadAll(io.LimitReader(r.Body, api.MaxBody+1)); err != nil {
			return nil, app.Invalid("body", "could not be read to its end: %v", err)
		}
		r.Body = struct {
			io.Reader
			io.Closer
		}{io.MultiReader(bytes.NewReader(body), r.Body), r.Body}
	}
	query := r.URL.Query()
	query.Del("wait")
	query.Del("timeout")
	return app.NewIdempotencyKey(text, []byte(r.Method), []byte(r.URL.Path), []byte(query.Encode()), []byte(r.Header.Get("If-Match")), body)
}
