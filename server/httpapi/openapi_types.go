package httpapi

import (
	"encoding/json"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

const schemaPrefix = "#/components/schemas/"

var (
	text   = &huma.Schema{Type: "string"}
	null   = &huma.Schema{Type: "null"}
	binary = formatted("binary")
)

func ref(name string) *huma.Schema         { return &huma.Schema{Ref: schemaPrefix + name} }
func formatted(format string) *huma.Schema { return &huma.Schema{Type: "string", Format: format} }
func anyOf(s ...*huma.Schema) *huma.Schema { return &huma.Schema{AnyOf: s} }
func listOf(s *huma.Schema) *huma.Schema   { return &huma.Schema{Type: "array", Items: s} }

func object(properties map[string]*huma.Schema, required ...string) *huma.Schema {
	return &huma.Schema{Type: "object", Properties: properties, Required: required, AdditionalProperties: false}
}

// These types provide schemas for Go types that have a custom JSON encoding.
type (
	valueSchema  struct{}
	fieldsSchema struct{}
	itemSchema   struct{}
	idSchema     struct{}
	textSchema   struct{}
	opaqueSchema struct{}
	designSchema struct{}
)

func (valueSchema) Schema(huma.Registry) *huma.Schema  { return ref("Value") }
func (fieldsSchema) Schema(huma.Registry) *huma.Schema { return ref("Fields") }
func (itemSchema) Schema(huma.Registry) *huma.Schema   { return ref("Item") }
func (idSchema) Schema(huma.Registry) *huma.Schema     { return formatted("uuid") }
func (textSchema) Schema(huma.Registry) *huma.Schema   { return formatted("") }
func (opaqueSchema) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Type: "object", AdditionalProperties: true}
}

// Schema describes an entity in a schema spec. It has the properties of the live schema, but only the
// names are required.
func (designSchema) Schema(r huma.Registry) *huma.Schema {
	part := func(t reflect.Type, members []string) *huma.Schema {
		all := r.Schema(t, false, "").Properties
		out := object(map[string]*huma.Schema{"name": text}, "name")
		for _, name := range members {
			out.Properties[name] = anyOf(all[name], null)
		}
		return out
	}
	entity := part(reflect.TypeFor[api.EntityText](), schemadiff.EntityMembers)
	entity.Properties["fields"] = listOf(part(reflect.TypeFor[api.FieldText](), schemadiff.FieldMembers))
	return entity
}

func alias[From, To any](r huma.Registry) {
	r.RegisterTypeAlias(reflect.TypeFor[From](), reflect.TypeFor[To]())
}

func newRegistry() huma.Registry {
	r := huma.NewMapRegistry(schemaPrefix, typeName)
	alias[json.RawMessage, valueSchema](r)
	alias[crm.Value, valueSchema](r)
	alias[api.Fields, fieldsSchema](r)
	alias[api.Item, itemSchema](r)
	alias[crm.RecordID, idSchema](r)
	alias[crm.Token, textSchema](r)
	alias[api.Opaque, opaqueSchema](r)
	alias[schemadiff.Entity, designSchema](r)
	alias[app.Written, api.Written](r)
	alias[records.Upload, api.Stored](r)
	return r
}

