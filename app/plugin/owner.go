package plugin

import (
	"bytes"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

// A storedManifest is the value of crm.PluginManifest.
type storedManifest struct {
	api.PluginManifest
	Owns []string `json:"owns,omitempty"` // the definitions that an upgrade may change, as ENTITY or ENTITY.FIELD
}

// claim returns the definitions that the plug-in owns once it is installed in s: those that it owned before, and those
// that it declares and no other plug-in owns. It is an error to change a definition that it did not own before.
func (m manifest) claim(s *crm.Schema, plugins []*installed) ([]string, error) {
	var owns, taken []string
	for _, p := range plugins {
		if taken = append(taken, p.Owns...); p.Name == m.Name {
			owns = slices.Clone(p.Owns)
		}
	}
	plan, err := schemadiff.New(s, m.Spec)
	if err != nil {
		return nil, err
	}
	declared := m.fields()
	for _, e := range m.Entities {
		if len(e.Want) > 0 || s.Entity(e.Name) == nil {
			declared = append(declared, e.Name)
		}
	}
	for _, c := range plan.Changes {
		item := c.Entity
		if c.Field != "" {
			item += "." + c.Field
		}
		switch before := s.Entity(c.Entity); {
		case before == nil || !slices.Contains(declared, item):
		case c.Action != "add" && !slices.Contains(owns, item):
			return nil, app.Invalid(item, "already exists with another definition, and this plug-in does not own it; use another name, or declare it unchanged")
		case isRequired(plan.Schema.Entity(c.Entity), c.Field) && !isRequired(before, c.Field) && !slices.Contains(owns, c.Entity):
			return nil, app.Invalid(item, "a plug-in can require a field only in its own entities; check the value in a hook instead")
		}
	}
	return append(owns, slices.DeleteFunc(declared, func(item string) bool { return slices.Contains(taken, item) })...), nil
}

func isRequired(e *crm.Entity, field string) bool {
	if e == nil {
		return false
	}
	f := e.Field(field)
	return f != nil && f.Required && !f.Retired
}

func (m manifest) fields() (names []string) {
	for _, e := range m.Entities {
		for _, f := range e.Fields {
			names = append(names, e.Name+"."+f.Name)
		}
	}
	return names
}

// FieldsOf returns the fields that a package declares, as ENTITY.FIELD, or an error if its manifest cannot be read.
func FieldsOf(pkg []byte) ([]string, error) {
	_, m, err := readPackage(bytes.NewReader(pkg))
	return m.fields(), err
}
