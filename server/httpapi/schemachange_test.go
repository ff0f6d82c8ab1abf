package httpapi_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

const machineSpec = `{"entities":[{"name":"machine","fields":[{"name":"serial","unique":true,"search":true},{"name":"account","kind":"link"},{"name":"run_hours","kind":"integer"}]}]}`

// A custom entity is usable through every part of the API as soon as it is created.
func TestSchemaChange(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	a := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	for _, sc := range []scenario{
		{name: "dry run", method: "POST", path: "/api/v1/schema?dry_run=true", body: machineSpec,
			status: 200, want: []string{
				`"dry_run":true`, `{"entity":"machine","action":"add","details":["label: Machine"`, `"parent: account"`,
			}},
		{name: "dry run creates nothing", method: "GET", path: "/api/v1/machine", status: 404, code: "unknown_entity"},
		{name: "create entity", method: "POST", path: "/api/v1/schema", body: machineSpec,
			status: 200, want: []string{`"action":"add"`}, notWant: []string{"dry_run"}},
		{name: "repeated change is a no-op", method: "POST", path: "/api/v1/schema", body: machineSpec, status: 200, want: []string{`"changes":[]`}},
		{name: "create", method: "POST", path: "/api/v1/machine", body: `{"serial":"M-7","account":"` + a + `","run_hours":12}`, status: 201},
		{name: "create a duplicate", method: "POST", path: "/api/v1/machine", body: `{"serial":"M-7"}`, status: 409, code: "duplicate_key"},
		{name: "list", method: "GET", path: `/api/v1/machine?filter=account.name+%3D%3D+"acme"&sort=serial`, status: 200, want: []string{`"serial":"M-7"`}},
		{name: "search", method: "GET", path: "/api/v1/search?q=m+7", status: 200, want: []string{`"entity":"machine","title":"M-7"`}},
		{name: "report", method: "GET", path: "/api/v1/reports?entity=machine&group=account.name&measure=sum(run_hours)",
			status: 200, want: []string{`["Acme",12]`}},
		{name: "openapi", method: "GET", path: "/openapi.json", status: 200, want: []string{`"/api/v1/machine"`, `"run_hours":{`}},
		{name: "schema", method: "GET", path: "/api/v1/schema", status: 200, want: []string{`"effective_layout":{"list":["serial","account","run_hours"],"card":["account","run_hours"],"create":["serial","account","run_hours"],"page":[{"label":"Machine","fields":["serial","account","run_hours"]}]}`}},
		{name: "add a field", method: "POST", path: "/api/v1/schema",
			body: `{"entities":[{"name":"machine","fields":[{"name":"color","default":"red"}]}]}`, status: 200},
		{name: "new field gets its default", method: "POST", path: "/api/v1/machine", body: `{"serial":"M-0"}`, status: 201, want: []string{`"color":"red"`}},
		{name: "report by the new field", method: "GET", path: "/api/v1/reports?entity=machine&group=color", status: 200, want: []string{`["red",1]`}},
		{name: "retire the new field", method: "POST", path: "/api/v1/schema",
			body: `{"entities":[{"name":"machine","fields":[{"name":"color","retired":true}]}]}`, status: 200},
		{name: "retire", method: "POST", path: "/api/v1/schema",
			body:   `{"entities":[{"name":"machine","fields":[{"name":"run_hours","retired":true}]}]}`,
			status: 200, want: []string{`"action":"retire"`}},
		{name: "retired field is hidden", method: "GET", path: "/api/v1/machine", status: 200, notWant: []string{"run_hours"}},
		{name: "retired field can be selected", method: "GET", path: "/api/v1/machine?fields=run_hours", status: 200, want: []string{`"run_hours":12`}},
		{name: "retired field rejects writes", method: "POST", path: "/api/v1/machine", body: `{"serial":"M-8","run_hours":1}`, status: 409, code: "retired"},
		{name: "retired field is not in OpenAPI", method: "GET", path: "/openapi.json", status: 200, notWant: []string{`"run_hours":{`}},
		{name: "restore", method: "POST", path: "/api/v1/schema",
			body:   `{"entities":[{"name":"machine","fields":[{"name":"run_hours","retired":false}]}]}`,
			status: 200, want: []string{`"action":"restore"`}},
		{name: "restored field is visible", method: "GET", path: "/api/v1/machine", status: 200, want: []string{`"run_hours":12`}},
		{name: "cannot change home with records", method: "POST", path: "/api/v1/schema",
			body:   `{"entities":[{"name":"machine","home":"shared"}]}`,
			status: 400, code: "invalid", want: []string{"the entity has 2 records"}},
		{name: "create another", method: "POST", path: "/api/v1/machine", body: `{"serial":"M-9","run_hours":12}`, status: 201},
		{name: "dry run counts affected records", method: "POST", path: "/api/v1/schema?dry_run=true",
			body:   `{"entities":[{"name":"machine","fields":[{"name":"run_hours","indexed":true}]}]}`,
			status: 200, want: []string{`"details":["indexed: true"],"records":3`}},
		{name: "not unique", method: "POST", path: "/api/v1/schema",
			body:   `{"entities":[{"name":"machine","fields":[{"name":"run_hours","unique":true}]}]}`,
			status: 409, code: "duplicate_key", want: []string{`more than one record has \"12\"`}},
		{name: "reserved path", method: "POST", path: "/api/v1/schema", body: `{"entities":[{"name":"search"}]}`,
			status: 400, code: "invalid", want: []string{"the name is reserved"}},
		{name: "reserved path prefix", method: "POST", path: "/api/v1/schema", body: `{"entities":[{"name":"raft"}]}`, status: 400, code: "invalid"},
		{name: "entities not a list", method: "POST", path: "/api/v1/schema", body: `{"entities":{"name":"x"}}`,
			status: 400, code: "invalid", want: []string{"must be a list"}},
		{name: "no entities", method: "POST", path: "/api/v1/schema", body: `{}`, status: 400, code: "invalid", want: []string{"must be a list"}},
		{name: "misspelled property", method: "POST", path: "/api/v1/schema",
			body:   `{"entities":[{"name":"machine","fields":[{"name":"x","requierd":true}]}]}`,
			status: 400, code: "unknown_field", want: []string{`"item":"machine.x"`, `did you mean \"required\"`}},
		{name: "invalid dry_run", method: "POST", path: "/api/v1/schema?dry_run=maybe", body: machineSpec, status: 400, code: "invalid"},
	} {
		s.run(t, sc)
	}
}

