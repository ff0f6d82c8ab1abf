package rule_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
)

// A fixture evaluates mutations and applies them to a store, like a master.
type fixture struct {
	testing.TB
	db            *store.DB
	seq           crm.Seq
	schemaVersion crm.Rev // the author's schema version; 0 for the latest
}

type fields map[string]any

func newFixture(tb testing.TB, entities ...*crm.Entity) *fixture {
	tb.Helper()
	db, err := store.Open(filepath.Join(tb.TempDir(), "master.db"), store.Options{NoSync: true})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { db.Close() })
	fx := &fixture{TB: tb, db: db}
	for _, e := range entities {
		fx.wantAccepted(fx.decide(crm.MetadataOps(e)...))
	}
	return fx
}

func (fx *fixture) read(fn func(*store.Tx) error) {
	fx.Helper()
	if err := fx.db.View(fn); err != nil {
		fx.Fatal(err)
	}
}

func (fx *fixture) schema() (s *crm.Schema) {
	fx.read(func(tx *store.Tx) error { s = tx.Schema(); return nil })
	return s
}

func (fx *fixture) decide(ops ...crm.Op) (out crm.Outcome) {
	fx.Helper()
	fx.seq++
	m := &crm.Mutation{Node: 1, Seq: fx.seq, Actor: "ana", Schema: fx.schemaVersion, Ops: ops}
	if fx.schemaVersion == 0 {
		m.Schema = fx.schema().Version
	}
	err := fx.db.Update(func(tx *store.Tx) error {
		rev, err := tx.Rev()
		if err != nil {
			return err
		}
		dec, err := decide.Decide(tx, m, decide.Env{
			Rev:      rev + 1,
			HLC:      crm.NewHLC(int64(fx.seq) * 1000),
			Home:     crm.FirstTerritory,
			AtMaster: true,
			Business: rule.Business{},
		})
		out = dec.Outcome
		for _, r := range dec.Writes {
			if err == nil {
				err = tx.Put(r)
			}
		}
		if err != nil {
			return err
		}
		return tx.SetRev(rev + 1)
	})
	if err != nil {
		fx.Fatal(err)
	}
	return out
}

func recordID(name string) crm.RecordID {
	id := crm.RecordID{6: 0x80, 8: 0x80}
	copy(id[9:], name)
	return id
}

// op builds an op for the named record.
func (fx *fixture) op(verb, entity, name string, in fields) crm.Op {
	fx.Helper()
	text := crm.OpJSON{Op: verb, Entity: entity, Record: recordID(name).String(), Fields: map[string]json.RawMessage{}}
	for f, v := range in {
		raw, err := json.Marshal(v)
		if err != nil {
			fx.Fatal(err)
		}
		text.Fields[f] = raw
	}
	ops, err := crm.ParseOps(fx.schema(), []crm.OpJSON{text})
	if err != nil {
		fx.Fatal(err)
	}
	ops[0].BaseVersion.Rev = crm.Pending
	return ops[0]
}

func (fx *fixture) create(entity, name string, in fields) crm.Outcome {
	fx.Helper()
	return fx.decide(fx.op("create", entity, name, in))
}

func (fx *fixture) patch(entity, name string, in fields) crm.Outcome {
	fx.Helper()
	return fx.decide(fx.op("patch", entity, name, in))
}

func (fx *fixture) wantAccepted(out crm.Outcome) {
	fx.Helper()
	if out.Kind != crm.Accepted {
		fx.Fatalf("%v %s: %s", out.Kind, out.Code, out.Message)
	}
}

// wantFailure checks that the outcome is want, such as "rejected rule" or "parked rule", and that its
// message contains wantMessage.
func (fx *fixture) wantFailure(out crm.Outcome, want, wantMessage string) {
	fx.Helper()
	if got := fmt.Sprint(out.Kind, " ", out.Code); got != want || !strings.Contains(out.Message, wantMessage) {
		fx.Errorf("%s: %q, want %s with %q", got, out.Message, want, wantMessage)
	}
}

func (fx *fixture) want(entity, name, field, want string) {
	fx.Helper()
	fx.read(func(tx *store.Tx) error {
		e := tx.Schema().Entity(entity)
		r, err := tx.Record(e.ID, recordID(name))
		if err == nil && r.Value(e.Field(field).ID).String() != want {
			fx.Errorf("%s of %s is %q, want %q", field, name, r.Value(e.Field(field).ID), want)
		}
		return err
	})
}

func (fx *fixture) rule(name, kind, field, expression, message string) crm.Outcome {
	fx.Helper()
	return fx.create("rule", name, fields{"name": name, "entity": "deal", "kind": kind, "field": field, "expression": expression, "message": message})
}

