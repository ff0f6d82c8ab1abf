package schemadiff

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// ownIndexes bounds the ids of indexes that a definition declares; those above follow
// from the fields.
const ownIndexes = 0x4000

// membersOf returns the definition of an entity or a field, which has no members that
// are as they are by default.
func membersOf(v any) Members {
	switch d := v.(type) {
	case *crm.Entity:
		bare := *d
		bare.Indexes = slices.DeleteFunc(slices.Clone(d.Indexes), func(x crm.Index) bool { return x.ID >= ownIndexes })
		v = bare
	case *crm.Field:
		bare := *d
		bare.KindName = d.Kind.String()
		v = bare
	}
	b, err := json.Marshal(v)
	out := Members{}
	if err == nil {
		err = json.Unmarshal(b, &out)
	}
	if err != nil {
		panic("design: a definition does not encode: " + err.Error())
	}
	return out
}

// over lays what is wanted over a definition and reads the result into a new T.
func over[T any](have, want Members) (*T, error) {
	all := maps.Clone(have)
	for _, name := range slices.Sorted(maps.Keys(want)) {
		raw := bytes.TrimSpace(want[name])
		if string(raw) == "null" {
			delete(all, name)
			continue
		}
		if raw = plain(name, raw, have); decode(Members{name: raw}, new(T)) != nil {
			return nil, wrong("", "%s: %.60s does not fit; want %s", name, raw, forms[name])
		}
		all[name] = raw
	}
	out := new(T)
	return out, decode(all, out)
}

func decode(m Members, into any) error {
	b, err := json.Marshal(m)
	if err != nil {
		return err
	}
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	return d.Decode(into)
}

// forms says how members look that are often mistaken.
var forms = map[string]string{
	"label": "a text", "plural": "a text", "home": "root, shared or headoffice", "parent": "the name of a link field", "owned": "true or false",
	"delete": "review, edit-wins or delete-wins", "title": "a list of fields", "retired": "true or false",
	"translations": `{"fr": {"Site visit": "Visite"}}`,
	"layout":       `{"list": [fields], "page": [{"label": "…", "fields": [fields]}], "hidden": [fields]}`,
	"kind":         "the name of a kind", "target": "the name of an entity", "required": "true or false", "unique": "true or false", "indexed": "true or false",
	"search": "true or false", "default": "a text", "options": `a list such as ["new", {"value": "won", "label": "Closed won", "color": "green"}]`,
	"moves": `a list of pairs such as [["new", "won"]]`, "series": "a text such as MAC", "scale": "a number of digits", "money": "true or false",
	"max": "a number of bytes", "policy": "latest, set, counter, transition or review", "immutable": "true or false", "read_only": "true or false", "aliases": "a list of texts", "format": "iban",
}

// plain makes of the short forms that people write the ones that definitions have: an
// option may be its value alone, and a value a number.
func plain(name string, raw json.RawMessage, have Members) json.RawMessage {
	switch name {
	case "default":
		return quoted(raw)
	case "options":
		var list []json.RawMessage
		var old []crm.Option
		if json.Unmarshal(raw, &list) != nil || have["options"] != nil && json.Unmarshal(have["options"], &old) != nil {
			return raw
		}
		for i, o := range list {
			var value string
			if json.Unmarshal(quoted(o), &value) != nil {
				continue
			}
			option := crm.Option{Value: value, Label: crm.LabelOf(value)}
			if j := slices.IndexFunc(old, func(o crm.Option) bool { return o.Value == value }); j >= 0 {
				option = old[j]
			}
			list[i], _ = json.Marshal(option) // two texts
		}
		raw, _ = json.Marshal(list) // valid, each of them
	}
	return raw
}

// quoted makes a text of a number, true or false.
func quoted(raw json.RawMessage) json.RawMessage {
	if len(raw) > 0 && bytes.IndexByte([]byte(`"{[`), raw[0]) < 0 {
		return json.RawMessage(`"` + string(raw) + `"`)
	}
	return raw
}

// differ returns the members of now that was has not, or has otherwise, and null for
// those that only was has.
func differ(was, now Members) Members {
	out := Members{}
	for name, raw := range now {
		if !bytes.Equal(raw, was[name]) {
			out[name] = raw
		}
	}
	for name := range was {
		if _, ok := now[name]; !ok {
			out[name] = json.RawMessage("null")
		}
	}
	return out
}