// The first segment of every API path and web app page is a reserved entity name.
func TestSchemaChange_ReservedNames(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	schema := schemaOf(t, s)
	wantReserved := func(segment, source string) {
		if !schemadiff.Reserved(segment) && schema.Entity(segment) == nil {
			t.Errorf("%s begins with %q, which is not a reserved entity name: add it to crm/schemadiff/names.go", source, segment)
		}
	}
	for _, r := range s.server.APIRoutes() {
		if rest, ok := strings.CutPrefix(r.Path, "/api/v1/"); ok && rest[0] != '{' {
			segment, _, _ := strings.Cut(rest, "/")
			wantReserved(segment, r.Path)
		}
	}
	pages, err := os.ReadFile("../../web/src/router.tsx")
	must(t, err)
	found := regexp.MustCompile(`\(\s*"/([a-z_]+)`).FindAllStringSubmatch(string(pages), -1)
	if len(found) < 2 {
		t.Fatal("no pages were found in router.tsx")
	}
	for _, m := range found {
		wantReserved(m[1], "a page")
	}
}

// The kind of a field cannot be changed, even by editing its metadata record directly.
func TestSchemaChange_FieldKindIsImmutable(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	schema := schemaOf(t, s)
	f := *schema.Entity("account").Field("name")
	f.Kind = crm.Integer
	op := crm.MetadataOps(&crm.Entity{ID: catalog.Account, Fields: []*crm.Field{&f}})[1]
	definition, err := op.Cells[2].Value.MarshalJSON()
	must(t, err)
	body := `{"definition":` + string(definition) + `}`
	resp, response := s.send(t, scenario{method: "PATCH", path: "/api/v1/field/" + op.Record.String(), body: body})
	if resp.StatusCode != http.StatusBadRequest || !strings.Contains(response, "cannot be changed") {
		t.Errorf("changing the kind through the record: got %d %s, want 400", resp.StatusCode, response)
	}
}

