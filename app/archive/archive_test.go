package archive

import (
	"bytes"
	"io"
	"regexp"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

func builtIn(t testing.TB) *codec {
	schema, err := crm.NewSchema(1, catalog.Entities()...)
	if err != nil {
		t.Fatal(err)
	}
	return &codec{schema: schema, tables: map[[2]string]*table{}}
}

func TestPolicies_DecideEveryEntity(t *testing.T) {
	schema := builtIn(t).schema
	order, secret := entitiesOf(schema), regexp.MustCompile(`secret|token|password|hash|^key$`)
	for _, e := range schema.Entities {
		p, listed := policies[e.ID]
		if e.ID.IsSystem() && !listed {
			t.Errorf("add %s to policies, and to docs/reference/archive-format.md if it is left out", e.Name)
		}
		for _, name := range slices.Concat(p.omit, p.key) {
			if e.Field(name) == nil {
				t.Errorf("the policy of %s names the unknown field %s", e.Name, name)
			}
		}
		if !slices.Contains(order, e) {
			continue
		}
		for _, f := range e.Fields {
			if (secret.MatchString(f.Name) || e.System && f.Kind == crm.Encrypted) && !slices.Contains(p.omit, f.Name) {
				t.Errorf("%s.%s looks like a secret, and is exported", e.Name, f.Name)
			}
		}
		if f := e.Field(e.Parent); f != nil && slices.Index(order, schema.Entity(f.Target)) > slices.Index(order, e) {
			t.Errorf("%s is imported before its parent", e.Name)
		}
	}
}

func TestParseValue_ReadsAnyYear(t *testing.T) {
	for _, v := range []crm.Value{crm.InstantMillis(253402318799000), crm.DateDays(5_000_000), crm.DateDays(-800_000), crm.DateDays(0)} {
		raw, _ := v.MarshalJSON()
		if got, err := parseValue(v.Kind(), raw); !got.Equal(v) {
			t.Errorf("%s was read as %v, %v", raw, got, err)
		}
	}
}

// Whatever a line is read as must be storable, and must be read again as the same values.
func FuzzLine(f *testing.F) {
	const id = `{"id":"01900000-0000-7000-8000-000000000001",`
	f.Add([]byte(id + `"fields":{"name":" =1\r\n","tags":[" a","b;c"],"billing_address":{"city":"NULL"},"_cleaned":["name"]}}`))
	f.Add([]byte(id + `"fields":{"of":"account","merged.name":"x","moved":["contact:01900000-0000-7000-8000-000000000001/account"]}}`))
	c := builtIn(f)
	f.Fuzz(func(t *testing.T, text []byte) {
		l, _ := newLineReader("", io.NopCloser(bytes.NewReader(text)), nil).next()
		if l == nil {
			return
		}
		for _, e := range []*crm.Entity{c.schema.Entity("account"), c.schema.Entity("merge")} {
			r, err := c.record(e, l, 1)
			if err != nil {
				continue
			}
			if _, err := crm.DecodeRecord(e.ID, r.ID, crm.AppendRecord(nil, r)); err != nil {
				t.Fatal(err)
			}
			table := c.tableOf(e, r)
			for _, cell := range r.Cells {
				field := table.byID[cell.Field]
				raw, _ := table.encode(field, cell.Value)
				if again, err := table.decode(field, raw); err == nil && !again.Equal(cell.Value) && field.Name != "territory_number" {
					t.Errorf("%s: %v became %v", field.Name, cell.Value, again)
				}
			}
		}
	})
}
