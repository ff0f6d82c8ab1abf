package rule_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/rule"
)

// TestCompile_Hostile checks that denial-of-service expressions are rejected or compiled quickly.
func TestCompile_Hostile(t *testing.T) {
	schema, deal := testSchema(t)
	half := rule.MaxLength / 2
	for name, text := range map[string]string{
		"parentheses": strings.Repeat("(", half) + strings.Repeat(")", half),
		"open":        strings.Repeat("(", rule.MaxLength),
		"not":         strings.Repeat("!", rule.MaxLength-4) + "done",
		"minus":       strings.Repeat("-", rule.MaxLength-6) + "amount",
		"lists":       strings.Repeat("[", half) + strings.Repeat("]", half),
		"ternary":     strings.Repeat("done?1:", rule.MaxLength/8) + "2",
		"sum":         strings.Repeat("1+", half-1) + "1",
		"or":          strings.Repeat("done||", rule.MaxLength/6-1) + "done",
		"points":      "name" + strings.Repeat(".a", half-2),
		"calls":       strings.Repeat("size(", rule.MaxLength/6) + "name" + strings.Repeat(")", 600),
		"quotes":      strings.Repeat(`"`, rule.MaxLength),
		"text":        `name == "` + strings.Repeat("x", rule.MaxLength-20) + `"`,
		"loops":       strings.Repeat("tags.all(a,", rule.MaxLength/12) + "done" + strings.Repeat(")", 300),
		"maps":        strings.Repeat("{1:", half/2) + "1" + strings.Repeat("}", half/2),
		"members":     strings.Repeat("1 in[", rule.MaxLength/6) + strings.Repeat("]", 600),
		"garbage":     strings.Repeat("a ? b ( [ \x00 ", 300),
		"long":        strings.Repeat("x", 1<<20),
	} {
		start := time.Now()
		x, err := rule.Compile(schema, deal, text)
		if err == nil {
			_, err = x.Value(sampleRecords())
		}
		if elapsed := time.Since(start); !testing.Short() && elapsed > 5*time.Second || err != nil && crm.CodeOf(err) == crm.CodeInternal {
			t.Errorf("%s: got error %v after %s, want no internal error and at most 5s", name, err, elapsed)
		}
	}
}

// TestExpr_LongRecords checks that evaluation is fast even on the largest possible records.
func TestExpr_LongRecords(t *testing.T) {
	schema, deal := testSchema(t)
	var tags []string
	for i := range crm.MaxSetElements {
		tags = append(tags, fmt.Sprint("tag", i))
	}
	longText := strings.Repeat("Ää", crm.MaxText/4)
	r := record(deal.ID, otherID, map[crm.FieldID]crm.Value{16: crm.TextValue(longText), 24: crm.ChoicesValue(tags...), 33: crm.TextValue(longText[2:])})
	for text, want := range map[string]error{
		`tags.all(t, !name.contains(t))`:                                        rule.ErrCostLimit,
		`tags.all(t, name != "x")`:                                              rule.ErrCostLimit,
		`[name].exists(t, ` + strings.Repeat("t == reason || ", 250) + `false)`: rule.ErrCostLimit,
		strings.Repeat("name == reason || ", 200) + "done":                      rule.ErrCostLimit,
		strings.Repeat("tags != was.tags || ", 200) + "done":                    rule.ErrCostLimit,
		`tags.exists(t, t == "tag1000")`:                                        nil, `name.contains(reason) && size(name) > 10`: nil,
	} {
		x, err := rule.Compile(schema, deal, text)
		if err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		v, err := x.Value(rule.Records{Now: r, Was: r})
		if elapsed := time.Since(start); !testing.Short() && elapsed > time.Second || err != want || err == nil && !v.Bool() {
			t.Errorf("%.60s: got %v, %v after %s, want error %v within 1s", text, v, err, elapsed, want)
		}
	}
}

// Padding a text neither makes an ordinary rule fail nor hides a word from it.
func TestExpr_LongText(t *testing.T) {
	schema, deal := testSchema(t)
	long := crm.TextValue(strings.Repeat("X", crm.MaxLongText-6) + "refund")
	r := record(deal.ID, otherID, map[crm.FieldID]crm.Value{16: crm.TextValue("Hello"), 33: long})
	for text, want := range map[string]error{
		strings.Repeat(`reason.contains("a") || `, 20) + `reason.contains("refund")`:  nil,
		`[` + strings.Repeat(`"a", `, 20) + `"refund"].exists(w, reason.contains(w))`: nil,
		`(name + " " + reason).contains("refund")`:                                    nil,
		`(reason + reason + reason).contains("refund")`:                               rule.ErrCostLimit,
	} {
		x, err := rule.Compile(schema, deal, text)
		if err != nil {
			t.Fatal(err)
		}
		if holds, err := x.Holds(rule.Records{Now: r}); err != want || holds != (want == nil) {
			t.Errorf("%.60s: got %t, %v, want error %v", text, holds, err, want)
		}
	}
}