var qualifier = regexp.MustCompile(`[\w./-]*/`)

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
	for part := range strings.FieldsFuncSeq(qualifier.ReplaceAllString(t.String(), ""), func(r rune) bool { return r == '[' || r == ']' }) {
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
func (d document) finishTypes() {
	of := func(v any) *huma.Schema { return d.types.Schema(reflect.TypeOf(v), true, "") }
	of(api.Problem{})
	of(api.ChangeEvent{})
	of(api.StreamEnd{})
	plan, all := of(planfile.Plan{}), d.types.Map()
	value := anyOf(text, &huma.Schema{Type: "number"}, &huma.Schema{Type: "boolean"}, listOf(text), of(api.Money{}), of(crm.PostalAddress{}), of(api.Titled{}), ref("Sealed"), null)
	for name, schema := range all {
		matchEncoding(d.types.TypeFromRef(schemaPrefix+name), schema)
	}
	value.Description = "The value of a field. Decimals and dates are strings; a link is an id, or an object if it was expanded."
	all["Value"] = value
	all["Sealed"] = object(map[string]*huma.Schema{"sealed": {Type: "boolean", Enum: []any{true}}}, "sealed")
	all["Fields"] = &huma.Schema{Type: "object", Description: "Values by field name; null clears a field", AdditionalProperties: ref("Value")}
	all["Item"] = &huma.Schema{Type: "object", Description: "A record of any entity. If a field is named entity or token, the record's own is under _entity or _token.", AdditionalProperties: ref("Value"),
		Properties: map[string]*huma.Schema{"id": formatted("uuid"), "entity": anyOf(text, &huma.Schema{Type: "integer"}), "token": text}, Required: []string{"id"}}
	item := anyOf(ref("Item"), null)
	all["Written"].Properties["record"], all["Written"].Properties["records"] = item, listOf(item)
	all["Trial"].Properties["records"] = listOf(ref("Item"))
	all["RolloutRequest"].Properties["plan"] = plan
	all["CrmOpText"].Required = []string{"op", "entity"}
	all["SavedReport"].Required = append(all["SavedReport"].Required, "id")
	for _, owner := range []string{"AccessExplanation", "AccessReason", "PrivacyExport", "PrivacyTold"} { // their lists are never nil
		for _, p := range all[owner].Properties {
			p.Nullable = false
		}
	}
	d.listValues()
	for _, code := range slices.Sorted(maps.Keys(statuses)) {
		all["Problem"].Properties["code"].Enum = append(all["Problem"].Properties["code"].Enum, code)
	}
}

// addEnums adds the values of the enumerations that package crm defines. Package api uses enum tags
// instead.
func (d document) listValues() {
	var kinds []string
	for k := crm.Text; k <= crm.File; k++ {
		kinds = append(kinds, k.String())
	}
	levels := []string{"none", "own", "team", "territory", "all"}
	for member, values := range map[string][]string{
		"FieldText.kind":            kinds,
		"ColumnText.kind":           kinds,
		"EntityText.home":           {string(crm.HomeRoot), string(crm.HomeShared), string(crm.HomeHeadOffice)},
		"AccessReason.action":       {"read", "create", "edit", "delete", "export", "reveal"},
		"AccessReason.level":        levels,
		"AccessReason.why":          slices.Concat(levels, []string{"shared", "beyond"}),
		"PrivacyAcknowledged.state": {"forgotten", "pending", "removed"},
		"SchemadiffChange.action":   {"add", "change", "retire", "restore"},
	} {
		schema := formatted("")
		for _, v := range values {
			schema.Enum = append(schema.Enum, v)
		}
		owner, name, _ := strings.Cut(member, ".")
		d.types.Map()[owner].Properties[name] = schema
	}
}

// matchEncoding adjusts a struct's schema to match how encoding/json encodes nil. Package api guarantees
// that its lists are never null.
func matchEncoding(t reflect.Type, s *huma.Schema) {
	for name, f := range jsonFields(t) {
		p, tag := s.Properties[name], f.Tag.Get("json")
		if p == nil {
			continue
		}
		if first := t.Field(f.Index[0]); first.Anonymous && first.Type.Kind() == reflect.Pointer {
			s.Required = slices.DeleteFunc(s.Required, func(n string) bool { return n == name })
		}
		omitted, ours := strings.Contains(tag, ",omit"), t.PkgPath() == reflect.TypeFor[api.Item]().PkgPath()
		switch kind := f.Type.Kind(); {
		case strings.HasSuffix(tag, ",string"):
			s.Properties[name] = text
		case kind == reflect.Slice && (omitted || ours):
			for ; p != nil && p.Type == "array"; p = p.Items {
				p.Nullable = false
			}
		case !omitted && (kind == reflect.Pointer && p.Ref != "" || kind == reflect.Map && !ours):
			s.Properties[name] = anyOf(p, null)
		}
	}
}
