package api

import (
	"encoding/json"
	"iter"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/tradepost-crm/tradepost/crm"
)

// Fields holds the values of an edit in their JSON form: strings, numbers, nil to clear a field, and
// {"add":…} for sets and counters.
type Fields map[string]any

// Validate rejects strings that are not valid UTF-8, which encoding/json would silently alter.
func (f Fields) Validate() error {
	for _, name := range slices.Sorted(maps.Keys(f)) {
		texts, ok := f[name].([]string)
		if text, isString := f[name].(string); isString {
			texts, ok = []string{text}, true
		}
		if ok && slices.ContainsFunc(texts, func(s string) bool { return !utf8.ValidString(s) }) {
			return &crm.Error{Code: crm.CodeInvalid, Item: name, Message: "the text is not UTF-8; save the file as UTF-8"}
		}
	}
	return nil
}

// JSON yields each field's name and JSON-encoded value, sorted by name. A value that cannot be encoded is
// yielded as invalid JSON, so that parsing it for the field fails.
func (f Fields) JSON() iter.Seq2[string, json.RawMessage] {
	return func(yield func(string, json.RawMessage) bool) {
		for _, name := range slices.Sorted(maps.Keys(f)) {
			raw, encoded := f[name].(json.RawMessage)
			if !encoded {
				var err error
				if raw, err = json.Marshal(f[name]); err != nil {
					raw = json.RawMessage("?")
				}
			}
			if !yield(name, raw) {
				return
			}
		}
	}
}
