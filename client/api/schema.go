package api

import "github.com/tradepost-crm/tradepost/crm"

// A SchemaText is the live schema as the API writes it.
type SchemaText struct {
	Version  crm.Rev      `json:"version"`
	Entities []EntityText `json:"entities"` // by id
}

// An EntityText is an entity with what crm.Entity keeps elsewhere.
type EntityText struct {
	ID   crm.EntityID `json:"id"`
	Name string       `json:"name"`
	crm.Entity
	Shown  crm.Layout  `json:"shown"`  // what people are to see of it: its layout, or one that follows from its fields
	Fields []FieldText `json:"fields"` // by id, without those of every record
}

// A FieldText is a field with what crm.Field keeps elsewhere.
type FieldText struct {
	ID   crm.FieldID `json:"id"`
	Name string      `json:"name"`
	crm.Field
}

// Schema builds the schema that the text describes.
func (t SchemaText) Schema() (*crm.Schema, error) {
	var list []*crm.Entity
	for i := range t.Entities {
		text := &t.Entities[i]
		if text.ID < crm.FirstEntity {
			continue // every schema has the system's
		}
		e := text.Entity
		e.ID, e.Name, e.Fields = text.ID, text.Name, nil
		for _, ft := range text.Fields {
			f := ft.Field
			f.ID, f.Name = ft.ID, ft.Name
			var ok bool
			if f.Kind, ok = crm.ParseKind(f.KindName); !ok {
				return nil, &crm.Error{Code: crm.CodeFormat, Op: "read schema", Item: e.Name + "." + f.Name, Message: "a field of a kind that this program does not know: " + f.KindName}
			}
			e.Fields = append(e.Fields, &f)
		}
		list = append(list, &e)
	}
	s, err := crm.NewSchema(t.Version, list...)
	if err != nil {
		return nil, err
	}
	return s.Open(), nil
}
