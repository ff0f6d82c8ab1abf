package httpapi

import (
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/client/errcode"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
)

const schemaPrefix = "#/components/schemas/"

var (
	text   = &huma.Schema{Type: "string"}
	null   = &huma.Schema{Type: "null"}
	binary = stringSchema("binary")
)

func ref(name string) *huma.Schema            { return &huma.Schema{Ref: schemaPrefix + name} }
func stringSchema(format string) *huma.Schema { return &huma.Schema{Type: "string", Format: format} }
func anyOf(s ...*huma.Schema) *huma.Schema    { return &huma.Schema{AnyOf: s} }
func listOf(s *huma.Schema) *huma.Schema      { return &huma.Schema{Type: "array", Items: s} }

func object(properties map[string]*huma.Schema, required ...string) *huma.Schema {
	return &huma.Schema{Type: "object", Properties: properties, Required: required, AdditionalProperties: false}
}

// These types provide schemas for Go types that have a custom JSON encoding.
type (
	valueSchema         struct{}
	fieldsSchema        struct{}
	genericRecordSchema struct{}
	idSchema            struct{}
	textSchema          struct{}
	opaqueSchema        struct{}
	entitySpecSchema    struct{}
)

func (valueSchema) Schema(huma.Registry) *huma.Schema         { return ref("Value") }
func (fieldsSchema) Schema(huma.Registry) *huma.Schema        { return ref("Fields") }
func (genericRecordSchema) Schema(huma.Registry) *huma.Schema { return ref("Record") }
func (idSchema) Schema(huma.Registry) *huma.Schema            { return stringSchema("uuid") }
func (textSchema) Schema(huma.Registry) *huma.Schema          { return stringSchema("") }
func (opaqueSchema) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Type: "object", AdditionalProperties: true}
}

// Schema describes an entity in a schema spec. It has the properties of the live schema, but only the
// names are required.
func (entitySpecSchema) Schema(r huma.Registry) *huma.Schema {
	specSchema := func(t reflect.Type, members []string) *huma.Schema {
		schemas := r.Schema(t, false, "").Properties
		out := object(map[string]*huma.Schema{"name": text}, "name")
		for _, name := range members {
			out.Properties[name] = anyOf(schemas[name], null)
		}
		return out
	}
	entity := specSchema(reflect.TypeFor[api.EntitySchema](), schemadiff.EntityMembers)
	entity.Properties["fields"] = listOf(specSchema(reflect.TypeFor[api.FieldSchema](), schemadiff.FieldMembers))
	return entity
}

func registerAlias[From, To any](r huma.Registry) {
	r.RegisterTypeAlias(reflect.TypeFor[From](), reflect.TypeFor[To]())
}

func newRegistry() huma.Registry {
	r := huma.NewMapRegistry(schemaPrefix, typeName)
	registerAlias[json.RawMessage, valueSchema](r)
	registerAlias[crm.Value, valueSchema](r)
	registerAlias[api.Fields, fieldsSchema](r)
	registerAlias[api.Record, genericRecordSchema](r)
	registerAlias[crm.RecordID, idSchema](r)
	registerAlias[crm.Version, textSchema](r)
	registerAlias[api.Opaque, opaqueSchema](r)
	registerAlias[schemadiff.Entity, entitySpecSchema](r)
	registerAlias[app.Written, api.WriteResult](r)
	registerAlias[records.Upload, api.UploadStatus](r)
	return r
}

var importPathPrefix = regexp.MustCompile(`[\w./-]*/`)

// typeName returns the schema name of a Go type. A type outside the API's own packages is prefixed with
// its package name, and Items[T] becomes TItems. Every name is capitalized, so it cannot collide with an
// entity name.
func typeName(t reflect.Type, hint string) string {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Name() == "" {
		return hint
	}
	var name string
	for part := range strings.FieldsFuncSeq(importPathPrefix.ReplaceAllString(t.String(), ""), func(r rune) bool { return r == '[' || r == ']' }) {
		pkg, base, _ := strings.Cut(part, ".")
		if pkg == "api" || pkg == "httpapi" {
			pkg = ""
		}
		name = capitalized(pkg) + capitalized(base) + name
	}
	return name
}

func capitalized(s string) string { return strings.ToUpper(s[:min(1, len(s))]) + s[min(1, len(s)):] }

