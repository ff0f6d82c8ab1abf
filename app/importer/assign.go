package importer

import (
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Assignments are field values for one record in command-line form: "name=Acme",
// "billing_address.city=Oslo", "tags=a,b", "account.external_id=ACME".
type Assignments struct {
	draft *draft
}

// ParseAssignments parses FIELD=VALUE arguments for an entity.
func ParseAssignments(schema *crm.Schema, e *crm.Entity, args []string) (*Assignments, error) {
	m := &mapping{schema: schema, entity: e}
	assigned := map[string]bool{}
	for _, arg := range args {
		path, text, ok := strings.Cut(arg, "=")
		if !ok {
			return nil, usageError(arg, "want FIELD=VALUE")
		}
		if assigned[path] {
			return nil, usageError(arg, "%s is given twice", path)
		}
		assigned[path] = true
		if f := e.Field(path); f != nil && f.Kind == crm.Choices {
			text = strings.ReplaceAll(text, ",", ";")
		}
		if err := m.addConstants(api.ImportSpec{Set: []string{path + "=" + text}}); err != nil {
			return nil, err
		}
	}
	if err := m.chooseLinkKeys(); err != nil {
		return nil, err
	}
	d := &draft{values: map[*crm.Field]crm.Value{}}
	for _, c := range m.constants {
		if err := d.put(c.target, c.text, cellOptions{}); err != nil {
			return nil, err
		}
	}
	return &Assignments{d}, nil
}

// ResolveLinks resolves the links that identify their target by a field other than the id. find must
// return the id of the target whose lookupField has the given value.
func (a *Assignments) ResolveLinks(find func(link, lookupField *crm.Field, value crm.Value) (crm.RecordID, error)) error {
	for _, l := range a.draft.links {
		id, err := find(l.field, l.lookupField, l.value)
		if err != nil {
			return err
		}
		a.draft.values[l.field] = crm.LinkValue(id)
	}
	return nil
}

// Values returns the assigned values. Address parts are merged into the record's current address, which is
// obtained by calling currentValue.
func (a *Assignments) Values(currentValue func(*crm.Field) (crm.Value, error)) (map[*crm.Field]crm.Value, error) {
	for f, list := range a.draft.address {
		v, err := currentValue(f)
		if err != nil {
			return nil, err
		}
		address := crm.AddressValue(mergeAddress(v.Address(), list))
		if err := f.CheckInput(address); err != nil {
			return nil, err
		}
		a.draft.values[f] = address
	}
	return a.draft.values, nil
}
