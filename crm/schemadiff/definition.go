package schemadiff

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// declaredIndexLimit is the exclusive upper bound on the IDs of explicitly declared indexes. Higher IDs
// belong to indexes derived from the fields.
const declaredIndexLimit = 0x4000

// sameDefinition reports whether two fields have equal members. Most fields of a plan are copies, and are not encoded.
func sameDefinition(a, b *crm.Field) bool {
	return reflect.DeepEqual(a, b) || len(diffMembers(membersOf(a), membersOf(b))) == 0
}

// membersOf returns the definition of an entity or field, without the members that have default values.
func membersOf(v any) Members {
	switch d := v.(type) {
	case *crm.Entity:
		clone := *d
		clone.Indexes = slices.DeleteFunc(slices.Clone(d.Indexes), func(x crm.Index) bool { return x.ID >= declaredIndexLimit })
		v = clone
	case *crm.Field:
		v = d.Definition()
	}
	b, err := json.Marshal(v)
	out := Members{}
	if err == nil {
		err = json.Unmarshal(b, &out)
	}
	if err != nil {
		panic("schemadiff: encode definition: " + err.Error())
	}
	return out
}

// merge applies the members in want on top of those in current and decodes the result into a new T.
func merge[T any](current, want Members) (*T, error) {
	all := maps.Clone(current)
	for _, name := range slices.Sorted(maps.Keys(want)) {
		raw := bytes.TrimSpace(want[name])
		if string(raw) == "null" {
			delete(all, name)
			continue
		}
		if raw = expandShorthand(name, raw, current); decode(Members{name: raw}, new(T)) != nil {
			return nil, invalid("", "%s: %.60s is not valid; want %s", name, raw, memberFormats[name])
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

// memberFormats describes the expected format of members, for error messages.
var memberFormats = map[string]string{
	"label":        "a string",
	"plural":       "a string",
	"home":         "root, shared or headoffice",
	"scope":        "territory, site or company",
	"parent":       "the name of a link field",
	"owned":        "true or false",
	"delete":       "review, edit-wins or delete-wins",
	"title":        "a list of fields",
	"retired":      "true or false",
	"reference":    `{"key": "zip", "joins": [{"entity": "account", "field": "billing_address.postal_code", "name": "area"}]}`,
	"translations": `{"fr": {"Site visit": "Visite"}}`,
	"layout": `{"list": [fields], "card": [fields], "header": [fields], "create": [fields], ` +
		`"page": [{"label": "…", "fields": [fields]}], "hidden": [fields]}`,
	"kind":          "the name of a kind",
	"target":        "the name of an entity",
	"required":      "true or false",
	"unique":        "true or false",
	"ignore_case":   "true or false",
	"indexed":       "true or false",
	"search":        "true or false",
	"default":       "a string",
	"options":       `a list such as ["new", {"value": "won", "label": "Closed won", "color": "green"}]`,
	"moves":         `a list of pairs such as [["new", "won"]]`,
	"series":        "a string such as MAC",
	"scale":         "a number of digits",
	"money":         "true or false",
	"percent":       "true or false",
	"max":           "a number of bytes",
	"policy":        "latest, set, counter, transition, review or strictest",
	"immutable":     "true or false",
	"read_only":     "true or false",
	"aliases":       "a list of strings",
	"format":        "iban for an encrypted field, or email or phone for choices",
	"number_format": "a string such as INV-{YYYY}-{0000}",
	"number_start":  "a whole number",
	"allow_cycles":  "true or false",
	"lookup":        "site.name, territory.code or message_template.name",
}

// expandShorthand converts shorthand to the canonical form. An option may be given as just its value, and
// a default or an option value may be given as a JSON number or boolean instead of a string.
func expandShorthand(name string, raw json.RawMessage, current Members) json.RawMessage {
	switch name {
	case "default":
		return quoted(raw)
	case "options":
		var list []json.RawMessage
		var old []crm.Option
		if json.Unmarshal(raw, &list) != nil || current["options"] != nil && json.Unmarshal(current["options"], &old) != nil {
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
			list[i], _ = json.Marshal(option) // cannot fail: only strings
		}
		raw, _ = json.Marshal(list) // cannot fail: every element is valid JSON
	}
	return raw
}

// quoted converts a JSON number or boolean to a JSON string.
func quoted(raw json.RawMessage) json.RawMessage {
	if len(raw) > 0 && bytes.IndexByte([]byte(`"{[`), raw[0]) < 0 {
		return json.RawMessage(`"` + string(raw) + `"`)
	}
	return raw
}

// diffMembers returns the members that are new or changed in after, and null for those that were removed.
func diffMembers(before, after Members) Members {
	out := Members{}
	for name, raw := range after {
		if !bytes.Equal(raw, before[name]) {
			out[name] = raw
		}
	}
	for name := range before {
		if _, ok := after[name]; !ok {
			out[name] = json.RawMessage("null")
		}
	}
	return out
}
