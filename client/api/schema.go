package api

import "github.com/tradepost-crm/tradepost/crm"

// A Schema is the live schema in its API form.
type Schema struct {
	Version  crm.Rev        `json:"version"`
	Entities []EntitySchema `json:"entities"` // sorted by id
}

// An EntitySchema is a crm.Entity plus the members that its JSON form omits.
type EntitySchema struct {
	ID   crm.EntityID `json:"id"`
	Name string       `json:"name"`
	crm.Entity
	EffectiveLayout crm.Layout    `json:"effective_layout"` // the entity's layout, or a default derived from its fields
	Fields          []FieldSchema `json:"fields"`           // sorted by id; excludes the system fields that every record has
	Work            *WorkFilters  `json:"work,omitempty"`   // set if the records can be claimed and reassigned
}

// WorkFilters select the records of an entity that need work.
type WorkFilters struct {
	Open       string `json:"open"`       // empty: the records never close
	Unassigned string `json:"unassigned"` // open records that a user can claim
}

// A FieldSchema is a crm.Field plus the members that its JSON form omits.
type FieldSchema struct {
	ID   crm.FieldID `json:"id"`
	Name string      `json:"name"`
	crm.Field
}

// Schema converts the API form to a crm.Schema.
func (t Schema) Schema() (*crm.Schema, error) {
	var list []*crm.Entity
	for i := range t.Entities {
		entity := &t.Entities[i]
		if entity.ID.IsSystem() {
			continue // crm.NewSchema adds the system entities
		}
		e := entity.Entity
		e.ID, e.Name, e.Fields = entity.ID, entity.Name, nil
		for _, field := range entity.Fields {
			f := field.Field
			for _, s := range f.Settings { // the API has only names
				s.Key, s.GroupKey = s.Name, s.Group
			}
			f.ID, f.Name = field.ID, field.Name
			var ok bool
			if f.Kind, ok = crm.ParseKind(f.KindName); !ok {
				message := "this client does not support the field kind " + f.KindName
				return nil, &crm.Error{Code: crm.CodeFormat, Op: "read schema", Item: e.Name + "." + f.Name, Message: message}
			}
			e.Fields = append(e.Fields, &f)
		}
		list = append(list, &e)
	}
	s, err := crm.NewSchema(t.Version, list...)
	if err != nil {
		return nil, err
	}
	return s.Public(), nil
}
