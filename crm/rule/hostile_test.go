package rule

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// TestCompile_Hostile: what is written to keep a node busy is refused, or read, at once.
func TestCompile_Hostile(t *testing.T) {
	schema, deal := testSchema(t)
	half := MaxLength / 2
	for name, text := range map[string]string{
		"parentheses": strings.Repeat("(", half) + strings.Repeat(")", half), "open": strings.Repeat("(", MaxLength), "not": strings.Repeat("!", MaxLength-4) + "done",
		"minus": strings.Repeat("-", MaxLength-6) + "amount", "lists": strings.Repeat("[", half) + strings.Repeat("]", half), "ternary": strings.Repeat("done?1:", MaxLength/8) + "2",
		"sum": strings.Repeat("1+", half-1) + "1", "or": strings.Repeat("done||", MaxLength/6-1) + "done", "points": "name" + strings.Repeat(".a", half-2),
		"calls": strings.Repeat("size(", MaxLength/6) + "name" + strings.Repeat(")", 600), "quotes": strings.Repeat(`"`, MaxLength), "text": `name == "` + strings.Repeat("x", MaxLength-20) + `"`,
		"loops": strings.Repeat("tags.all(a,", MaxLength/12) + "done" + strings.Repeat(")", 300), "maps": strings.Repeat("{1:", half/2) + "1" + strings.Repeat("}", half/2),
		"members": strings.Repeat("1 in[", MaxLength/6) + strings.Repeat("]", 600), "garbage": strings.Repeat("a ? b ( [ \x00 ", 300), "long": strings.Repeat("x", 1<<20),
	} {
		began := time.Now()
		x, err := Compile(schema, deal, text)
		if err == nil {
			_, err = x.Value(sample())
		}
		if took := time.Since(began); !testing.Short() && took > 5*time.Second || err != nil && crm.CodeOf(err) == crm.CodeInternal {
			t.Errorf("%s: %v after %s", name, err, took)
		}
	}
}

// TestExpr_LongRecords: a record as long as people can make it keeps no rule busy.
func TestExpr_LongRecords(t *testing.T) {
	schema, deal := testSchema(t)
	var tags []string
	for i := range crm.MaxMembers {
		tags = append(tags, fmt.Sprint("tag", i))
	}
	long := strings.Repeat("Ää", crm.MaxText/4)
	r := record(deal.ID, otherID, map[crm.FieldID]crm.Value{16: crm.TextValue(long), 24: crm.ChoicesValue(tags...), 33: crm.TextValue(long[2:])})
	for text, want := range map[string]error{
		`tags.all(t, !name.contains(t))`: ErrCost, `tags.all(t, name != "x")`: ErrCost, `[name].exists(t, ` + strings.Repeat("t == reason || ", 250) + `false)`: ErrCost,
		strings.Repeat("name == reason || ", 200) + "done": ErrCost, strings.Repeat("tags != was.tags || ", 200) + "done": ErrCost,
		`tags.exists(t, t == "tag1000")`: nil, `name.contains(reason) && size(name) > 10`: nil,
	} {
		x, err := Compile(schema, deal, text)
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		v, err := x.Value(Records{Now: r, Was: r})
		if took := time.Since(began); !testing.Short() && took > time.Second || err != want || err == nil && !v.Bool() {
			t.Errorf("%.60s: %v, %v after %s", text, v, err, took)
		}
	}
}
