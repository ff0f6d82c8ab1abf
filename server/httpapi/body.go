package httpapi

import (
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

// A member is one name-value pair of a JSON object.
type member struct {
	name string
	raw  json.RawMessage
}

// readObject reads the request body as one JSON object and returns its members in order. It rejects input
// that JSON parsers disagree on: invalid UTF-8, duplicate names (ignoring case), unpaired surrogates and
// trailing data.
func readObject(w http.ResponseWriter, r *http.Request) ([]member, error) {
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
	return parseObject(body)
}

func parseObject(body []byte) ([]member, error) {
	if !utf8.Valid(body) {
		return nil, app.Invalid("body", "must be valid UTF-8")
	}
	if !json.Valid(body) {
		return nil, app.Invalid("body", "invalid JSON: %v", json.Unmarshal(body, new(json.RawMessage)))
	}
	w := walker{text: body}
	w.space()
	if body[w.at] != '{' {
		return nil, app.Invalid("body", "must be a JSON object")
	}
	return w.object(1)
}

// A jsonWalker scans text that json.Valid has accepted, so it can assume correct syntax. It checks only
// what json.Valid does not.
type walker struct {
	text []byte
	at   int
}

func (w *walker) space() {
	for w.at < len(w.text) && strings.IndexByte(" \t\r\n", w.text[w.at]) >= 0 {
		w.at++
	}
}

func (w *walker) object(depth int) ([]member, error) {
	if depth > api.MaxDepth {
		return nil, app.Invalid("body", "objects and lists are nested more than %d levels deep", api.MaxDepth)
	}
	var out []member
	seen := map[string]bool{}
	for w.at++; ; w.at++ { // past { or ,
		w.space()
		if w.text[w.at] == '}' {
			w.at++
			return out, nil
		}
		name, err := w.string()
		if err != nil {
			return nil, err
		}
		if folded := strings.ToLower(name); seen[folded] {
			return nil, app.Invalid(name, "duplicate key in a JSON object")
		} else {
			seen[folded] = true
		}
		w.space()
		w.at++ // the colon
		w.space()
		start := w.at
		if err := w.value(depth); err != nil {
			return nil, err
		}
		out = append(out, member{name, w.text[start:w.at:w.at]})
		w.space()
		if w.text[w.at] == '}' {
			w.at++
			return out, nil
		}
	}
}

func (w *walker) list(depth int) error {
	if depth > api.MaxDepth {
		return app.Invalid("body", "objects and lists are nested more than %d levels deep", api.MaxDepth)
	}
	for w.at++; ; w.at++ { // past [ or ,
		w.space()
		if w.text[w.at] == ']' {
			w.at++
			return nil
		}
		if err := w.value(depth); err != nil {
			return err
		}
		w.space()
		if w.text[w.at] == ']' {
			w.at++
			return nil
		}
	}
}

func (w *walker) value(depth int) error {
	var err error
	switch w.text[w.at] {
	case '{':
		_, err = w.object(depth + 1)
	case '[':
		err = w.list(depth + 1)
	case '"':
		_, err = w.string()
	default:
		for w.at < len(w.text) && strings.IndexByte(",]} \t\r\n", w.text[w.at]) < 0 {
			w.at++
		}
	}
	return err
}

func (w *walker) string() (string, error) {
	start, escaped := w.at, false
	for w.at++; w.text[w.at] != '"'; w.at++ {
		if w.text[w.at] == '\\' {
			escaped = true
			w.at++
		}
	}
	w.at++
	quoted := w.text[start:w.at]
	if !escaped {
		return string(quoted[1 : len(quoted)-1]), nil
	}
	if halfSurrogate(quoted) {
		return "", app.Invalid("body", "unpaired UTF-16 surrogate in %.60s", quoted)
	}
	var s string
	err := json.Unmarshal(quoted, &s)
	return s, err
}

// hasUnpairedSurrogate reports whether a string literal has an escaped UTF-16 surrogate without its other
// half. encoding/json would silently replace it.
func halfSurrogate(quoted []byte) bool {
	high := false // the previous escape was a high surrogate
	for i := 1; i < len(quoted)-1; i++ {
		low := false
		if quoted[i] == '\\' && quoted[i+1] == 'u' {
			low = quoted[i+2]|0x20 == 'd' && quoted[i+3]|0x20 >= 'c'
			if low != high {
				return true
			}
			high = quoted[i+2]|0x20 == 'd' && (quoted[i+3] >= '8' && quoted[i+3] <= '9' || quoted[i+3]|0x20 == 'a' || quoted[i+3]|0x20 == 'b')
			i += 5
			continue
		}
		if high {
			return true
		}
		if quoted[i] == '\\' {
			i++
		}
	}
	return high
}
