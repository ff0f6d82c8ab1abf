package httpapi_test

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// The document is complete: every reference resolves, every operation has a unique ID and a response,
// every path parameter is described, every route is included, and every live entity has its paths, even
// one that was just created.
func TestOpenAPI(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	before := builtinDocument(t)
	boat := &crm.Entity{ID: 200, Name: "boat", Label: "Boat", Plural: "Boats", Home: crm.HomeRoot, Title: []string{"name"}, Fields: []*crm.Field{
		{ID: 16, Name: "name", Label: "Name", Kind: crm.Text, Required: true, Indexed: true},
		{ID: 17, Name: "sails", Label: "Sails", Kind: crm.Choice, Options: []crm.Option{{Value: "one"}, {Value: "two"}}},
		{ID: 18, Name: "trips", Label: "Trips", Kind: crm.Integer, Policy: crm.Counter},
	}}
	s.mustCommit(crm.Request{Actor: "admin", Intent: "entity.create", Ops: crm.MetadataOps(boat)})
	_, after := s.send(t, scenario{method: "GET", path: "/openapi.json"})
	doc := parseDocument(t, after)
	if strings.Contains(before, `"/api/v1/boat"`) || !hasJSONPath(doc, "paths", "/api/v1/boat", "post") {
		t.Error("the new entity is not described")
	}
	sailsTypes := jsonAt(doc, "components", "schemas", "boat", "properties", "sails", "anyOf").([]any)
	if got := sailsTypes[0]; !slices.Equal(toStrings(jsonAt(got, "enum")), []string{"one", "two"}) {
		t.Errorf("got options %v, want one and two", got)
	}
	if got := jsonAt(doc, "components", "schemas", "boat.create", "required"); !slices.Equal(toStrings(got), []string{"name"}) {
		t.Errorf("got required fields %v, want name", got)
	}
	checkReferences(t, doc, doc)
	checkOperations(t, doc)
	paths, entities := jsonAt(doc, "paths").(map[string]any), schemaOf(t, s).Entities
	for _, r := range s.server.APIRoutes() {
		if strings.Contains(r.Path, "{entity}") {
			for _, e := range entities {
				path := strings.Replace(r.Path, "{entity}", e.Name, 1)
				if !hasJSONPath(doc, "paths", path, strings.ToLower(r.Method)) {
					t.Errorf("%s %s is not described", r.Method, path)
				}
			}
		} else if r.ID != "" && !hasJSONPath(doc, "paths", r.Path, strings.ToLower(r.Method)) {
			t.Errorf("%s %s is not described", r.Method, r.Path)
		}
	}
	if len(paths) < 60 {
		t.Errorf("got %d paths, want at least 60", len(paths))
	}
	// The new entity works as described.
	created := s.mustCreate(t, "boat", api.Fields{"name": "Nau", "trips": 2})
	out, err := s.client.Records().Patch(t.Context(), "boat", created.Item.ID, "", api.Fields{"trips": map[string]int{"add": 5}}, 0)
	must(t, err)
	if out.Item.Text("trips") != "7" {
		t.Errorf("after adding to a counter: got %s, want 7 trips", out.Record)
	}
	s.run(t, scenario{name: "remove from a counter", method: "PATCH", path: "/api/v1/boat/" + created.Item.ID,
		body: `{"trips":{"remove":1}}`, status: 400, code: "unknown_field"})
}

func schemaOf(t *testing.T, s *testServer) *crm.Schema {
	t.Helper()
	schema, err := s.client.Schema().Get(t.Context())
	must(t, err)
	return schema
}

var cachedDocument struct {
	sync.Once
	body string
}

// builtinDocument returns the OpenAPI document of a new cluster. It has megabytes, so tests share it.
func builtinDocument(t *testing.T) string {
	t.Helper()
	cachedDocument.Do(func() {
		_, cachedDocument.body = newTestServer(t, nil).send(t, scenario{method: "GET", path: "/openapi.json"})
	})
	return cachedDocument.body
}

func parseDocument(t *testing.T, body string) map[string]any {
	t.Helper()
	var doc map[string]any
	must(t, json.Unmarshal([]byte(body), &doc))
	if doc["openapi"] != "3.1.0" || jsonAt(doc, "info", "title") == nil || jsonAt(doc, "info", "version") == nil {
		t.Errorf("invalid document header: %.200s", body)
	}
	return doc
}

