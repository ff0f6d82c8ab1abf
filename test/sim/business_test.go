package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// pairScript returns a script in which r1 and r4 make every pair of a scenario's operations concurrently,
// each pair on records of its own. r4 is offline, so the operation of r1 arrives first.
func pairScript(s scenario) *Script {
	const offline = time.Minute
	g := &generator{script: &Script{Seed: 1, Masters: 3, Replicas: 5}}
	for _, other := range []string{"r2", "r3", "r5"} { // they would only slow the run down
		g.add(0, "kill %s", other)
	}
	operations := slices.Compact(slices.Sorted(slices.Values(s.operations)))
	for _, first := range operations {
		for _, second := range operations {
			c := g.startContest(s, time.Second, "r1", "north")
			c.edit(offline+time.Second, "r1", first)
			c.edit(offline+time.Second, "r4", second)
		}
	}
	g.add(offline, "isolate r4")
	g.add(2*offline, "heal r4")
	slices.SortStableFunc(g.script.Steps, func(a, b Step) int { return int(a.At - b.At) })
	return g.script
}

// TestScenarios_EveryPairInBothOrders also checks that the scenarios cause each kind of collision.
func TestScenarios_EveryPairInBothOrders(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: plays several hundred pairs")
	}
	counts, played := map[string]int{}, 0
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			played++
			r := mustPlay(t, mustTemplate(t), pairScript(s))
			if r.Err != nil {
				t.Error(r.Err)
			}
			if n := r.Counts["edit refused: not_found"]; n > 0 {
				t.Errorf("%d edits did not find their records", n)
			}
			for name, n := range r.Counts {
				if name, ok := strings.CutPrefix(name, "collision "); ok {
					counts[name] += n
				}
			}
		})
	}
	if t.Log(counts); played < len(scenarios) {
		return // -run selected only some
	}
	for _, name := range []string{
		"canceled_order_unfulfilled", "credit_within_invoice", "cycle", "deleted_parent", "document_issued", "fulfilled_at_order_price",
		"fulfilled_order_kept", "fulfilled_within_order", "held_order_unfulfilled", "invoice_lines_priced", "issued_as_seen",
		"payment_matches_invoice_account", "payment_within_invoice", "recorded_once", "repeated_undo", "settled_invoice_kept", "void_invoice_unsettled",
	} {
		if counts[name] == 0 {
			t.Errorf("no pair causes the collision %s", name)
		}
	}
}

// Each case corrupts the history of a run with collisions, and expects a checker to describe the violation.
func TestBusinessInvariants_DetectViolations(t *testing.T) {
	const script = `seed 1
1.000 edit r1 1 make order/b account=account/a0 status=confirmed currency=EUR ; make order_line/b.1 order=order/b line_number=1 quantity=3 unit_price=10
1.100 edit r1 2 invoice order/b invoice/b
2.000 edit r1 3 add contact/c0 5
4.000 isolate r4
5.000 edit r1 4 pay invoice/b payment/b amount=30
5.000 edit r4 5 void invoice/b
5.100 edit r1 6 undo 3
5.100 edit r4 7 undo 3
5.200 edit r1 8 make contact/b account=account/a8
5.200 edit r4 9 delete account/a8
`
	dismissItems := func(b *historyBuilder) {
		for _, k := range b.m.keys[crm.EntityReview] {
			for i, item := range b.m.States[k] {
				b.m.States[k][i] = withCell(item, crm.ReviewStatus, crm.ChoiceValue("dismissed"))
			}
		}
	}
	for _, tc := range []struct {
		check   func(*History) error
		want    string
		corrupt func(*historyBuilder)
	}{
		{factsKept, "from edit 8 is not visible after edit 9", dismissItems},
		{collisionsReported, "is deleted or void, and paid or credited", dismissItems},
		{issuedUnchanged, "edit 4 changes the invoice_date", func(b *historyBuilder) {
			b.rewrite(4, catalog.Invoice, "invoice/b", func(r *crm.Record) *crm.Record { return withCell(r, 22, crm.DateDays(1)) })
		}},
		{undoneOnce, "edit 6 undid edit 3, and edit 7 undoes it again", func(b *historyBuilder) {
			r := withCell(b.m.State(recordOf(b.Edit(7).Ops[0]), b.m.Head()), counterField, crm.IntegerValue(5))
			r.Stamp.Rev = b.m.DecisionFor(7).Rev
			b.m.Timeline.put(r)
		}},
	} {
		t.Run(tc.want, func(t *testing.T) {
			h := runScript(t, script).History
			tc.corrupt(&historyBuilder{History: h, m: &model{Timeline: h.NewestTimeline()}})
			if err := tc.check(h); err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("got %v, want an error that contains %q", err, tc.want)
			}
		})
	}
}
