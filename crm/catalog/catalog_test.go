package catalog_test

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

var update = flag.Bool("update", false, "rewrite the golden files")

func mustSchema(tb testing.TB) *crm.Schema {
	tb.Helper()
	s, err := crm.NewSchema(0, catalog.Entities()...)
	if err != nil {
		tb.Fatal(err)
	}
	s.Permissions = []*crm.Record{{}}
	return s
}

// metadataRecords returns the entity and field records that a store would hold after applying ops.
func metadataRecords(ops []crm.Op) (entities, fields []*crm.Record) {
	for _, op := range ops {
		if op.Kind == crm.OpPatch { // only entities are patched
			i := slices.IndexFunc(entities, func(r *crm.Record) bool { return r.ID == op.Record })
			for j, c := range entities[i].Cells {
				if c.Field == op.Cells[0].Field {
					entities[i].Cells[j].Value = op.Cells[0].Value
				}
			}
			continue
		}
		r := &crm.Record{Entity: op.Entity, ID: op.Record, Stamp: crm.Stamp{Rev: 7}}
		for _, c := range op.Cells {
			r.Cells = append(r.Cells, crm.Cell{Field: c.Field, Value: c.Value})
		}
		slices.SortFunc(r.Cells, func(a, b crm.Cell) int { return cmp.Compare(a.Field, b.Field) })
		switch op.Entity {
		case crm.EntityEntity:
			entities = append(entities, r)
		case crm.EntityField:
			fields = append(fields, r)
		}
	}
	return entities, fields
}