func jsonAt(v any, keys ...string) any {
	for _, k := range keys {
		m, _ := v.(map[string]any)
		v = m[k]
	}
	return v
}

func hasJSONPath(v any, keys ...string) bool { return jsonAt(v, keys...) != nil }

func toStrings(v any) []string {
	var out []string
	list, _ := v.([]any)
	for _, x := range list {
		s, _ := x.(string)
		out = append(out, s)
	}
	return out
}

func checkReferences(t *testing.T, doc map[string]any, v any) {
	t.Helper()
	switch v := v.(type) {
	case map[string]any:
		if target, ok := v["$ref"].(string); ok && !hasJSONPath(doc, strings.Split(strings.TrimPrefix(target, "#/"), "/")...) {
			t.Errorf("unresolved reference %s", target)
		}
		for _, x := range v {
			checkReferences(t, doc, x)
		}
	case []any:
		for _, x := range v {
			checkReferences(t, doc, x)
		}
	}
}

var pathVariable = regexp.MustCompile(`\{(\w+)\}`)

func checkOperations(t *testing.T, doc map[string]any) {
	t.Helper()
	seen := map[string]bool{}
	declaredTags := map[string]bool{}
	for _, tag := range doc["tags"].([]any) {
		declaredTags[jsonAt(tag, "name").(string)] = true
	}
	for path, item := range doc["paths"].(map[string]any) {
		for method, op := range item.(map[string]any) {
			params, _ := jsonAt(op, "parameters").([]any)
			for _, m := range pathVariable.FindAllStringSubmatch(path, -1) {
				if !slices.ContainsFunc(params, func(p any) bool { return jsonAt(p, "in") == "path" && jsonAt(p, "name") == m[1] }) {
					t.Errorf("%s %s does not describe %s", method, path, m[1])
				}
			}
			id, _ := jsonAt(op, "operationId").(string)
			if id == "" || seen[id] {
				t.Errorf("%s %s: empty or duplicate operation ID %q", method, path, id)
			}
			seen[id] = true
			if tags := toStrings(jsonAt(op, "tags")); len(tags) != 1 || !declaredTags[tags[0]] {
				t.Errorf("%s: got tags %v, want one declared tag", id, tags)
			}
			responses, _ := jsonAt(op, "responses").(map[string]any)
			if responses["default"] == nil || len(responses) < 2 {
				t.Errorf("%s: got responses %v, want a default and a success response", id, responses)
			}
		}
	}
}

func TestSchema(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	got := schemaOf(t, s)
	var want *crm.Schema
	_, err := s.Backend().Read(t.Context(), crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error { want = rd.Schema().Public(); return nil })
	must(t, err)
	if got.Version != want.Version || len(got.Entities) != len(want.Entities) {
		t.Fatalf("schema %d with %d entities, want %d with %d", got.Version, len(got.Entities), want.Version, len(want.Entities))
	}
	for _, e := range want.Entities {
		a, err := json.Marshal(records.ToAPISchema(&crm.Schema{Entities: []*crm.Entity{e}}))
		must(t, err)
		b, err := json.Marshal(records.ToAPISchema(&crm.Schema{Entities: []*crm.Entity{got.Entity(e.Name)}}))
		must(t, err)
		if string(a) != string(b) {
			t.Errorf("%s\ngot  %s\nwant %s", e.Name, b, a)
		}
	}
	resp, _ := s.send(t, scenario{method: "GET", path: "/api/v1/schema"})
	ifNoneMatch := map[string]string{"If-None-Match": resp.Header.Get("ETag")}
	s.run(t, scenario{name: "unchanged", method: "GET", path: "/api/v1/schema", header: ifNoneMatch, status: 304})
	invalidFields := []api.FieldSchema{{ID: 16, Name: "f", Field: crm.Field{KindName: "smell"}}}
	invalidSchema := api.Schema{Entities: []api.EntitySchema{{ID: 300, Name: "x", Fields: invalidFields}}}
	if _, err := invalidSchema.Schema(); crm.CodeOf(err) != crm.CodeFormat {
		t.Errorf("unknown field kind: %v", err)
	}
}
