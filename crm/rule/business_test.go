package rule

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/store"
)

// A desk edits the records of a store as a master would decide it.
type desk struct {
	testing.TB
	db    *store.DB
	seq   crm.Seq
	known crm.Rev // version of the schema that the author has; 0: the newest
}

type fields map[string]any

func newDesk(tb testing.TB, entities ...*crm.Entity) *desk {
	tb.Helper()
	db, err := store.Open(filepath.Join(tb.TempDir(), "master.db"), store.Options{NoSync: true})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { db.Close() })
	d := &desk{TB: tb, db: db}
	for _, e := range entities {
		d.accepted(d.decide(crm.MetadataOps(e)...))
	}
	return d
}

func (d *desk) read(fn func(*store.Tx) error) {
	d.Helper()
	if err := d.db.View(fn); err != nil {
		d.Fatal(err)
	}
}

func (d *desk) schema() (s *crm.Schema) {
	d.read(func(tx *store.Tx) error { s = tx.Schema(); return nil })
	return s
}

func (d *desk) decide(ops ...crm.Op) (out crm.Outcome) {
	d.Helper()
	d.seq++
	m := &crm.Mutation{Node: 1, Seq: d.seq, Actor: "ana", Schema: d.known, Ops: ops}
	if d.known == 0 {
		m.Schema = d.schema().Version
	}
	err := d.db.Update(func(tx *store.Tx) error {
		rev, err := tx.Rev()
		if err != nil {
			return err
		}
		dec, err := decide.Decide(tx, m, decide.Env{Rev: rev + 1, HLC: crm.NewHLC(int64(d.seq) * 1000), Home: crm.FirstTerritory, Admin: true, Business: Business{}})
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
		d.Fatal(err)
	}
	return out
}

func recordID(name string) crm.RecordID {
	id := crm.RecordID{6: 0x80, 8: 0x80}
	copy(id[9:], name)
	return id
}

// op makes an op on the record called name.
func (d *desk) op(verb, entity, name string, in fields) crm.Op {
	d.Helper()
	text := crm.OpText{Op: verb, Entity: entity, Record: recordID(name).String(), Fields: map[string]json.RawMessage{}}
	for f, v := range in {
		raw, err := json.Marshal(v)
		if err != nil {
			d.Fatal(err)
		}
		text.Fields[f] = raw
	}
	ops, err := crm.ParseOps(d.schema(), []crm.OpText{text})
	if err != nil {
		d.Fatal(err)
	}
	ops[0].Seen.Rev = crm.Pending
	return ops[0]
}

func (d *desk) create(entity, name string, in fields) crm.Outcome {
	d.Helper()
	return d.decide(d.op("create", entity, name, in))
}

func (d *desk) patch(entity, name string, in fields) crm.Outcome {
	d.Helper()
	return d.decide(d.op("patch", entity, name, in))
}

func (d *desk) accepted(out crm.Outcome) {
	d.Helper()
	if out.Kind != crm.Accepted {
		d.Fatalf("%v %s: %s", out.Kind, out.Code, out.Message)
	}
}

// refused demands an outcome "rejected rule" or "parked rule" whose message has the words.
func (d *desk) refused(out crm.Outcome, verdict, words string) {
	d.Helper()
	if got := fmt.Sprint(out.Kind, " ", out.Code); got != verdict || !strings.Contains(out.Message, words) {
		d.Errorf("%s: %q, want %s with %q", got, out.Message, verdict, words)
	}
}

func (d *desk) want(entity, name, field, want string) {
	d.Helper()
	d.read(func(tx *store.Tx) error {
		e := tx.Schema().Entity(entity)
		r, err := tx.Record(e.ID, recordID(name))
		if err == nil && r.Value(e.Field(field).ID).String() != want {
			d.Errorf("%s of %s is %q, want %q", field, name, r.Value(e.Field(field).ID), want)
		}
		return err
	})
}

func (d *desk) rule(name, kind, field, expression, message string) crm.Outcome {
	d.Helper()
	return d.create("rule", name, fields{"name": name, "entity": "deal", "kind": kind, "field": field, "expression": expression, "message": message})
}

func TestBusiness_Demands(t *testing.T) {
	d := newDesk(t, testEntities()...)
	d.accepted(d.create("deal", "old", fields{"name": "Old", "stage": "won"}))
	d.accepted(d.rule("paid", "validation", "amount", `stage != "won" || amount > 0`, "A deal that is won has an amount"))
	d.accepted(d.rule("why", "required", "reason", `stage == "lost"`, ""))
	d.accepted(d.rule("reopen", "move", "stage", `was.stage != "lost" || stage == "open"`, ""))

	d.refused(d.create("deal", "a", fields{"name": "A", "stage": "won"}), "rejected rule", "amount: A deal that is won has an amount")
	d.accepted(d.create("deal", "a", fields{"name": "A", "stage": "open"}))
	d.refused(d.patch("deal", "a", fields{"stage": "lost"}), "rejected rule", "reason: Reason must not be empty here")
	d.accepted(d.patch("deal", "a", fields{"stage": "lost", "reason": "price"}))
	d.refused(d.patch("deal", "a", fields{"reason": nil}), "rejected rule", "reason")
	d.refused(d.patch("deal", "a", fields{"stage": "won", "amount": "5 EUR"}), "rejected rule", `stage: Stage cannot go from "lost" to "won" now`)
	d.accepted(d.patch("deal", "a", fields{"stage": "open"}))

	// What was there before the rule can be edited, but for what the rule reads.
	d.accepted(d.patch("deal", "old", fields{"name": "Older"}))
	d.refused(d.patch("deal", "old", fields{"amount": "-1 EUR"}), "rejected rule", "amount")
	d.accepted(d.patch("deal", "old", fields{"amount": "1 EUR"}))

	// Nothing of a Mutation stands of which one record breaks a rule.
	d.refused(d.decide(d.op("create", "deal", "b", fields{"name": "B"}), d.op("create", "deal", "c", fields{"name": "C", "stage": "won"})), "rejected rule", "amount")
	d.accepted(d.create("deal", "b", fields{"name": "B"}))
	d.accepted(d.decide(d.op("delete", "deal", "old", nil)))

	// One that was deleted comes back as it was, and not with what a rule forbids.
	d.refused(d.decide(d.op("restore", "deal", "old", nil), d.op("patch", "deal", "old", fields{"amount": "-1 EUR"})), "rejected rule", "amount")
	d.accepted(d.decide(d.op("restore", "deal", "old", nil)))
}

func TestBusiness_Gives(t *testing.T) {
	d := newDesk(t, testEntities()...)
	d.accepted(d.create("account", "acme", fields{"name": "Acme", "credit": "500 EUR"}))
	// The second reads what the first computes, whichever was made first.
	d.accepted(d.rule("b", "computed", "expected", `round(amount * discount, 2)`, ""))
	d.accepted(d.rule("a", "computed", "discount", `pieces >= 10 ? 0.9 : 1`, ""))
	d.accepted(d.rule("c", "default", "amount", `account.credit`, ""))
	d.accepted(d.rule("d", "default", "close_date", `date(created_at) + 30`, ""))
	d.accepted(d.create("deal", "x", fields{"name": "X", "pieces": 10, "account": recordID("acme").String(), "discount": "5"}))
	for f, want := range map[string]string{"amount": "500 EUR", "discount": "0.9", "expected": "450 EUR", "close_date": "1970-01-31"} {
		d.want("deal", "x", f, want)
	}
	d.accepted(d.patch("deal", "x", fields{"pieces": 9, "amount": nil}))
	d.want("deal", "x", "discount", "1")
	d.want("deal", "x", "expected", "")
	d.want("deal", "x", "amount", "")
}

func TestBusiness_ParksWhatANewRuleForbids(t *testing.T) {
	d := newDesk(t, testEntities()...)
	d.accepted(d.create("deal", "a", fields{"name": "A"}))
	yesterday := d.schema().Version
	d.accepted(d.rule("paid", "validation", "amount", `stage != "won" || amount > 0`, "A deal that is won has an amount"))
	today := d.schema().Version
	d.known = yesterday
	out := d.patch("deal", "a", fields{"stage": "won"})
	d.refused(out, "parked rule", fmt.Sprintf(`A deal that is won has an amount (the rule "paid" is of version %d; the edit was made under version %d, and waits)`, today, yesterday))
	if out.Stands() {
		t.Error("something of it stands")
	}
	d.want("deal", "a", "stage", "")
	d.read(func(tx *store.Tx) error {
		for r, err := range tx.Scan(crm.EntityAttention) {
			if err != nil {
				return err
			}
			got := strings.TrimSuffix(fmt.Sprintln(r.Value(crm.AttentionKind), r.Value(crm.AttentionRule), r.Value(crm.AttentionRuleVersion), r.Value(crm.AttentionKnown), r.Value(crm.AttentionRecord)), "\n")
			if want := fmt.Sprint("parked paid ", today, " ", yesterday, " ", recordID("a")); got != want || !strings.Contains(r.Value(crm.AttentionOps).Str(), "won") {
				t.Errorf("the note says %s, want %s; ops %s", got, want, r.Value(crm.AttentionOps))
			}
		}
		return nil
	})
	d.accepted(d.patch("deal", "a", fields{"stage": "won", "amount": "5 EUR"}))
}

func TestBusiness_ChecksRulesWhenSaved(t *testing.T) {
	d := newDesk(t, testEntities()...)
	for _, c := range []struct{ kind, field, expression, words string }{
		{"validation", "", `stage == "wonn"`, `rule x: read expression: 1:10: stage: "wonn" is not one of`},
		{"validation", "", `amount + 1`, `it gives a number`},
		{"validation", "", `name.matches("(a+)+$")`, `no function matches`},
		{"validation", "", strings.Repeat("(", 2000) + "done" + strings.Repeat(")", 2000), `1:`},
		{"validation", "nme", `done`, `did you mean "name"?`},
		{"required", "", `done`, `a rule of kind required is about a field`},
		{"computed", "name", `amount`, `it gives a number, and name takes a text`},
		{"computed", "reason", `reason + "x"`, `reason would follow from itself`},
		{"computed", "reason", `account.name`, `a computed field reads its own record`},
		{"default", "account", `was.account`, `where the record belongs`},
		{"default", "stage", `done ? "open" : amount > 0 ? "wun" : "won"`, `stage cannot have "wun": stage: "wun" is not one of`},
		{"computed", "pieces", `1.5`, `pieces cannot have "1.5"`},
	} {
		if out := d.rule("x", c.kind, c.field, c.expression, ""); out.Kind != crm.Rejected || !strings.Contains(out.Message, c.words) {
			t.Errorf("%.60s: %v %q, want %q", c.expression, out.Kind, out.Message, c.words)
		}
	}
	d.accepted(d.rule("a", "computed", "reason", `name + "!"`, ""))
	d.refused(d.rule("b", "computed", "name", `reason`, ""), "rejected invalid", "by way of other computed fields")
	d.refused(d.rule("b", "computed", "reason", `"x"`, ""), "rejected invalid", `computed by the rule "a" already`)

	// A field that a rule in force reads stays as it is, and the message says what to do.
	d.accepted(d.rule("open", "validation", "", `stage != "lost"`, ""))
	e := *d.schema().Entity("deal")
	stage := *e.Field("stage")
	stage.Options = []crm.Option{{Value: "open"}, {Value: "won"}}
	e.Fields = []*crm.Field{&stage}
	redefine := crm.MetadataOps(&e)[1]
	redefine.Kind, redefine.Seen.Rev = crm.OpPatch, crm.Pending
	redefine.Cells = redefine.Cells[2:3]
	d.refused(d.decide(redefine), "rejected invalid", `stage: the rule "open" needs it as it is: change the rule or switch it off first`)
	d.accepted(d.patch("rule", "open", fields{"active": false}))
	d.accepted(d.decide(redefine))
	d.refused(d.patch("rule", "open", fields{"active": true}), "rejected invalid", `is not one of: open, won`)
	d.accepted(d.decide(d.op("delete", "rule", "open", nil)))
}

// With the stock entities, computed fields and the totals of a document follow from one
// another in one edit, and a total belongs to its lines.
func TestBusiness_BesideTotals(t *testing.T) {
	d := newDesk(t, catalog.Entities()...)
	rule := func(name, entity, field, expression string) crm.Outcome {
		return d.create("rule", name, fields{"name": name, "entity": entity, "kind": "computed", "field": field, "expression": expression})
	}
	d.refused(rule("a", "order", "total", `freight`), "rejected invalid", "total follows from other records already, as a total from its lines")
	d.accepted(rule("a", "order_line", "unit_price", `quantity >= 10 ? 9 : 10`))
	d.refused(rule("b", "order", "discount", `total > 500 ? 0.1 : 0`), "rejected invalid", "discount would follow from itself, by way of other computed fields or of totals")
	d.accepted(rule("b", "order", "description", `total > 50 ? "large" : "small"`))
	d.accepted(d.create("account", "acme", fields{"name": "Acme"}))
	d.accepted(d.decide(d.op("create", "order", "o", fields{"account": recordID("acme").String(), "order_date": "2026-01-05", "currency": "EUR"}),
		d.op("create", "order_line", "l", fields{"order": recordID("o").String(), "quantity": "10"})))
	d.want("order_line", "l", "amount", "90.00 EUR")
	d.want("order", "o", "total", "90.00 EUR")
	d.want("order", "o", "description", "large")
}

// What a computed field reads may follow from another record: it goes along in one edit.
func TestBusiness_ComputedFieldsFollowWhatFollows(t *testing.T) {
	d := newDesk(t, catalog.Entities()...)
	d.accepted(d.decide(catalog.Records("ana").Ops...))
	rule := func(name, entity, kind, field, expression string) crm.Outcome {
		return d.create("rule", name, fields{"name": name, "entity": entity, "kind": kind, "field": field, "expression": expression})
	}
	d.accepted(rule("a", "opportunity", "computed", "next_step", `probability >= 50 ? "close" : "work"`))
	d.accepted(rule("b", "activity", "computed", "location", `due_date >= date("2026-01-10") ? "late" : "early"`))
	d.refused(rule("c", "opportunity", "computed", "probability", `size(name)`), "rejected invalid", "probability follows from other records")
	d.refused(rule("c", "case", "computed", "closed_at", `created_at`), "rejected invalid", "closed_at follows from other records")

	d.accepted(d.create("account", "acme", fields{"name": "Acme"}))
	d.accepted(d.create("opportunity", "o", fields{"name": "O", "account": recordID("acme").String()}))
	d.want("opportunity", "o", "next_step", "work")
	d.accepted(d.patch("opportunity", "o", fields{"stage": "Negotiation/Review"}))
	d.want("opportunity", "o", "next_step", "close")

	d.accepted(d.create("activity", "t", fields{"kind": "task", "at": "2026-01-01T08:00:00Z", "due_date": "2026-01-05", "repeat": "weekly"}))
	d.accepted(d.patch("activity", "t", fields{"done": true}))
	d.read(func(tx *store.Tx) error {
		e := tx.Schema().Entity("activity")
		next, err := tx.Record(e.ID, recordID("t").Derive("next"))
		if err == nil && next.Value(e.Field("location").ID).Str() != "late" {
			t.Errorf("the next task has %q", next.Value(e.Field("location").ID))
		}
		return err
	})
}

// A rule knows better than the field what a new record should have.
func TestBusiness_ADefaultGoesBeforeThatOfTheField(t *testing.T) {
	d := newDesk(t, catalog.Entities()...)
	d.accepted(d.create("rule", "a", fields{"name": "a", "entity": "case", "kind": "default", "field": "priority", "expression": `origin == "Phone" ? "urgent" : "low"`}))
	d.accepted(d.create("case", "a", fields{"subject": "A", "origin": "Phone"}))
	d.want("case", "a", "priority", "urgent")
	d.accepted(d.create("case", "b", fields{"subject": "B", "priority": "normal"}))
	d.want("case", "b", "priority", "normal")
}

// No expression keeps a node for long: what is too much is refused, or gives nothing.
func TestBusiness_StopsWhatTakesTooLong(t *testing.T) {
	d := newDesk(t, testEntities()...)
	var many []string
	for i := range 250 {
		many = append(many, fmt.Sprint("tag", i))
	}
	long := strings.Repeat(`tags.all(t, size(t) > 0) && `, 100) + "done"
	d.accepted(d.rule("long", "validation", "tags", `tags.all(t, `+strings.Repeat(`t != name && `, 100)+`t != reason)`, ""))
	d.refused(d.create("deal", "a", fields{"name": "A", "tags": many}), "rejected rule", "the rule \"long\" cannot be judged: the expression takes too long on this record")
	d.accepted(d.create("deal", "a", fields{"name": "A", "tags": many[:3]}))
	d.accepted(d.patch("rule", "long", fields{"expression": long, "active": false}))
	for i := range 8 {
		d.accepted(d.rule(fmt.Sprint("big", i), "validation", "", "pieces in ["+strings.Repeat("1, ", 1340)+"1] || done || true", ""))
	}
	d.refused(d.rule("big", "validation", "", "pieces in ["+strings.Repeat("1, ", 1340)+"1]", ""), "rejected too_large", "at most 100 of 32768 bytes fit")
	d.accepted(d.rule("text", "computed", "reason", strings.Repeat(`name + `, 30)+`""`, ""))
	d.accepted(d.create("deal", "b", fields{"name": strings.Repeat("x", 30_000)}))
	d.want("deal", "b", "reason", "")
}

func BenchmarkBusiness_TenRules(b *testing.B) {
	for _, rules := range []int{0, 10} {
		b.Run(fmt.Sprint(rules), func(b *testing.B) {
			d := newDesk(b, catalog.Entities()...)
			for i, r := range [][3]string{
				{"validation", "amount", `amount == null || amount >= 0`}, {"validation", "close_date", `stage != "Closed Won" || close_date != null`},
				{"required", "lost_reason", `stage == "Closed Lost"`}, {"move", "stage", `was.stage != "Closed Lost" || stage == "Qualification"`},
				{"validation", "probability", `probability == null || probability >= 0 && probability <= 100`}, {"computed", "next_step", `stage == "Prospecting" ? "call" : "write"`},
				{"required", "amount", `stage in ["Closed Won", "Negotiation/Review"]`}, {"validation", "close_date", `engage_date == null || close_date == null || close_date >= engage_date`},
				{"default", "type", `"New"`}, {"validation", "name", `size(name) >= 3`},
			}[:rules] {
				d.accepted(d.create("rule", fmt.Sprint("r", i), fields{"name": fmt.Sprint(i), "entity": "opportunity", "kind": r[0], "field": r[1], "expression": r[2]}))
			}
			op := d.op("create", "opportunity", "o", fields{"name": "Renewal", "stage": "Qualification", "amount": "500 EUR", "close_date": "2026-05-01", "engage_date": "2026-01-01", "probability": "20"})
			m := &crm.Mutation{Node: 1, Seq: 1 << 20, Actor: "ana", Schema: d.schema().Version, Ops: []crm.Op{op}}
			d.read(func(tx *store.Tx) error {
				for b.Loop() {
					dec, err := decide.Decide(tx, m, decide.Env{Rev: 1 << 20, HLC: 1, Home: crm.FirstTerritory, Business: Business{}})
					if err != nil || dec.Outcome.Kind != crm.Accepted {
						b.Fatal(dec.Outcome, err)
					}
				}
				return nil
			})
		})
	}
}