func TestBusiness_EnforcesConstraints(t *testing.T) {
	fx := newFixture(t, testEntities()...)
	fx.wantAccepted(fx.create("deal", "old", fields{"name": "Old", "stage": "won"}))
	fx.wantAccepted(fx.rule("paid", "validation", "amount", `stage != "won" || amount > 0`, "A deal that is won has an amount"))
	fx.wantAccepted(fx.rule("why", "required", "reason", `stage == "lost"`, ""))
	fx.wantAccepted(fx.rule("reopen", "move", "stage", `was.stage != "lost" || stage == "open"`, ""))

	fx.wantFailure(fx.create("deal", "a", fields{"name": "A", "stage": "won"}), "rejected rule", "amount: A deal that is won has an amount")
	fx.wantAccepted(fx.create("deal", "a", fields{"name": "A", "stage": "open"}))
	fx.wantFailure(fx.patch("deal", "a", fields{"stage": "lost"}), "rejected rule", "reason: Reason is required")
	fx.wantAccepted(fx.patch("deal", "a", fields{"stage": "lost", "reason": "price"}))
	fx.wantFailure(fx.patch("deal", "a", fields{"reason": nil}), "rejected rule", "reason")
	fx.wantFailure(fx.patch("deal", "a", fields{"stage": "won", "amount": "5 EUR"}), "rejected rule", `stage: Stage cannot be changed from "lost" to "won"`)
	fx.wantAccepted(fx.patch("deal", "a", fields{"stage": "open"}))

	// A record that predates the rule can be edited, except for the fields that the rule reads.
	fx.wantAccepted(fx.patch("deal", "old", fields{"name": "Older"}))
	fx.wantFailure(fx.patch("deal", "old", fields{"amount": "-1 EUR"}), "rejected rule", "amount")
	fx.wantAccepted(fx.patch("deal", "old", fields{"amount": "1 EUR"}))

	// If one record violates a rule, the whole mutation is rejected.
	validOp := fx.op("create", "deal", "b", fields{"name": "B"})
	violatingOp := fx.op("create", "deal", "c", fields{"name": "C", "stage": "won"})
	fx.wantFailure(fx.decide(validOp, violatingOp), "rejected rule", "amount")
	fx.wantAccepted(fx.create("deal", "b", fields{"name": "B"}))
	fx.wantAccepted(fx.decide(fx.op("delete", "deal", "old", nil)))

	// A deleted record can be restored, but not with a change that violates a rule.
	fx.wantFailure(fx.decide(fx.op("restore", "deal", "old", nil), fx.op("patch", "deal", "old", fields{"amount": "-1 EUR"})), "rejected rule", "amount")
	fx.wantAccepted(fx.decide(fx.op("restore", "deal", "old", nil)))
}

func TestBusiness_DefaultsAndComputedFields(t *testing.T) {
	fx := newFixture(t, testEntities()...)
	fx.wantAccepted(fx.create("account", "acme", fields{"name": "Acme", "credit": "500 EUR"}))
	// Computed rules run in dependency order, not in creation order.
	fx.wantAccepted(fx.rule("b", "computed", "expected", `round(amount * discount, 2)`, ""))
	fx.wantAccepted(fx.rule("a", "computed", "discount", `pieces >= 10 ? 0.9 : 1`, ""))
	fx.wantAccepted(fx.rule("c", "default", "amount", `account.credit`, ""))
	fx.wantAccepted(fx.rule("d", "default", "close_date", `date(created_at) + 30`, ""))
	fx.wantAccepted(fx.create("deal", "x", fields{"name": "X", "pieces": 10, "account": recordID("acme").String(), "discount": "5"}))
	for f, want := range map[string]string{"amount": "500 EUR", "discount": "0.9", "expected": "450 EUR", "close_date": "1970-01-31"} {
		fx.want("deal", "x", f, want)
	}
	fx.wantAccepted(fx.patch("deal", "x", fields{"pieces": 9, "amount": nil}))
	fx.want("deal", "x", "discount", "1")
	fx.want("deal", "x", "expected", "")
	fx.want("deal", "x", "amount", "")
}

