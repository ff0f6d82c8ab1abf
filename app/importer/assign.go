package importer

import (
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Assignments are fields of one record as people type them: "name=Acme",
// "billing_address.city=Oslo", "tags=a,b", "account.external_id=ACME".
type Assignments struct {
	d *draft
}

// ParseAssignments reads assignments of an entity.
func ParseAssignments(schema *crm.Schema, e *crm.Entity, args []string) (*Assignments, error) {
	m := &mapping{schema: schema, entity: e}
	given := map[string]bool{}
	for _, arg := range args {
		path, text, ok := strings.Cut(arg, "=")
		if !ok {
			return nil, misuse(arg, "want FIELD=VALUE")
		}
		if given[path] {
			return nil, misuse(arg, "%s is given twice", path)
		}
		given[path] = true
		if f := e.Field(path); f != nil && f.Kind == crm.Choices {
			text = strings.ReplaceAll(text, ",", ";")
		}
		if err := m.addSet(api.ImportSpec{Set: []string{path + "=" + text}}); err != nil {
			return nil, err
		}
	}
	if err := m.settleBranches(); err != nil {
		return nil, err
	}
	d := &draft{values: map[*crm.Field]crm.Value{}}
	for _, c := range m.set {
		if err := d.put(c.target, c.text, importForm{}); err != nil {
			return nil, err
		}
	}
	return &Assignments{d}, nil
}

// EachLink calls find for each link that names its record by another field than the id:
// link.by is value. What find returns is assigned.
func (a *Assignments) EachLink(find func(link, by *crm.Field, value crm.Value) (crm.RecordID, error)) error {
	for _, l := range a.d.links {
		id, err := find(l.field, l.by, l.value)
		if err != nil {
			return err
		}
		a.d.values[l.field] = crm.LinkValue(id)
	}
	return nil
}

// Values returns what is assigned. The parts of an address are laid over the address
// that the record has, of which was returns the values.
func (a *Assignments) Values(was func(*crm.Field) (crm.Value, error)) (map[*crm.Field]crm.Value, error) {
	for f, list := range a.d.address {
		v, err := was(f)
		if err != nil {
			return nil, err
		}
		is := crm.AddressValue(merge(v.Address(), list))
		if err := f.CheckEntered(is); err != nil {
			return nil, err
		}
		a.d.values[f] = is
	}
	return a.d.values, nil
}