func TestOps_RoundTripThroughMetadataRecords(t *testing.T) {
	got, err := crm.SchemaOf(metadataRecords(catalog.Ops()))
	if err != nil {
		t.Fatal(err)
	}
	if got.Version != 7 {
		t.Errorf("got version %d, want 7, the revision of the newest record", got.Version)
	}
	want := mustSchema(t)
	skip := cmpopts.IgnoreUnexported(crm.Entity{}, crm.Field{})
	for _, name := range want.EntityNames() {
		if diff := gocmp.Diff(want.Entity(name), got.Entity(name), skip, cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestRequests_EveryPrefixIsASchemaAndFits(t *testing.T) {
	var ops []crm.Op
	for _, req := range catalog.Requests("admin") {
		ops = append(ops, req.Ops...)
		if _, err := crm.SchemaOf(metadataRecords(ops)); err != nil {
			t.Errorf("after %d ops: %v", len(ops), err)
		}
		size := len(crm.AppendMutation(nil, &crm.Mutation{Actor: req.Actor, Intent: req.Intent, Ops: req.Ops}))
		if size > crm.MaxEdit*3/4 {
			t.Errorf("%v: request has %d bytes, want at most 3/4 of the %d-byte mutation limit", req.Ops[0].Cells[1].Value, size, crm.MaxEdit)
		}
	}
	if !slices.EqualFunc(ops, catalog.Ops(), func(a, b crm.Op) bool { return a.Record == b.Record && a.Kind == b.Kind }) {
		t.Error("Requests and Ops differ")
	}
}

// TestEntities_IDsNeverChange compares the IDs with an append-only golden file. A changed or missing line
// breaks every existing cluster.
func TestEntities_IDsNeverChange(t *testing.T) {
	var b strings.Builder
	for _, e := range catalog.Entities() {
		fmt.Fprintf(&b, "%d %s\n", e.ID, e.Name)
		for _, f := range e.Fields {
			fmt.Fprintf(&b, "  %d %s %s%s\n", f.ID, f.Name, f.Kind, describeTraits(f))
		}
		for _, x := range e.Indexes {
			fmt.Fprintf(&b, "  index %d %s\n", x.ID, strings.Join(x.Fields, ","))
		}
	}
	const golden = "testdata/numbers.txt"
	if *update {
		if err := os.WriteFile(golden, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if diff := gocmp.Diff(string(want), b.String()); diff != "" {
		t.Errorf("IDs changed (-want +got); use -update only after adding a line:\n%s", diff)
	}
}

func describeTraits(f *crm.Field) string {
	s := ""
	for _, t := range []struct {
		word string
		on   bool
	}{{"required", f.Required}, {"unique", f.Unique}, {"immutable", f.Immutable}, {"money", f.Money}} {
		if t.on {
			s += " " + t.word
		}
	}
	if f.Target != "" {
		s += " → " + f.Target
	}
	if f.ConflictPolicy() != crm.Latest {
		s += " " + string(f.ConflictPolicy())
	}
	return s
}

func TestEntities_EveryOneHasTheCommonFields(t *testing.T) {
	for _, e := range mustSchema(t).Entities {
		if e.System {
			continue
		}
		key, ownerField := e.Field("external_id"), e.Field("owner")
		if key == nil || key.ID != 16 || !key.Unique || ownerField == nil || ownerField.ID != 17 || ownerField.Target != "user" {
			t.Errorf("%s: external_id is %+v, owner is %+v", e.Name, key, ownerField)
		}
		if e.Label == "" || e.Plural == "" || len(e.Title) == 0 {
			t.Errorf("%s has no label, plural or title", e.Name)
		}
	}
}

func TestEntities_RootsLeadToAnAccountOrLead(t *testing.T) {
	s := mustSchema(t)
	for _, e := range s.Entities {
		if e.System || e.Home != crm.HomeRoot {
			continue
		}
		root := e
		for root.Parent != "" {
			root = s.Entity(root.Field(root.Parent).Target)
		}
		if root.ID != catalog.Account && root.ID != catalog.Lead && root.ID != catalog.MassUpdate { // a mass update stays in the territory where it was created
			t.Errorf("%s has the root %s, want account, lead or mass_update", e.Name, root.Name)
		}
	}
}

func TestFields_DefaultsOptionsAndTransitionsAreValid(t *testing.T) {
	for _, e := range mustSchema(t).Entities {
		for _, f := range e.Fields {
			if v, err := f.ParseText(f.Default); err != nil || f.Default != "" && v.IsNull() {
				t.Errorf("%s.%s: default %q: %v, %v", e.Name, f.Name, f.Default, v, err)
			}
			seen := map[string]bool{}
			for _, o := range f.Options {
				for _, s := range []string{o.Value, cmp.Or(o.Label, o.Value)} {
					if v, err := f.ParseText(s); err != nil || f.Kind == crm.Choice && v.Str() != o.Value {
						t.Errorf("%s.%s: option %q read from %q: %v, %v", e.Name, f.Name, o.Value, s, v, err)
					}
				}
				if seen[o.Value] {
					t.Errorf("%s.%s: duplicate option %q", e.Name, f.Name, o.Value)
				}
				seen[o.Value] = true
			}
			checkTransitions(t, e, f, seen)
		}
	}
}

func checkTransitions(t *testing.T, e *crm.Entity, f *crm.Field, options map[string]bool) {
	t.Helper()
	if f.Source == "" && len(f.Moves) > 0 != (f.ConflictPolicy() == crm.Transition) {
		t.Errorf("%s.%s: policy %s is inconsistent with %d transitions", e.Name, f.Name, f.ConflictPolicy(), len(f.Moves))
	}
	reached := map[string]bool{f.Default: true}
	for i, m := range f.Moves {
		if !options[m[0]] || !options[m[1]] || m[0] == m[1] || slices.Contains(f.Moves[:i], m) {
			t.Errorf("%s.%s: invalid or duplicate transition %q", e.Name, f.Name, m)
		}
		reached[m[1]] = true
	}
	for o := range options {
		if f.ConflictPolicy() == crm.Transition && !reached[o] {
			t.Errorf("%s.%s: no transition leads to %q", e.Name, f.Name, o)
		}
	}
}

func TestEntities_ReturnsCopies(t *testing.T) {
	a := catalog.Entities()
	a[0].Fields[0].Name = "changed"
	a[0].Fields[0].Aliases[0] = "changed"
	if f := catalog.Entities()[0].Fields[0]; f.Name == "changed" || f.Aliases[0] == "changed" {
		t.Error("Entities returned a field shared with an earlier call, want a copy")
	}
}