func TestBusiness_ParksEditOlderThanRule(t *testing.T) {
	fx := newFixture(t, testEntities()...)
	fx.wantAccepted(fx.create("deal", "a", fields{"name": "A"}))
	oldVersion := fx.schema().Version
	fx.wantAccepted(fx.rule("paid", "validation", "amount", `stage != "won" || amount > 0`, "A deal that is won has an amount"))
	newVersion := fx.schema().Version
	fx.schemaVersion = oldVersion
	out := fx.patch("deal", "a", fields{"stage": "won"})
	fx.wantFailure(out, "parked rule", "A deal that is won has an amount")
	if out.Applied() {
		t.Error("part of the parked mutation was applied")
	}
	fx.want("deal", "a", "stage", "")
	fx.read(func(tx *store.Tx) error {
		for r, err := range tx.Scan(crm.EntityReview) {
			if err != nil {
				return err
			}
			line := fmt.Sprintln(r.Value(crm.ReviewKind), r.Value(crm.ReviewRule), r.Value(crm.ReviewRuleVersion),
				r.Value(crm.ReviewAuthorSchema), r.Value(crm.ReviewRecord))
			got := strings.TrimSuffix(line, "\n")
			want := fmt.Sprint("parked paid ", newVersion, " ", oldVersion, " ", recordID("a"))
			if got != want || !strings.Contains(r.Value(crm.ReviewOps).Str(), "won") {
				t.Errorf("got review item %s, want %s; ops %s", got, want, r.Value(crm.ReviewOps))
			}
		}
		return nil
	})
	fx.wantAccepted(fx.patch("deal", "a", fields{"stage": "won", "amount": "5 EUR"}))
}

func TestBusiness_ChecksRulesWhenSaved(t *testing.T) {
	fx := newFixture(t, testEntities()...)
	for _, c := range []struct{ kind, field, expression, wantMessage string }{
		{"validation", "", `stage == "wonn"`, `rule x: parse expression: 1:10: stage: "wonn" is not one of`},
		{"validation", "", `amount + 1`, `returns a number`},
		{"validation", "", `name.matches("(a+)+$")`, `unknown function matches`},
		{"validation", "", strings.Repeat("(", 2000) + "done" + strings.Repeat(")", 2000), `1:`},
		{"validation", "nme", `done`, `did you mean "name"?`},
		{"required", "", `done`, `a rule of kind required needs a field`},
		{"computed", "name", `amount`, `returns a number, but name needs a text`},
		{"computed", "reason", `reason + "x"`, `reason would depend on itself`},
		{"computed", "reason", `account.name`, `a computed field can only read its own record`},
		{"default", "account", `was.account`, `the record's parent or territory`},
		{"default", "stage", `done ? "open" : amount > 0 ? "wun" : "won"`, `stage cannot be set to "wun": stage: "wun" is not one of`},
		{"computed", "discount", `amount * 0.1`, `discount takes a plain number`},
		{"default", "discount", `done ? 0 : round(-amount / 2 + 1, 2)`, `discount takes a plain number`},
		{"computed", "expected", `amount * amount`, `the result is undefined`},
		{"computed", "expected", `1 / amount`, `the result is undefined`},
		{"computed", "pieces", `3 / 2`, `the result is always "1.5"`},
		{"computed", "pieces", `1.5`, `pieces cannot be set to "1.5"`},
	} {
		if out := fx.rule("x", c.kind, c.field, c.expression, ""); out.Kind != crm.Rejected || !strings.Contains(out.Message, c.wantMessage) {
			t.Errorf("%.60s: %v %q, want %q", c.expression, out.Kind, out.Message, c.wantMessage)
		}
	}
	fx.wantAccepted(fx.rule("ratio", "computed", "discount", `amount > 0 ? expected / amount : 0`, ""))
	fx.wantAccepted(fx.rule("a", "computed", "reason", `name + "!"`, ""))
	fx.wantFailure(fx.rule("b", "computed", "name", `reason`, ""), "rejected invalid", "through other computed fields")
	fx.wantFailure(fx.rule("b", "computed", "reason", `"x"`, ""), "rejected invalid", `already computed by the rule "a"`)

	// A field cannot be redefined in a way that breaks an active rule, and the error says what to do.
	fx.wantAccepted(fx.rule("open", "validation", "", `stage != "lost"`, ""))
	e := *fx.schema().Entity("deal")
	stage := *e.Field("stage")
	stage.Options = []crm.Option{{Value: "open"}, {Value: "won"}}
	e.Fields = []*crm.Field{&stage}
	redefine := crm.MetadataOps(&e)[1]
	redefine.Kind, redefine.BaseVersion.Rev = crm.OpPatch, crm.Pending
	redefine.Cells = redefine.Cells[2:3]
	fx.wantFailure(fx.decide(redefine), "rejected invalid", `stage: this change would break the rule "open": edit or deactivate the rule first`)
	fx.wantAccepted(fx.patch("rule", "open", fields{"active": false}))
	fx.wantAccepted(fx.decide(redefine))
	fx.wantFailure(fx.patch("rule", "open", fields{"active": true}), "rejected invalid", `is not one of: open, won`)
	fx.wantAccepted(fx.decide(fx.op("delete", "rule", "open", nil)))
}

