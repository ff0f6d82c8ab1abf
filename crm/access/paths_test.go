package access_test

import (
	"cmp"
	"fmt"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
)

// Lists, reports and workflow conditions agree, and each step of a path sees only what the user may read.
func TestPaths_RespectScopesAtEveryStep(t *testing.T) {
	fx := newFixture(t)
	fx.assertAccepted(fx.editAs("admin", "create", "permission", "own", fields{"role": "own", "entity": "*", "read": "own"}))
	fx.addUser("me", fields{"roles": []string{"own"}})
	owners := []string{"me", "rival"}
	for i := range 8 { // every combination of owners of a parent, its child and the child's order
		parent, child := fmt.Sprint("parent ", i), fmt.Sprint("child ", i)
		fx.assertAccepted(fx.editAs("cluster", "create", "account", parent, fields{"name": parent, "territory": "lisbon", "owner": link(owners[i&1])}))
		values := fields{"name": child, "territory": "lisbon", "parent": link(parent), "owner": link(owners[i>>1&1])}
		fx.assertAccepted(fx.editAs("cluster", "create", "account", child, values))
		fx.assertAccepted(fx.editAs("cluster", "create", "order", "of "+child, fields{"account": link(child), "owner": link(owners[i>>2]),
			"order_date": "2026-11-12", "required_date": fmt.Sprint("2026-11-", 12+i%3)}))
	}
	columns := store.NewColumns(0)
	for _, c := range []struct {
		entity, filter string
		admin, me      int
	}{
		{"order", `account.parent.name.startsWith("parent")`, 8, 1},
		{"order", `account.parent.name == "parent 0"`, 1, 1},
		{"order", `account.parent.name == null`, 0, 3},
		{"order", `required_date > order_date`, 5, 2},
		{"order", `required_date == order_date || account.parent.name == "parent 1"`, 4, 2},
		{"order", `shipped_date != order_date && !(shipped_date < order_date)`, 8, 4},
		{"order", `owner == account.parent.owner`, 4, 1},
		{"order", `account.name > account.parent.name`, 0, 0},
		{"order", `account.parent != account.parent`, 0, 0},
		{"account", `exists(order)`, 8, 2},
		{"account", `name.startsWith("child") && !exists(order)`, 0, 2},
		{"account", `exists(order, required_date > order_date)`, 5, 1},
		{"account", `exists(order.account, account.parent.name != null && ship_name != ")")`, 8, 1},
		{"account", `exists(account.parent, exists(order))`, 8, 1},
		{"order", `account.parent.exists(account)`, 8, 1},
		{"order", `!account.exists(order) || exists(order_line)`, 0, 2},
		{"order", `account.segment("all") && !segment("none")`, 8, 2},
	} {
		for user, want := range map[string]int{"admin": c.admin, "me": c.me} {
			fx.withReader(user, func(rd *store.Reader) error {
				if got := countEachWay(t, rd, columns, rd.Schema().Entity(c.entity), c.filter); got != [3]int{want, want, want} {
					t.Errorf("%s as %s: list, report and condition match %v records, want %d", c.filter, user, got, want)
				}
				return nil
			})
		}
	}
	fx.withReader("me", func(rd *store.Reader) error {
		r, err := runReport(columns, rd, "order", "account.parent.name", "count")
		if want := "[[ 3] [parent 0 1]]"; err == nil && fmt.Sprint(r.Rows) != want {
			t.Errorf("got the groups %v, want %s", r.Rows, want)
		}
		return err
	})
}

// countEachWay counts the records that match a filter in a list, in a report and as a workflow condition.
func countEachWay(t *testing.T, rd *store.Reader, columns *store.Columns, e *crm.Entity, filter string) [3]int {
	opts := query.Options{Segments: func(_ *crm.Entity, name string) (func(crm.RecordID) bool, error) {
		return func(crm.RecordID) bool { return name == "all" }, nil
	}}
	where, parseErr := query.ParseWith(rd.Schema(), e, filter, opts)
	canonical, canonicalErr := query.ParseWith(rd.Schema(), e, where.String(), opts)
	def, defErr := report.Parse(rd.Schema(), e, "", "count", "", "", 0)
	condition, compileErr := rule.CompileExtendedCondition(rd.Schema(), e, filter)
	if err := cmp.Or(parseErr, canonicalErr, defErr, compileErr); err != nil {
		t.Fatal(filter, err)
	}
	def.Where = canonical
	page, listErr := rd.List(query.List{Entity: e, Where: where})
	result, err := columns.Run(t.Context(), rd, def)
	n := 0
	for rec, scanErr := range rd.Scan(e) {
		holds, ruleErr := condition.Holds(rule.Records{Now: rec, Linked: rd.Record, View: rd, Filter: opts})
		if err = cmp.Or(err, scanErr, ruleErr); holds {
			n++
		}
	}
	if err := cmp.Or(listErr, err); err != nil {
		t.Fatal(filter, err)
	}
	return [3]int{len(page.Records), int(result.Totals[0].Int()), n}
}
