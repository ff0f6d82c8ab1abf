// Package schemadiff turns a declarative schema spec into metadata edits. Applying a [Spec] is idempotent,
// and leaves everything that it does not list unchanged.
package schemadiff

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A Spec is the desired state of a set of entities.
type Spec struct {
	Entities []Entity `json:"entities"`
}

// An Entity is the desired state of one entity. In JSON it is a single flat object.
type Entity struct {
	Name   string
	Want   Members // label, plural, home, scope, parent, owned, delete, title, layout, translations, reference, retired: see crm.Entity
	Fields []Field // unlisted fields are left unchanged
}

// A Field is the desired state of one field. In JSON it is a single flat object.
type Field struct {
	Name string
	Want Members // kind, label and so on: see crm.Field
}

// Members holds the attributes of an entity or field definition as JSON object members, keyed by name. A
// null value resets a member to its default.
type Members map[string]json.RawMessage

// Set sets a member to v. It panics if v cannot be encoded as JSON.
func (m Members) Set(name string, v any) {
	b, err := json.Marshal(v)
	if err != nil {
		panic("schemadiff: encode " + name + ": " + err.Error())
	}
	m[name] = b
}

// The members that a spec may set. IDs are assigned automatically, and indexes are derived from the
// fields.
var (
	EntityMembers = []string{"label", "plural", "home", "scope", "parent", "owned", "delete", "title", "layout", "translations", "reference", "retired"}
	FieldMembers  = []string{"label", "kind", "target", "required", "unique", "ignore_case", "indexed", "search", "default", "options", "moves", "series",
		"number_format", "number_start", "scale", "money", "percent", "max", "policy", "immutable", "read_only", "allow_cycles", "aliases", "retired"}
)

// UnmarshalJSON reads the flat object.
func (e *Entity) UnmarshalJSON(b []byte) (err error) {
	if e.Name, e.Want, err = parseFlatObject(b, "an entity"); err != nil {
		return err
	}
	if raw, ok := e.Want["fields"]; ok {
		delete(e.Want, "fields")
		if json.Unmarshal(raw, new([]json.RawMessage)) != nil {
			return invalid(e.Name, "%s", `fields: want a list, as [{"name": "serial", "kind": "text"}]`)
		}
		if err := json.Unmarshal(raw, &e.Fields); err != nil {
			return prefixItem(e.Name, err)
		}
	}
	return e.Want.checkNames(e.Name, EntityMembers)
}

// UnmarshalJSON reads the flat object.
func (f *Field) UnmarshalJSON(b []byte) (err error) {
	if f.Name, f.Want, err = parseFlatObject(b, "a field"); err != nil {
		return err
	}
	return f.Want.checkNames(f.Name, FieldMembers)
}

func parseFlatObject(b []byte, description string) (name string, m Members, err error) {
	if json.Unmarshal(b, &m) != nil || m == nil {
		return "", nil, invalid("", "%s must be an object with a name", description)
	}
	if json.Unmarshal(m["name"], &name) != nil || name == "" {
		return "", nil, invalid("", "%s needs a name", description)
	}
	delete(m, "name")
	return name, m, nil
}

func (m Members) checkNames(item string, names []string) error {
	for _, name := range slices.Sorted(maps.Keys(m)) {
		switch {
		case slices.Contains(names, name):
		case name == "id" || name == "number":
			return invalid(item, "%s: IDs are assigned by the masters; omit it", name)
		default:
			return &crm.Error{Code: crm.CodeUnknownField, Item: item, Message: fmt.Sprintf("unknown attribute %.60q%s", name, query.Suggest(name, names))}
		}
	}
	return nil
}

// MarshalJSON writes the flat object, the name first and the fields last.
func (e Entity) MarshalJSON() ([]byte, error) {
	last := Members{}
	if len(e.Fields) > 0 {
		last.Set("fields", e.Fields)
	}
	return encodeFlatObject(e.Name, e.Want, EntityMembers, last), nil
}

// MarshalJSON writes the flat object, the name first.
func (f Field) MarshalJSON() ([]byte, error) {
	return encodeFlatObject(f.Name, f.Want, FieldMembers, nil), nil
}

func encodeFlatObject(name string, want Members, order []string, last Members) []byte {
	first := Members{}
	first.Set("name", name)
	var b bytes.Buffer
	write := func(m Members, names ...string) {
		for _, n := range names {
			if raw, ok := m[n]; ok {
				fmt.Fprintf(&b, ",%q:%s", n, raw)
			}
		}
	}
	write(first, "name")
	write(want, order...)
	write(last, "fields")
	return []byte("{" + strings.TrimPrefix(b.String(), ",") + "}")
}

func invalid(item, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Item: item, Message: fmt.Sprintf(format, args...)}
}

// prefixItem prefixes the error's Item with the name of an entity or field.
func prefixItem(name string, err error) error {
	e, ok := err.(*crm.Error)
	if !ok {
		return err
	}
	out := *e
	out.Item = strings.TrimSuffix(name+"."+e.Item, ".")
	return &out
}