// Computed fields and document totals can depend on each other within one edit, but a rule cannot compute
// a total.
func TestBusiness_ComputedFieldsAndTotals(t *testing.T) {
	fx := newFixture(t, catalog.Entities()...)
	rule := func(name, entity, field, expression string) crm.Outcome {
		return fx.create("rule", name, fields{"name": name, "entity": entity, "kind": "computed", "field": field, "expression": expression})
	}
	fx.wantFailure(rule("a", "order", "total", `freight`), "rejected invalid", "total is already derived from other records")
	fx.wantAccepted(rule("a", "order_line", "unit_price", `quantity >= 10 ? 9 : 10`))
	circular := rule("b", "order", "discount", `total > 500 ? 0.1 : 0`)
	fx.wantFailure(circular, "rejected invalid", "discount would depend on itself through other computed fields or totals")
	fx.wantAccepted(rule("b", "order", "description", `total > 50 ? "large" : "small"`))
	fx.wantAccepted(fx.create("account", "acme", fields{"name": "Acme"}))
	fx.wantAccepted(fx.decide(fx.op("create", "order", "o", fields{"account": recordID("acme").String(), "order_date": "2026-01-05", "currency": "EUR"}),
		fx.op("create", "order_line", "l", fields{"order": recordID("o").String(), "quantity": "10"})))
	fx.want("order_line", "l", "amount", "90.00 EUR")
	fx.want("order", "o", "total", "90.00 EUR")
	fx.want("order", "o", "description", "large")
}

// A computed field is updated in the same edit as the derived field that it reads.
func TestBusiness_ComputedFieldsReadDerivedFields(t *testing.T) {
	fx := newFixture(t, catalog.Entities()...)
	fx.wantAccepted(fx.decide(catalog.PipelineRequest("ana").Ops...))
	rule := func(name, entity, kind, field, expression string) crm.Outcome {
		return fx.create("rule", name, fields{"name": name, "entity": entity, "kind": kind, "field": field, "expression": expression})
	}
	fx.wantAccepted(rule("a", "opportunity", "computed", "next_step", `probability >= 50 ? "close" : "work"`))
	fx.wantAccepted(rule("b", "activity", "computed", "location", `due_date >= date("2026-01-10") ? "late" : "early"`))
	fx.wantFailure(rule("c", "opportunity", "computed", "probability", `size(name)`), "rejected invalid", "probability is already derived from other records")
	fx.wantFailure(rule("c", "case", "default", "queue", `owner`), "rejected invalid", "queue needs a link to queue")
	fx.wantFailure(rule("c", "case", "default", "priority", `status`), "rejected invalid", "no option of status")
	fx.wantFailure(rule("c", "account", "default", "tax_id", `name`), "rejected invalid", "it is encrypted")
	fx.wantFailure(rule("c", "case", "computed", "closed_at", `created_at`), "rejected invalid", "closed_at is already derived from other records")

	fx.wantAccepted(fx.create("account", "acme", fields{"name": "Acme"}))
	fx.wantAccepted(fx.create("opportunity", "o", fields{"name": "O", "account": recordID("acme").String()}))
	fx.want("opportunity", "o", "next_step", "work")
	fx.wantAccepted(fx.patch("opportunity", "o", fields{"stage": "Negotiation"}))
	fx.want("opportunity", "o", "next_step", "close")

	fx.wantAccepted(fx.create("activity", "t", fields{"kind": "task", "at": "2026-01-01T08:00:00Z", "due_date": "2026-01-05", "repeat": "weekly"}))
	fx.wantAccepted(fx.patch("activity", "t", fields{"done": true}))
	fx.read(func(tx *store.Tx) error {
		e := tx.Schema().Entity("activity")
		next, err := tx.Record(e.ID, recordID("t").Derive("next"))
		if err == nil && next.Value(e.Field("location").ID).Str() != "late" {
			t.Errorf("next task: got location %q, want late", next.Value(e.Field("location").ID))
		}
		return err
	})
}