// finishTypes adds the schemas that no operation refers to by type, and corrects details that huma cannot
// infer.
func (d openAPIBuilder) finishTypes() {
	register := func(v any) *huma.Schema { return d.types.Schema(reflect.TypeOf(v), true, "") }
	register(api.Problem{})
	register(api.ChangeEvent{})
	register(api.StreamEnd{})
	plan, schemas := register(planfile.Plan{}), d.types.Map()
	value := anyOf(text, &huma.Schema{Type: "number"}, &huma.Schema{Type: "boolean"}, listOf(text),
		register(api.Money{}), register(crm.PostalAddress{}), register(api.RecordRef{}), ref("Encrypted"), null)
	for name, schema := range schemas {
		adjustForJSONEncoding(d.types.TypeFromRef(schemaPrefix+name), schema)
	}
	value.Description = "The value of a field. Decimals and dates are strings; a link is an id, or an object if it was expanded."
	schemas["Value"] = value
	schemas["Encrypted"] = object(map[string]*huma.Schema{"encrypted": {Type: "boolean", Enum: []any{true}}}, "encrypted")
	change := object(map[string]*huma.Schema{"add": ref("Value"), "remove": listOf(text)})
	change.Description = "In an update: the amount to add to a counter, or the choices to add and remove"
	schemas["Fields"] = &huma.Schema{
		Type:                 "object",
		Description:          "Values by field name; null clears a field",
		AdditionalProperties: anyOf(ref("Value"), change),
	}
	schemas["Record"] = &huma.Schema{
		Type: "object",
		Description: "A record of any entity. " +
			"If a field is named entity or etag, the record's own is under _entity or _etag.",
		AdditionalProperties: ref("Value"),
		Properties: map[string]*huma.Schema{
			"id":     stringSchema("uuid"),
			"entity": anyOf(text, &huma.Schema{Type: "integer"}),
			"etag":   text,
		},
		Required: []string{"id"},
	}
	item := anyOf(ref("Record"), null)
	schemas["WriteResult"].Properties["record"], schemas["WriteResult"].Properties["records"] = item, listOf(item)
	schemas["MutationPreview"].Properties["records"] = listOf(ref("Record"))
	schemas["RolloutRequest"].Properties["plan"] = plan
	schemas["CrmOpJSON"].Required = []string{"op", "entity"}
	schemas["SavedReport"].Required = append(schemas["SavedReport"].Required, "id")
	// The lists in these types are never nil.
	for _, owner := range []string{"AccessExplanation", "AccessReason", "DisclosureExport", "DisclosureExportedRecord"} {
		for _, p := range schemas[owner].Properties {
			p.Nullable = false
		}
	}
	d.addEnums()
	codes := schemas["Problem"].Properties["code"]
	for info := range errcode.All() {
		if info.Status != 0 {
			codes.Enum = append(codes.Enum, info.Code)
		}
	}
}

// addEnums adds the values of the enumerations that package crm defines. Package api uses enum tags
// instead.
func (d openAPIBuilder) addEnums() {
	var kinds []string
	for k := crm.Text; k <= crm.File; k++ {
		kinds = append(kinds, k.String())
	}
	levels := []string{"none", "own", "team", "territory", "all"}
	for member, values := range map[string][]string{
		"FieldSchema.kind":           kinds,
		"ReportColumn.kind":          kinds,
		"EntitySchema.home":          {string(crm.HomeRoot), string(crm.HomeShared), string(crm.HomeHeadOffice)},
		"EntitySchema.scope":         {string(crm.ScopeTerritory), string(crm.ScopeSite), string(crm.ScopeCompany)},
		"AccessReason.action":        {"read", "create", "edit", "delete", "export", "reveal", "import"},
		"AccessReason.level":         levels,
		"AccessReason.basis":         slices.Concat(levels, []string{"shared", "beyond"}),
		"DisclosureNodeStatus.state": {"erased", "pending", "removed"},
		"SchemadiffChange.action":    {"add", "change", "retire", "restore"},
	} {
		schema := stringSchema("")
		for _, v := range values {
			schema.Enum = append(schema.Enum, v)
		}
		owner, name, _ := strings.Cut(member, ".")
		d.types.Map()[owner].Properties[name] = schema
	}
}

// adjustForJSONEncoding adjusts a struct's schema to match how encoding/json encodes nil values and fields
// tagged ",string". Package api guarantees that its lists are never null.
func adjustForJSONEncoding(t reflect.Type, s *huma.Schema) {
	for name, f := range jsonFields(t) {
		p, tag := s.Properties[name], f.Tag.Get("json")
		if p == nil {
			continue
		}
		if first := t.Field(f.Index[0]); first.Anonymous && first.Type.Kind() == reflect.Pointer {
			s.Required = slices.DeleteFunc(s.Required, func(n string) bool { return n == name })
		}
		omitted, isAPIType := strings.Contains(tag, ",omit"), t.PkgPath() == reflect.TypeFor[api.Record]().PkgPath()
		switch kind := f.Type.Kind(); {
		case strings.HasSuffix(tag, ",string"):
			s.Properties[name] = text
		case kind == reflect.Slice && (omitted || isAPIType):
			for ; p != nil && p.Type == "array"; p = p.Items {
				p.Nullable = false
			}
		case !omitted && (kind == reflect.Pointer && p.Ref != "" || kind == reflect.Map && !isAPIType):
			s.Properties[name] = anyOf(p, null)
		}
	}
}