// A racingNode simulates another user who adds a field just before each schema change.
type racingNode struct {
	app.Node
	racesLeft int
}

func (c *racingNode) Commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	if c.racesLeft > 0 && req.Intent == "schema.apply" {
		c.racesLeft--
		ops := slices.Clone(req.Ops)
		f := crm.Field{ID: crm.FirstCustomField + crm.FieldID(c.racesLeft), Name: fmt.Sprintf("other_%d", c.racesLeft), Label: "Other", Kind: crm.Text}
		ops[0] = crm.MetadataOps(&crm.Entity{ID: crm.EntityID(ops[0].Cells[3].Value.Int()), Fields: []*crm.Field{&f}})[1]
		if _, err := c.Node.Commit(ctx, crm.Request{Actor: "bo", Ops: ops}); err != nil {
			return crm.Receipt{}, err
		}
	}
	return c.Node.Commit(ctx, req)
}

// Two admins who add a field concurrently get different field IDs.
func TestSchemaChange_ConcurrentFields(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	s.Wrap(&racingNode{s.Backend(), 1})
	s.run(t, scenario{name: "add", method: "POST", path: "/api/v1/schema", body: `{"entities":[{"name":"contact","fields":[{"name":"badge"}]}]}`, status: 200})
	e := schemaOf(t, s).Entity("contact")
	if e.Field("badge") == nil || e.Field("other_0") == nil || e.Field("badge").ID == e.Field("other_0").ID {
		t.Errorf("got fields %v and %v, want two with different IDs", e.Field("badge"), e.Field("other_0"))
	}
}

// A rule can be tested against one record, the newest records or all records.
func TestRule_TestAgainstRecords(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	s.mustCreate(t, "account", api.Fields{"name": "Old", "phone": "5550 0100"})
	good := s.mustCreate(t, "account", api.Fields{"name": "Acme", "phone": "5550 0100"}).Item.ID
	bad := s.mustCreate(t, "account", api.Fields{"name": "Bolt"}).Item.ID
	rule := `{"entity":"account","field":"phone","expression":"phone != null","message":"Ask for a phone number",`
	for _, sc := range []scenario{
		{name: "invalid record", body: rule + `"record":"` + bad + `"}`,
			status: 200, want: []string{`"checked":1,"violations":1`, `"title":"Bolt"`, "Ask for a phone number"}},
		{name: "valid record", body: rule + `"record":"` + good + `"}`, status: 200, want: []string{`"checked":1,"violations":0`}},
		{name: "the newest", body: rule + `"last":2}`, status: 200, want: []string{`"checked":2,"violations":1`}},
		{name: "all", body: rule + `"last":0}`, status: 200, want: []string{`"checked":3,"violations":1`}},
		{name: "unknown record", body: rule + `"record":"` + crm.RecordID{9}.String() + `"}`, status: 404, code: "not_found"},
		{name: "invalid id", body: rule + `"record":"Bolt"}`, status: 400, code: "invalid"},
		{name: "too many", body: rule + `"last":1001}`, status: 400, code: "invalid"},
	} {
		sc.method, sc.path = "POST", "/api/v1/rules/test"
		s.run(t, sc)
	}
}