// A default rule takes precedence over the field's default value.
func TestBusiness_DefaultRuleOverridesFieldDefault(t *testing.T) {
	fx := newFixture(t, catalog.Entities()...)
	fx.wantAccepted(fx.create("rule", "a", fields{
		"name": "a", "entity": "case", "kind": "default", "field": "priority",
		"expression": `origin == "Phone" ? "urgent" : "low"`,
	}))
	fx.wantAccepted(fx.create("case", "a", fields{"subject": "A", "origin": "Phone"}))
	fx.want("case", "a", "priority", "urgent")
	fx.wantAccepted(fx.create("case", "b", fields{"subject": "B", "priority": "normal"}))
	fx.want("case", "b", "priority", "normal")
}

// No expression can stall a node: an expensive one is rejected or evaluates to null.
func TestBusiness_EnforcesCostLimits(t *testing.T) {
	fx := newFixture(t, testEntities()...)
	var tags []string
	for i := range 250 {
		tags = append(tags, fmt.Sprint("tag", i))
	}
	longExpr := strings.Repeat(`tags.all(t, size(t) > 0) && `, 100) + "done"
	fx.wantAccepted(fx.rule("long", "validation", "tags", `tags.all(t, `+strings.Repeat(`t != name && `, 100)+`t != reason)`, ""))
	const tooSlow = "the rule \"long\" cannot be evaluated: the expression takes too long on this record"
	fx.wantFailure(fx.create("deal", "a", fields{"name": "A", "tags": tags}), "rejected rule", tooSlow)
	fx.wantAccepted(fx.create("deal", "a", fields{"name": "A", "tags": tags[:3]}))
	fx.wantAccepted(fx.patch("rule", "long", fields{"expression": longExpr, "active": false}))
	list := strings.Repeat("1, ", 1340)
	if testing.Short() {
		list = fmt.Sprintf("%*s", len(list), "1, ") // as many bytes, but quick to parse
	}
	for i := range 8 {
		fx.wantAccepted(fx.rule(fmt.Sprint("big", i), "validation", "", "pieces in ["+list+"1] || done || true", ""))
	}
	overLimit := fx.rule("big", "validation", "", "pieces in ["+list+"1]", "")
	fx.wantFailure(overLimit, "rejected too_large", "the maximum is 100 rules and 32768 bytes")
	fx.wantAccepted(fx.rule("text", "computed", "reason", strings.Repeat(`name + `, 30)+`""`, ""))
	fx.wantAccepted(fx.create("deal", "b", fields{"name": strings.Repeat("x", 10_000)}))
	fx.want("deal", "b", "reason", "")
	fx.wantFailure(fx.create("deal", "c", fields{"name": strings.Repeat("x", 30_000)}), "rejected rule", `the rule "text" cannot be evaluated`)
}

func BenchmarkBusiness_TenRules(b *testing.B) {
	for _, rules := range []int{0, 10} {
		b.Run(fmt.Sprint(rules), func(b *testing.B) {
			fx := newFixture(b, catalog.Entities()...)
			fx.wantAccepted(fx.decide(catalog.PipelineRequest("ana").Ops...))
			for i, r := range [][3]string{
				{"validation", "amount", `amount == null || amount >= 0`}, {"validation", "close_date", `stage != "Closed Won" || close_date != null`},
				{"required", "lost_reason", `stage == "Closed Lost"`}, {"move", "stage", `was.stage != "Closed Lost" || stage == "Qualification"`},
				{"validation", "probability", `probability == null || probability >= 0 && probability <= 100`},
				{"computed", "next_step", `stage == "Prospecting" ? "call" : "write"`},
				{"required", "amount", `stage in ["Closed Won", "Negotiation"]`},
				{"validation", "close_date", `engage_date == null || close_date == null || close_date >= engage_date`},
				{"default", "type", `"New"`}, {"validation", "name", `size(name) >= 3`},
			}[:rules] {
				rule := fields{"name": fmt.Sprint(i), "entity": "opportunity", "kind": r[0], "field": r[1], "expression": r[2]}
				fx.wantAccepted(fx.create("rule", fmt.Sprint("r", i), rule))
			}
			op := fx.op("create", "opportunity", "o", fields{
				"name": "Renewal", "stage": "Qualification", "amount": "500 EUR",
				"close_date": "2026-05-01", "engage_date": "2026-01-01", "probability": "20",
			})
			m := &crm.Mutation{Node: 1, Seq: 1 << 20, Actor: "ana", Schema: fx.schema().Version, Ops: []crm.Op{op}}
			fx.read(func(tx *store.Tx) error {
				for b.Loop() {
					dec, err := decide.Decide(tx, m, decide.Env{Rev: 1 << 20, HLC: 1, Home: crm.FirstTerritory, Business: rule.Business{}})
					if err != nil || dec.Outcome.Kind != crm.Accepted {
						b.Fatal(dec.Outcome, err)
					}
				}
				return nil
			})
		})
	}
}
