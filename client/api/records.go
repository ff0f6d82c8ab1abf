package api

import (
	"encoding/json"
	"iter"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/tradepost-crm/tradepost/crm"
)

// Fields are the values of an edit, as the API writes them: texts, numbers,
// nil to clear, {"add":…} for sets and counters.
type Fields map[string]any

// Validate refuses texts that are not UTF-8, which encoding/json would change.
func (f Fields) Validate() error {
	for _, name := range slices.Sorted(maps.Keys(f)) {
		texts, ok := f[name].([]string)
		if text, one := f[name].(string); one {
			texts, ok = []string{text}, true
		}
		if ok && slices.ContainsFunc(texts, func(s string) bool { return !utf8.ValidString(s) }) {
			return &crm.Error{Code: crm.CodeInvalid, Item: name, Message: "the text is not UTF-8; save the file as UTF-8"}
		}
	}
	return nil
}

// JSON yields the fields by name, each value as JSON. A value that does not encode is yielded as
// invalid JSON, which no field accepts.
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
