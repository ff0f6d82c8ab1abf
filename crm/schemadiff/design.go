// Package schemadiff turns what an admin wants entities and fields to be into edits of the
// metadata. A [Design] names only what matters to it: the rest stays as it is, so that
// making a design true twice changes nothing the second time.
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

// A Design is what an admin wants entities to be.
type Design struct {
	Entities []Entity `json:"entities"`
}

// An Entity is what one entity is to be. In JSON it is one flat object.
type Entity struct {
	Name   string
	Want   Members // label, plural, home, parent, owned, delete, title, layout, translations, retired: see crm.Entity
	Fields []Field // what is not named stays
}

// A Field is what one field is to be. In JSON it is one flat object.
type Field struct {
	Name string
	Want Members // kind, label and the others of crm.Field
}

// Members are members of a definition by their names in JSON. One that is null has its
// default.
type Members map[string]json.RawMessage

// Set makes v the member's value. v must encode as JSON.
func (m Members) Set(name string, v any) {
	b, err := json.Marshal(v)
	if err != nil {
		panic("design: " + name + " does not encode: " + err.Error())
	}
	m[name] = b
}

// What a design may say. Numbers are chosen, and indexes follow from the fields.
var (
	EntityMembers = []string{"label", "plural", "home", "parent", "owned", "delete", "title", "layout", "translations", "retired"}
	FieldMembers  = []string{"label", "kind", "target", "required", "unique", "indexed", "search", "default", "options", "moves", "series",
		"scale", "money", "max", "policy", "immutable", "read_only", "aliases", "retired"}
)

// UnmarshalJSON reads the flat object.
func (e *Entity) UnmarshalJSON(b []byte) (err error) {
	if e.Name, e.Want, err = flat(b, "an entity"); err != nil {
		return err
	}
	if raw, ok := e.Want["fields"]; ok {
		delete(e.Want, "fields")
		if json.Unmarshal(raw, new([]json.RawMessage)) != nil {
			return wrong(e.Name, "%s", `fields: want a list, as [{"name": "serial", "kind": "text"}]`)
		}
		if err := json.Unmarshal(raw, &e.Fields); err != nil {
			return within(e.Name, err)
		}
	}
	return e.Want.known(e.Name, EntityMembers)
}

// UnmarshalJSON reads the flat object.
func (f *Field) UnmarshalJSON(b []byte) (err error) {
	if f.Name, f.Want, err = flat(b, "a field"); err != nil {
		return err
	}
	return f.Want.known(f.Name, FieldMembers)
}

func flat(b []byte, what string) (name string, m Members, err error) {
	if json.Unmarshal(b, &m) != nil || m == nil {
		return "", nil, wrong("", "%s is an object with a name", what)
	}
	if json.Unmarshal(m["name"], &name) != nil || name == "" {
		return "", nil, wrong("", "%s needs a name", what)
	}
	delete(m, "name")
	return name, m, nil
}

func (m Members) known(item string, names []string) error {
	for _, name := range slices.Sorted(maps.Keys(m)) {
		switch {
		case slices.Contains(names, name):
		case name == "id" || name == "number":
			return wrong(item, "%s: numbers are chosen by the masters; leave it out", name)
		default:
			return &crm.Error{Code: crm.CodeUnknownField, Item: item, Message: fmt.Sprintf("nothing called %.60q can be said here%s", name, query.Suggest(name, names))}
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
	return object(e.Name, e.Want, EntityMembers, last), nil
}

// MarshalJSON writes the flat object, the name first.
func (f Field) MarshalJSON() ([]byte, error) { return object(f.Name, f.Want, FieldMembers, nil), nil }

func object(name string, want Members, order []string, last Members) []byte {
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

func wrong(item, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Item: item, Message: fmt.Sprintf(format, args...)}
}

// within puts the entity's name before the field that an error names.
func within(entity string, err error) error {
	e, ok := err.(*crm.Error)
	if !ok {
		return err
	}
	out := *e
	out.Item = strings.TrimSuffix(entity+"."+e.Item, ".")
	return &out
}
