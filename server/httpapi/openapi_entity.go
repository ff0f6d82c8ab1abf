package httpapi

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
)

// entityTag returns the OpenAPI tag of an entity. The prefix prevents collisions with the fixed tags.
func entityTag(e *crm.Entity) string { return "entity " + e.Name }

// addEntity adds the routes of one entity, with its own types in place of the generic ones:
//
//	account          a record as it is read
//	account.create   the body that creates one
//	account.update   the body that updates one
//	account.page     a page of a list
//	account.written  the response to an edit
func (d openAPIBuilder) addEntity(e *crm.Entity, routes []route) {
	schemas := d.types.Map()
	variant := func(baseName, property string, s *huma.Schema, required ...string) *huma.Schema {
		out := object(maps.Clone(schemas[baseName].Properties), slices.Concat(schemas[baseName].Required, required)...)
		out.Properties[property] = s
		delete(out.Properties, "records")
		return out
	}
	schemas[e.Name], schemas[e.Name+".create"], schemas[e.Name+".update"] = recordSchema(e), createSchema(e), updateSchema(e)
	schemas[e.Name+".page"] = variant("RecordList", "items", listOf(ref(e.Name)))
	schemas[e.Name+".written"] = variant("WriteResult", "record", anyOf(ref(e.Name), null), "record")
	for _, r := range routes {
		op := d.operation(&r)
		op.OperationID, op.Summary, op.Tags = e.Name+"."+r.id, strings.Replace(r.summary, "{entity}", e.Label, 1), []string{entityTag(e)}
		suffixByType := map[string]string{"Record": "", "RecordList": ".page", "WriteResult": ".written", "Fields": ".create"}
		switch r.id {
		case "update", "find_duplicates": // these bodies may omit required fields
			suffixByType["Fields"] = ".update"
		case "dismiss_duplicate": // it returns a dismissed_duplicate record, not a record of e
			delete(suffixByType, "WriteResult")
		}
		specialize := func(content map[string]*huma.MediaType) {
			for _, media := range content {
				if suffix, ok := suffixByType[strings.TrimPrefix(media.Schema.Ref, schemaPrefix)]; ok {
					media.Schema = ref(e.Name + suffix)
				}
			}
		}
		if op.RequestBody != nil {
			specialize(op.RequestBody.Content)
		}
		for _, response := range op.Responses {
			specialize(response.Content)
		}
		d.add(r.method, strings.Replace(r.path, "{entity}", e.Name, 1), op)
	}
}

// recordSchema describes the records of e in responses. An empty field is omitted, or null if the request
// selects it by name.
func recordSchema(e *crm.Entity) *huma.Schema {
	s := object(map[string]*huma.Schema{
		"id":             stringSchema("uuid"),
		app.EntityKey(e): {Type: "string", Enum: []any{e.Name}},
		app.ETagKey(e):   {Type: "string", Pattern: `^[0-9a-z]+-\d+(-\d+\.(\d+\.)?\d+(-\d+\.\d+)*)?$`, Description: "The record version, for If-Match"},
		"created_at":     stringSchema("date-time"),
		"created_by":     text,
		"updated_at":     stringSchema("date-time"),
		"updated_by":     text,
	}, "id", app.EntityKey(e), app.ETagKey(e))
	s.Title = e.Label
	for _, f := range e.ActiveFields() {
		switch value := fieldValueSchema(f); f.Kind {
		case crm.Encrypted:
			s.Properties[f.Name] = fieldSchema(f, ref("Encrypted"), null)
		case crm.Link:
			s.Properties[f.Name] = fieldSchema(f, value, ref("RecordRef"), null)
		default:
			s.Properties[f.Name] = fieldSchema(f, value, null)
		}
	}
	return s
}

func createSchema(e *crm.Entity) *huma.Schema {
	s := object(map[string]*huma.Schema{"id": {Type: "string", Format: "uuid", Description: "Generated if omitted"}})
	for _, f := range e.ActiveFields() {
		if f.ReadOnly {
			continue
		}
		s.Properties[f.Name] = fieldSchema(f, fieldValueSchema(f), null)
		if f.Required && f.Default == "" && f.Series == "" {
			s.Required = append(s.Required, f.Name)
		}
	}
	return s
}

func updateSchema(e *crm.Entity) *huma.Schema {
	s := object(map[string]*huma.Schema{})
	for _, f := range e.ActiveFields() {
		switch value := fieldValueSchema(f); {
		case f.ReadOnly:
		case f.Kind == crm.Choices:
			s.Properties[f.Name] = fieldSchema(f, value, null, object(map[string]*huma.Schema{"add": value, "remove": value}))
		case f.ConflictPolicy() == crm.Counter:
			s.Properties[f.Name] = fieldSchema(f, value, null, object(map[string]*huma.Schema{"add": value}))
		default:
			s.Properties[f.Name] = fieldSchema(f, value, null)
		}
	}
	return s
}

// fieldSchema describes a field whose value matches any of the given schemas.
func fieldSchema(f *crm.Field, forms ...*huma.Schema) *huma.Schema {
	s := anyOf(forms...)
	s.Title, s.Extensions = f.Label, map[string]any{"x-kind": f.Kind.String()}
	for name, enabled := range map[string]bool{"x-required": f.Required, "x-unique": f.Unique, "x-immutable": f.Immutable} {
		if enabled {
			s.Extensions[name] = true
		}
	}
	if f.ConflictPolicy() != crm.Latest {
		s.Extensions["x-conflict-policy"] = f.ConflictPolicy()
	}
	if f.Kind == crm.Link {
		s.Extensions["x-target"] = f.Target
	}
	if f.Default != "" {
		s.Extensions["x-default"] = f.Default
	}
	if f.Max > 0 {
		s.Description = "At most " + strconv.Itoa(f.Max) + " bytes"
	}
	return s
}

// fieldValueSchema describes a value of f in a request.
func fieldValueSchema(f *crm.Field) *huma.Schema {
	switch f.Kind {
	case crm.Integer:
		return &huma.Schema{Type: "integer", Format: "int64"}
	case crm.Bool:
		return &huma.Schema{Type: "boolean"}
	case crm.Decimal:
		number := &huma.Schema{Type: "string", Pattern: `^-?\d+(\.\d{1,9})?$`}
		if f.Money {
			return anyOf(ref("Money"), number)
		}
		return number
	case crm.Date:
		return stringSchema("date")
	case crm.Instant:
		return stringSchema("date-time")
	case crm.Email:
		return stringSchema("email")
	case crm.URL:
		return stringSchema("uri")
	case crm.Link:
		return stringSchema("uuid")
	case crm.Address:
		return ref("CrmPostalAddress")
	case crm.Choice:
		return optionSchema(f)
	case crm.Choices:
		return listOf(optionSchema(f))
	}
	return text
}

func optionSchema(f *crm.Field) *huma.Schema {
	s := &huma.Schema{Type: "string"}
	for _, o := range f.Definition().Options {
		s.Enum = append(s.Enum, o.Value)
	}
	return s
}
