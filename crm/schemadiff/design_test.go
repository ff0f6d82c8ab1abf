package schemadiff

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

func stock(t *testing.T) *crm.Schema {
	t.Helper()
	s, err := crm.NewSchema(1, catalog.Entities()...)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func read(t *testing.T, text string) Design {
	t.Helper()
	var d Design
	if err := json.Unmarshal([]byte(text), &d); err != nil {
		t.Fatal(err)
	}
	return d
}

// after returns the schema that the plan's ops leave, from the metadata records alone.
func after(t *testing.T, s *crm.Schema, p *Plan) *crm.Schema {
	t.Helper()
	entities, fields := map[crm.RecordID]*crm.Record{}, map[crm.RecordID]*crm.Record{}
	write := func(op crm.Op) {
		list := entities
		if op.Entity == crm.EntityField {
			list = fields
		}
		r := list[op.Record]
		if (r == nil) != (op.Kind == crm.OpCreate) {
			t.Fatalf("%s of record %s, which is there: %v", op.Kind, op.Record, r != nil)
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
		if e.ID >= crm.FirstEntity {
			for _, op := range crm.MetadataOps(e) {
				write(op)
			}
		}
	}
	for _, step := range p.Steps {
		for _, op := range step {
			write(op)
		}
		build() // each step leaves a schema
	}
	return build()
}

const machines = `{"entities": [
	{"name": "visit", "fields": [{"name": "machine", "target": "machine"}, {"name": "number", "series": "VIS"}, {"name": "on", "kind": "date"}]},
	{"name": "machine", "fields": [
		{"name": "serial", "unique": true, "search": true},
		{"name": "account", "kind": "link", "required": true},
		{"name": "status", "options": ["running", {"value": "scrapped", "label": "Thrown away"}], "moves": [["running", "scrapped"]], "default": "running"},
		{"name": "size", "kind": "integer", "default": 5}]},
	{"name": "contact", "fields": [{"name": "badge", "aliases": ["Badge no."]}]}]}`

func TestPlan(t *testing.T) {
	s := stock(t)
	p, err := New(s, read(t, machines))
	if err != nil {
		t.Fatal(err)
	}
	now := after(t, s, p)
	m, v := now.Entity("machine"), now.Entity("visit")
	if m.ID < crm.FirstOwnEntity || v.ID < crm.FirstOwnEntity || m.ID == v.ID {
		t.Errorf("numbers %d and %d", m.ID, v.ID)
	}
	if m.Label != "Machine" || m.Plural != "Machines" || m.Parent != "account" || v.Parent != "machine" || !slices.Equal(m.Title, []string{"serial"}) || !slices.Equal(v.Title, []string{"number"}) {
		t.Errorf("machine is %+v, visit %+v", m, v)
	}
	if f := m.Field("status"); f.Rule() != crm.Transition || !f.Indexed || f.Options[0].Label != "Running" || f.Options[1].Label != "Thrown away" {
		t.Errorf("status is %+v", f)
	}
	if f := now.Entity("contact").Field("badge"); f.ID != crm.FirstOwnField || f.Label != "Badge" {
		t.Errorf("badge is %+v", f)
	}
	if again, err := New(now, read(t, machines)); err != nil || len(again.Changes)+len(again.Steps) > 0 {
		t.Errorf("a second time: %+v, %v", again, err)
	}
	out, err := json.Marshal(Export(now, catalog.Entities()))
	if err != nil {
		t.Fatal(err)
	}
	p, err = New(s, read(t, string(out)))
	if err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	if d := Export(after(t, s, p), catalog.Entities()); len(d.Entities) != 3 {
		t.Errorf("exported again: %+v", d)
	}
	if again, err := New(now, read(t, string(out))); err != nil || len(again.Changes) > 0 {
		t.Errorf("the export is not what was exported: %+v, %v", again, err)
	}
}

// TestSteps makes more than one Mutation holds, with entities that link to each other.
func TestSteps(t *testing.T) {
	var d Design
	for _, name := range []string{"alpha", "beta", "gamma", "delta"} {
		e := Entity{Name: name, Want: Members{}}
		for i := range 150 {
			e.Fields = append(e.Fields, Field{Name: "field_" + strings.Repeat("x", i%9) + string(rune('a'+i%26)) + string(rune('a'+i/26)), Want: Members{}})
		}
		next := Field{Name: "next", Want: Members{}}
		next.Want.Set("target", map[string]string{"alpha": "beta", "beta": "alpha", "gamma": "delta", "delta": "account"}[name])
		e.Fields = append(e.Fields, next)
		d.Entities = append(d.Entities, e)
	}
	s := stock(t)
	p, err := New(s, d)
	if err != nil {
		t.Fatal(err)
	}
	if len(p.Steps) < 2 {
		t.Errorf("%d steps", len(p.Steps))
	}
	for i, step := range p.Steps {
		if n := crm.SizeOf(step...); n > crm.MaxMutation {
			t.Errorf("step %d takes %d bytes", i, n)
		}
	}
	after(t, s, p)
}

func TestRefusals(t *testing.T) {
	s := stock(t)
	p, err := New(s, read(t, machines))
	if err != nil {
		t.Fatal(err)
	}
	s = after(t, s, p)
	for _, tt := range []struct{ design, item, want string }{
		{`{"name":"Machine"}`, "Machine", "small letters"},
		{`{"name":"site"}`, "site", "taken by an entity of the system"},
		{`{"name":"machine","lable":"x"}`, "machine", `did you mean "label"`},
		{`{"name":"machine","id":7}`, "machine", "chosen by the masters"},
		{`{"name":"machine","fields":[{"name":"created_at"}]}`, "", "defined twice"},
		{`{"name":"machine","fields":[{"name":"x","kind":"txt"}]}`, "machine.x", `did you mean "text"`},
		{`{"name":"machine","fields":[{"name":"x","required":"yes"}]}`, "machine.x", "want true or false"},
		{`{"name":"machine","fields":[{"name":"x","kind":"link"}]}`, "machine.x", "needs a target"},
		{`{"name":"machine","fields":[{"name":"x","target":"acount"}]}`, "", `"acount", which does not exist`},
		{`{"name":"machine","fields":[{"name":"x","kind":"integer","default":"many"}]}`, "machine.x", "default"},
		{`{"name":"machine","fields":[{"name":"x","unique":true,"default":"A"}]}`, "machine.x", "the same value"},
		{`{"name":"machine","fields":[{"name":"package"}]}`, "machine.package", "choose another name"},
		{`{"name":"machine","fields":[{"name":"x","kind":"date","money":true}]}`, "machine.x", "it is for a decimal"},
		{`{"name":"machine","fields":[{"name":"x","options":["a","A"]}]}`, "machine.x", "there twice"},
		{`{"name":"machine","fields":[{"name":"status","moves":[["running","runing"]]}]}`, "machine.status", `did you mean "running"`},
		{`{"name":"machine","fields":[{"name":"status","options":["running"]}]}`, "machine.status", `"scrapped" is no option`},
		{`{"name":"machine","fields":[{"name":"serial","kind":"integer"}]}`, "machine.serial", "retire this one"},
		{`{"name":"machine","fields":[{"name":"account","target":"contact"}]}`, "machine.account", "links to account and stays so"},
		{`{"name":"machine","fields":[{"name":"x","series":"ORD"}]}`, "machine.x", "numbers order.number already"},
		{`{"name":"machine","fields":[{"name":"x","series":"m-1"}]}`, "machine.x", "capital letters"},
		{`{"name":"machine","fields":[{"name":"serial","retired":true}]}`, "machine.serial", "in the title"},
		{`{"name":"machine","fields":[{"name":"account","retired":true}]}`, "machine.account", "the parent"},
		{`{"name":"machine","translations":{"french":{"Machine":"Machine"}}}`, "machine", "no language"},
		{`{"name":"machine","translations":{"fr":{"Machine":""}}}`, "machine", "needs a text"},
		{`{"name":"machine","fields":[{"name":"x","options":[{"value":"a","color":"mauve"}]}]}`, "machine.x", "no color"},
		{`{"name":"fleet"}`, "fleet", "a page of that name"},
		{`{"name":"machine","retired":true}`, "machine", "visit.machine links to it"},
		{`{"name":"machine","title":["nothing"]}`, "", `title field "nothing"`},
		{`{"name":"machine","layout":{"list":["seriel"]}}`, "machine", `did you mean "serial"`},
		{`{"name":"machine","layout":{"page":[{"label":"A","fields":["serial"]},{"label":"B","fields":["serial"]}]}}`, "machine", "once"},
		{`{"name":"machine","layout":{"columns":[]}}`, "machine", "does not fit"},
	} {
		var d Design
		err := json.Unmarshal([]byte(`{"entities":[`+tt.design+`]}`), &d)
		if err == nil {
			_, err = New(s, d)
		}
		e, ok := err.(*crm.Error)
		if !ok || e.Item != tt.item || !strings.Contains(e.Message, tt.want) {
			t.Errorf("%s: %v; want %s: …%s…", tt.design, err, tt.item, tt.want)
		}
	}
}

// TestChange edits, retires and brings back, and asks the records where that matters.
func TestChange(t *testing.T) {
	s := stock(t)
	p, err := New(s, read(t, machines))
	if err != nil {
		t.Fatal(err)
	}
	s = after(t, s, p)
	for _, tt := range []struct{ design, action, what, demand string }{
		{`{"name":"machine","label":"Device"}`, "change", "label: Machine → Device", ""},
		{`{"name":"machine","translations":{"sk":{"Device":"Zariadenie"},"fr":{"Device":"Appareil"}}}`, "change", "translations: fr sk", ""},
		{`{"name":"machine","parent":null}`, "change", "parent: account → none", "settled before"},
		{`{"name":"machine","fields":[{"name":"size","retired":true}]}`, "retire", "", ""},
		{`{"name":"machine","fields":[{"name":"size","retired":false}]}`, "restore", "", ""},
		{`{"name":"machine","fields":[{"name":"size","unique":true,"default":null}]}`, "change", "unique: true", "cannot be unique"},
		{`{"name":"machine","fields":[{"name":"status","options":["running","scrapped","sold"]}]}`, "change", "options: running | scrapped → running | scrapped | sold", ""},
	} {
		p, err := New(s, read(t, `{"entities":[`+tt.design+`]}`))
		if err != nil || len(p.Changes) != 1 {
			t.Errorf("%s: %+v, %v", tt.design, p, err)
			continue
		}
		c := p.Changes[0]
		if c.Action != tt.action || !strings.Contains(strings.Join(c.What, ", "), tt.what) {
			t.Errorf("%s: %+v", tt.design, c)
		}
		if tt.demand != "" && (len(p.Demands) != 1 || !strings.Contains(p.Demands[0].Why, tt.demand)) || tt.demand == "" && p.Demands != nil {
			t.Errorf("%s demands %+v", tt.design, p.Demands)
		}
		s = after(t, s, p)
	}
}
