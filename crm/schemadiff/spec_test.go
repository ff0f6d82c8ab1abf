package schemadiff_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

func builtinSchema(t *testing.T) *crm.Schema {
	t.Helper()
	s, err := crm.NewSchema(1, catalog.Entities()...)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func parseSpec(t *testing.T, text string) schemadiff.Spec {
	t.Helper()
	var spec schemadiff.Spec
	if err := json.Unmarshal([]byte(text), &spec); err != nil {
		t.Fatal(err)
	}
	return spec
}

// schemaAfter returns the schema that results from the plan's ops, built only from the metadata records.
func schemaAfter(t *testing.T, s *crm.Schema, p *schemadiff.Plan) *crm.Schema {
	t.Helper()
	entities, fields := map[crm.RecordID]*crm.Record{}, map[crm.RecordID]*crm.Record{}
	write := func(op crm.Op) {
		list := entities
		if op.Entity == crm.EntityField {
			list = fields
		}
		r := list[op.Record]
		if (r == nil) != (op.Kind == crm.OpCreate) {
			t.Fatalf("%s of record %s, exists: %v", op.Kind, op.Record, r != nil)
		}
		if r == nil {
			r = &crm.Record{Entity: op.Entity, ID: op.Record}
			list[op.Record] = r
		}
		for _, in := range op.Cells {
			if c := r.Cell(in.Field); c != nil {
				c.Value = in.Value
				continue
			}
			r.Cells = append(r.Cells, crm.Cell{Field: in.Field, Value: in.Value})
			slices.SortFunc(r.Cells, func(a, b crm.Cell) int { return int(a.Field) - int(b.Field) })
		}
	}
	build := func() *crm.Schema {
		var list [2][]*crm.Record
		for i, m := range []map[crm.RecordID]*crm.Record{entities, fields} {
			for _, r := range m {
				list[i] = append(list[i], r)
			}
		}
		out, err := crm.SchemaOf(list[0], list[1])
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	for _, e := range s.Entities {
		if !e.ID.IsSystem() {
			for _, op := range crm.MetadataOps(e) {
				write(op)
			}
		}
	}
	for _, step := range p.Steps {
		for _, op := range step {
			write(op)
		}
		build() // the schema must be valid after each step
	}
	return build()
}

const machinesSpec = `{"entities": [
	{"name": "visit", "fields": [{"name": "machine", "target": "machine"}, {"name": "number", "series": "VIS"}, {"name": "on", "kind": "date"}]},
	{"name": "machine", "fields": [
		{"name": "serial", "unique": true, "search": true},
		{"name": "account", "kind": "link", "required": true},
		{"name": "status", "options": ["running", {"value": "scrapped", "label": "Thrown away"}], "moves": [["running", "scrapped"]], "default": "running"},
		{"name": "size", "kind": "integer", "default": 5}]},
	{"name": "contact", "fields": [{"name": "badge", "aliases": ["Badge no."]}]}]}`

func TestPlan(t *testing.T) {
	s := builtinSchema(t)
	p, err := schemadiff.New(s, parseSpec(t, machinesSpec))
	if err != nil {
		t.Fatal(err)
	}
	newSchema := schemaAfter(t, s, p)
	m, v := newSchema.Entity("machine"), newSchema.Entity("visit")
	if m.ID < crm.FirstCustomEntity || v.ID < crm.FirstCustomEntity || m.ID == v.ID {
		t.Errorf("got entity IDs %d and %d, want distinct custom IDs", m.ID, v.ID)
	}
	labelsOK := m.Label == "Machine" && m.Plural == "Machines"
	parentsOK := m.Parent == "account" && v.Parent == "machine"
	titlesOK := slices.Equal(m.Title, []string{"serial"}) && slices.Equal(v.Title, []string{"number"})
	if !labelsOK || !parentsOK || !titlesOK {
		t.Errorf("wrong default label, parent or title: machine is %+v, visit is %+v", m, v)
	}
	if f := m.Field("status"); f.ConflictPolicy() != crm.Transition || !f.Indexed || f.Options[0].Label != "Running" || f.Options[1].Label != "Thrown away" {
		t.Errorf("got status field %+v, want an indexed transition field with labeled options", f)
	}
	if f := newSchema.Entity("contact").Field("badge"); f.ID != crm.FirstCustomField || f.Label != "Badge" {
		t.Errorf("got badge field %+v, want the first custom field ID and the label Badge", f)
	}
	if replanned, err := schemadiff.New(newSchema, parseSpec(t, machinesSpec)); err != nil || len(replanned.Changes)+len(replanned.Steps) > 0 {
		t.Errorf("applying the spec twice: got %+v, %v; want no changes", replanned, err)
	}
	out, err := json.Marshal(schemadiff.Export(newSchema, catalog.Entities()))
	if err != nil {
		t.Fatal(err)
	}
	p, err = schemadiff.New(s, parseSpec(t, string(out)))
	if err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	if spec := schemadiff.Export(schemaAfter(t, s, p), catalog.Entities()); len(spec.Entities) != 3 {
		t.Errorf("second export: got %+v, want 3 entities", spec)
	}
	if replanned, err := schemadiff.New(newSchema, parseSpec(t, string(out))); err != nil || len(replanned.Changes) > 0 {
		t.Errorf("applying the export changes the schema: %+v, %v", replanned, err)
	}
}

// TestSteps uses a spec that is too large for one mutation and has entities that link to each other.
func TestSteps(t *testing.T) {
	var spec schemadiff.Spec
	for _, name := range []string{"alpha", "beta", "gamma", "delta"} {
		e := schemadiff.Entity{Name: name, Want: schemadiff.Members{}}
		for i := range 150 {
			e.Fields = append(e.Fields, schemadiff.Field{Name: "field_" + strings.Repeat("x",
				i%9) + string(rune('a'+i%26)) + string(rune('a'+i/26)), Want: schemadiff.Members{}})
		}
		next := schemadiff.Field{Name: "next", Want: schemadiff.Members{}}
		next.Want.Set("target", map[string]string{"alpha": "beta", "beta": "alpha", "gamma": "delta", "delta": "account"}[name])
		e.Fields = append(e.Fields, next)
		spec.Entities = append(spec.Entities, e)
	}
	s := builtinSchema(t)
	p, err := schemadiff.New(s, spec)
	if err != nil {
		t.Fatal(err)
	}
	if len(p.Steps) < 2 {
		t.Errorf("got %d steps, want at least 2", len(p.Steps))
	}
	for i, step := range p.Steps {
		if n := crm.EncodedSize(step...); n > crm.MaxEdit {
			t.Errorf("step %d is %d bytes, over the mutation size limit", i, n)
		}
	}
	schemaAfter(t, s, p)
}

func TestNew_RejectsInvalidSpecs(t *testing.T) {
	s := builtinSchema(t)
	p, err := schemadiff.New(s, parseSpec(t, machinesSpec))
	if err != nil {
		t.Fatal(err)
	}
	s = schemaAfter(t, s, p)
	for _, tt := range []struct{ spec, item, want string }{
		{`{"name":"Machine"}`, "Machine", "lower-case letters"},
		{`{"name":"site"}`, "site", "used by a system entity"},
		{`{"name":"machine","lable":"x"}`, "machine", `did you mean "label"`},
		{`{"name":"machine","id":7}`, "machine", "assigned by the masters"},
		{`{"name":"machine","fields":[{"name":"created_at"}]}`, "", "defined twice"},
		{`{"name":"machine","fields":[{"name":"x","kind":"txt"}]}`, "machine.x", `did you mean "text"`},
		{`{"name":"machine","fields":[{"name":"x","required":"yes"}]}`, "machine.x", "want true or false"},
		{`{"name":"machine","fields":[{"name":"x","kind":"link"}]}`, "machine.x", "needs a target"},
		{`{"name":"machine","fields":[{"name":"x","target":"acount"}]}`, "", `"acount", which does not exist`},
		{`{"name":"machine","fields":[{"name":"x","kind":"integer","default":"many"}]}`, "machine.x", "default"},
		{`{"name":"machine","fields":[{"name":"x","unique":true,"default":"A"}]}`, "machine.x", "the same value"},
		{`{"name":"machine","fields":[{"name":"package"}]}`, "machine.package", "choose another name"},
		{`{"name":"machine","fields":[{"name":"x","kind":"date","money":true}]}`, "machine.x", "applies only to a decimal"},
		{`{"name":"machine","fields":[{"name":"x","kind":"date","percent":true}]}`, "machine.x", "applies only to a decimal"},
		{`{"name":"machine","fields":[{"name":"x","kind":"decimal","percent":true,"money":true}]}`, "machine.x", "cannot also be money"},
		{`{"name":"machine","fields":[{"name":"x","kind":"decimal","percent":true,"default":"101"}]}`, "machine.x", "from 0 to 100"},
		{`{"name":"machine","fields":[{"name":"x","options":["a","A"]}]}`, "machine.x", "appears twice"},
		{`{"name":"machine","fields":[{"name":"status","moves":[["running","runing"]]}]}`, "machine.status", `did you mean "running"`},
		{`{"name":"machine","fields":[{"name":"status","options":["running"]}]}`, "machine.status", `"scrapped" is not an option`},
		{`{"name":"machine","fields":[{"name":"serial","kind":"integer"}]}`, "machine.serial", "retire this one"},
		{`{"name":"machine","fields":[{"name":"account","target":"contact"}]}`, "machine.account", "cannot be changed from account"},
		{`{"name":"machine","fields":[{"name":"x","series":"ORD"}]}`, "machine.x", "already used by order.number"},
		{`{"name":"machine","fields":[{"name":"x","series":"m-1"}]}`, "machine.x", "capital letters"},
		{`{"name":"machine","fields":[{"name":"serial","retired":true}]}`, "machine.serial", "in the title"},
		{`{"name":"machine","fields":[{"name":"account","retired":true}]}`, "machine.account", "the parent"},
		{`{"name":"machine","translations":{"french":{"Machine":"Machine"}}}`, "machine", "not a language code"},
		{`{"name":"machine","translations":{"fr":{"Machine":""}}}`, "machine", "needs a text"},
		{`{"name":"machine","fields":[{"name":"x","options":[{"value":"a","color":"mauve"}]}]}`, "machine.x", "not a color"},
		{`{"name":"fleet"}`, "fleet", "reserved by the app"},
		{`{"name":"machine","retired":true}`, "machine", "visit.machine links to it"},
		{`{"name":"machine","title":["nothing"]}`, "", `title field "nothing"`},
		{`{"name":"machine","layout":{"list":["seriel"]}}`, "machine", `did you mean "serial"`},
		{`{"name":"machine","layout":{"page":[{"label":"A","fields":["serial"]},{"label":"B","fields":["serial"]}]}}`, "machine", "once"},
		{`{"name":"machine","layout":{"columns":[]}}`, "machine", "is not valid"},
	} {
		var spec schemadiff.Spec
		err := json.Unmarshal([]byte(`{"entities":[`+tt.spec+`]}`), &spec)
		if err == nil {
			_, err = schemadiff.New(s, spec)
		}
		e, ok := err.(*crm.Error)
		if !ok || e.Item != tt.item || !strings.Contains(e.Message, tt.want) {
			t.Errorf("%s: %v; want %s: …%s…", tt.spec, err, tt.item, tt.want)
		}
	}
}

// TestChange edits, retires and restores definitions, and checks the preconditions of each change.
func TestChange(t *testing.T) {
	s := builtinSchema(t)
	p, err := schemadiff.New(s, parseSpec(t, machinesSpec))
	if err != nil {
		t.Fatal(err)
	}
	s = schemaAfter(t, s, p)
	for _, tt := range []struct{ spec, action, detail, precondition string }{
		{`{"name":"machine","label":"Device"}`, "change", "label: Machine → Device", ""},
		{`{"name":"machine","translations":{"sk":{"Device":"Zariadenie"},"fr":{"Device":"Appareil"}}}`, "change", "translations: fr sk", ""},
		{`{"name":"machine","parent":null}`, "change", "parent: account → none", "has no records"},
		{`{"name":"machine","fields":[{"name":"size","retired":true}]}`, "retire", "", ""},
		{`{"name":"machine","fields":[{"name":"size","retired":false}]}`, "restore", "", ""},
		{`{"name":"machine","fields":[{"name":"size","unique":true,"default":null}]}`, "change", "unique: true", "cannot be unique"},
		{`{"name":"machine","fields":[{"name":"status","options":["running","scrapped","sold"]}]}`,
			"change", "options: running | scrapped → running | scrapped | sold", ""},
	} {
		p, err := schemadiff.New(s, parseSpec(t, `{"entities":[`+tt.spec+`]}`))
		if err != nil || len(p.Changes) != 1 {
			t.Errorf("%s: got %+v, %v; want one change", tt.spec, p, err)
			continue
		}
		c := p.Changes[0]
		if c.Action != tt.action || !strings.Contains(strings.Join(c.Details, ", "), tt.detail) {
			t.Errorf("%s: got %+v, want action %s and detail %q", tt.spec, c, tt.action, tt.detail)
		}
		hasPrecondition := len(p.Preconditions) == 1 && strings.Contains(p.Preconditions[0].Reason, tt.precondition)
		if tt.precondition != "" && !hasPrecondition || tt.precondition == "" && p.Preconditions != nil {
			t.Errorf("%s: got preconditions %+v", tt.spec, p.Preconditions)
		}
		s = schemaAfter(t, s, p)
	}
}
