package httpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A jsonMember is one name-value pair of a JSON object.
type jsonMember struct {
	name string
	raw  json.RawMessage
}

// readObject reads the request body as one JSON object and returns its members in order. It rejects input
// that JSON parsers disagree on: invalid UTF-8, duplicate names (ignoring case), unpaired surrogates and
// trailing data.
func readObject(w http.ResponseWriter, r *http.Request) ([]jsonMember, error) {
	body, err := readJSONBody(w, r)
	if err != nil {
		return nil, err
	}
	return parseObject(body)
}

// readJSONBody checks the media type of the request body and reads it, up to api.MaxBody bytes.
func readJSONBody(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	if ct := r.Header.Get("Content-Type"); ct != "" {
		if media, _, err := mime.ParseMediaType(ct); err != nil || media != "application/json" {
			return nil, &crm.Error{Code: api.CodeMediaType, Item: "Content-Type", Message: fmt.Sprintf("%.60q is not application/json", ct)}
		}
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, api.MaxBody))
	if err != nil {
		if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
			return nil, &crm.Error{Code: crm.CodeTooLarge, Item: "body", Message: fmt.Sprintf("exceeds the limit of %d bytes", api.MaxBody)}
		}
		return nil, app.Invalid("body", "cannot read the request body: %v", err)
	}
	return body, nil
}

// bufferBody reads up to api.MaxBody+1 bytes of the request body, and restores it for the handler. It returns nil for a route
// that takes an upload.
func bufferBody(rt *route, r *http.Request) ([]byte, error) {
	if rt.input.bodyType == readerType {
		return nil, nil
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, api.MaxBody+1))
	if err != nil {
		return nil, app.Invalid("body", "cannot read the request body: %v", err)
	}
	r.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(body), r.Body), r.Body}
	return body, nil
}

func parseObject(body []byte) ([]jsonMember, error) {
	if !utf8.Valid(body) {
		return nil, app.Invalid("body", "must be valid UTF-8")
	}
	if !json.Valid(body) {
		return nil, app.Invalid("body", "invalid JSON: %v", json.Unmarshal(body, new(json.RawMessage)))
	}
	w := jsonWalker{text: body}
	w.skipSpace()
	if body[w.pos] != '{' {
		return nil, app.Invalid("body", "must be a JSON object")
	}
	return w.scanObject(1)
}

// A jsonWalker scans text that json.Valid has accepted, so it can assume correct syntax. It checks only
// what json.Valid does not: nesting depth, number of values, duplicate names and unpaired surrogates.
type jsonWalker struct {
	text   []byte
	pos    int
	values int // scanned so far
}

// maxJSONValues limits the values in a body, because two bytes in a list can be decoded to a large struct.
const maxJSONValues = 100_000

func (w *jsonWalker) skipSpace() {
	for w.pos < len(w.text) && strings.IndexByte(" \t\r\n", w.text[w.pos]) >= 0 {
		w.pos++
	}
}

func (w *jsonWalker) scanObject(depth int) ([]jsonMember, error) {
	if depth > api.MaxDepth {
		return nil, app.Invalid("body", "objects and lists are nested more than %d levels deep", api.MaxDepth)
	}
	var out []jsonMember
	seen := map[string]bool{}
	for w.pos++; ; w.pos++ { // skips the { or the comma
		w.skipSpace()
		if w.text[w.pos] == '}' {
			w.pos++
			return out, nil
		}
		name, err := w.scanString()
		if err != nil {
			return nil, err
		}
		if folded := strings.ToLower(name); seen[folded] {
			return nil, app.Invalid(name, "duplicate key in a JSON object")
		} else {
			seen[folded] = true
		}
		w.skipSpace()
		w.pos++ // skips the colon
		w.skipSpace()
		start := w.pos
		if err := w.scanValue(depth); err != nil {
			return nil, err
		}
		out = append(out, jsonMember{name, w.text[start:w.pos:w.pos]})
		w.skipSpace()
		if w.text[w.pos] == '}' {
			w.pos++
			return out, nil
		}
	}
}

func (w *jsonWalker) scanList(depth int) error {
	if depth > api.MaxDepth {
		return app.Invalid("body", "objects and lists are nested more than %d levels deep", api.MaxDepth)
	}
	for w.pos++; ; w.pos++ { // skips the [ or the comma
		w.skipSpace()
		if w.text[w.pos] == ']' {
			w.pos++
			return nil
		}
		if err := w.scanValue(depth); err != nil {
			return err
		}
		w.skipSpace()
		if w.text[w.pos] == ']' {
			w.pos++
			return nil
		}
	}
}

func (w *jsonWalker) scanValue(depth int) error {
	if w.values++; w.values > maxJSONValues {
		return &crm.Error{Code: crm.CodeTooLarge, Item: "body", Message: fmt.Sprintf("exceeds the limit of %d values", maxJSONValues)}
	}
	var err error
	switch w.text[w.pos] {
	case '{':
		_, err = w.scanObject(depth + 1)
	case '[':
		err = w.scanList(depth + 1)
	case '"':
		_, err = w.scanString()
	default:
		for w.pos < len(w.text) && strings.IndexByte(",]} \t\r\n", w.text[w.pos]) < 0 {
			w.pos++
		}
	}
	return err
}

func (w *jsonWalker) scanString() (string, error) {
	start, escaped := w.pos, false
	for w.pos++; w.text[w.pos] != '"'; w.pos++ {
		if w.text[w.pos] == '\\' {
			escaped = true
			w.pos++
		}
	}
	w.pos++
	quoted := w.text[start:w.pos]
	if !escaped {
		return string(quoted[1 : len(quoted)-1]), nil
	}
	if hasUnpairedSurrogate(quoted) {
		return "", app.Invalid("body", "unpaired UTF-16 surrogate in %.60s", quoted)
	}
	var s string
	err := json.Unmarshal(quoted, &s)
	return s, err
}

// hasUnpairedSurrogate reports whether a string literal has an escaped UTF-16 surrogate without its other
// half. encoding/json would silently replace it.
func hasUnpairedSurrogate(quoted []byte) bool {
	afterHigh := false // the previous escape was a high surrogate
	for i := 1; i < len(quoted)-1; i++ {
		isLow := false
		if quoted[i] == '\\' && quoted[i+1] == 'u' {
			isLow = quoted[i+2]|0x20 == 'd' && quoted[i+3]|0x20 >= 'c'
			if isLow != afterHigh {
				return true
			}
			afterHigh = quoted[i+2]|0x20 == 'd' && (quoted[i+3] >= '8' && quoted[i+3] <= '9' || quoted[i+3]|0x20 == 'a' || quoted[i+3]|0x20 == 'b')
			i += 5
			continue
		}
		if afterHigh {
			return true
		}
		if quoted[i] == '\\' {
			i++
		}
	}
	return afterHigh
}
