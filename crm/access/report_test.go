package access_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/store"
)

// withReader calls fn with a reader limited to the user's scope.
func (fx *fixture) withReader(user string, fn func(*store.Reader) error) {
	fx.Helper()
	err := fx.db.View(func(tx *store.Tx) error {
		rd, err := store.NewReader(tx, nil)
		if err == nil {
			rd, err = rd.As(user+"@example.com", access.Read, time.Now())
		}
		if err != nil {
			return err
		}
		return fn(rd)
	})
	if err != nil {
		fx.Fatal(err)
	}
}

func runReport(c *store.Columns, rd *store.Reader, entity, group, measure string) (*report.Result, error) {
	def, err := report.Parse(rd.Schema(), rd.Schema().Entity(entity), group, measure, "", "", 0)
	if err != nil {
		return nil, err
	}
	return c.Run(context.Background(), rd, def)
}

// compareIndexedReports returns an error unless a report on each day's orders has the same rows through an index
// as from the columns in c.
func compareIndexedReports(c *store.Columns, rd *store.Reader) error {
	for day := 10; day < 20; day++ {
		onDay := fmt.Sprintf(`order_date == date("2026-11-%d")`, day)
		def, err := report.Parse(rd.Schema(), rd.Schema().Entity("order"), "account,account.name", "count", onDay, "", 0)
		if err != nil {
			return err
		}
		empty := store.NewColumns(0)
		_, loadErr := runReport(c, rd, "order", "account,account.name,order_date", "count")
		want, cachedErr := c.Run(context.Background(), rd, def)
		got, err := empty.Run(context.Background(), rd, def)
		if err := errors.Join(loadErr, cachedErr, err); err != nil {
			return err
		}
		if fmt.Sprint(got.Rows) != fmt.Sprint(want.Rows) || empty.Stats().Scans > 0 {
			return fmt.Errorf("day %d: got %v after %d scans, want %v", day, got.Rows, empty.Stats().Scans, want.Rows)
		}
	}
	return nil
}

// Users of all access levels share one column cache, and each gets only the rows in scope, even after
// ownership, teams or shares change.
func TestColumns_RespectScopes(t *testing.T) {
	fx := newFixture(t)
	levels := []string{"own", "team", "territory"}
	for _, level := range levels {
		fx.assertAccepted(fx.editAs("admin", "create", "permission", level, fields{"role": level, "entity": "*", "read": level}))
		fx.addUser("of-"+level, fields{"roles": []string{level}, "team": "north"})
	}
	owners := []string{"of-own", "of-team", "of-territory", "mate", "rival"}
	for i := range 33 {
		name := fmt.Sprint("account ", i)
		territory := []string{"lisbon", "oslo"}[i%2]
		account := fields{"name": name, "territory": territory, "owner": link(owners[i%len(owners)])}
		fx.assertAccepted(fx.editAs("cluster", "create", "account", name, account))
		fx.assertAccepted(fx.editAs("cluster", "create", "order", "of "+name, fields{"account": link(name), "order_date": fmt.Sprint("2026-11-", 10+i/3)}))
	}
	columns := store.NewColumns(0)
	check := func(when string) {
		t.Helper()
		for _, level := range levels {
			fx.withReader("of-"+level, func(rd *store.Reader) error {
				want := map[string]int64{}
				for r, err := range rd.Scan(rd.Schema().Entity("order")) {
					if err != nil {
						return err
					}
					account := rd.Schema().Entity("account")
					parent, err := rd.Record(account.ID, r.Value(rd.Schema().Entity("order").Field("account").ID).Link())
					if err != nil {
						return err
					}
					title := ""
					if parent != nil && !parent.Deleted {
						title = account.TitleOf(parent)
					}
					want[title]++
				}
				for _, c := range []*store.Columns{columns, store.NewColumns(0)} {
					res, err := runReport(c, rd, "order", "account.name", "count")
					if err != nil {
						return err
					}
					got := map[string]int64{}
					for _, row := range res.Rows {
						got[row[0].Str()] += row[1].Int()
					}
					if fmt.Sprint(got) != fmt.Sprint(want) || len(got) == 0 {
						t.Errorf("%s: access level %s: got %v, want %v", when, level, got, want)
					}
				}
				return compareIndexedReports(columns, rd)
			})
		}
	}
	check("at first")
	check("again")
	fx.assertAccepted(fx.editAs("cluster", "patch", "order", "of account 4", fields{"owner": link("of-own")}))
	check("one order was reassigned")
	fx.assertAccepted(fx.editAs("cluster", "patch", "account", "account 3", fields{"owner": link("rival")}))
	check("one account was reassigned")
	fx.assertAccepted(fx.editAs("cluster", "patch", "user", "rival", fields{"team": "north"}))
	check("somebody has joined the team")
	fx.assertAccepted(fx.editAs("cluster", "delete", "account", "account 5", nil))
	check("an account was deleted")
	fx.assertAccepted(fx.editAs("cluster", "create", "share", "share", fields{"entity": "account", "record": link("account 7"), "user": link("of-own")}))
	check("an account was shared")
}

// BenchmarkColumns runs a report over 20,000 accounts at several access levels, with and without an edit
// of one account before each run.
func BenchmarkColumns(b *testing.B) {
	fx := newFixture(b)
	for _, level := range []string{"own", "team", "all"} {
		fx.assertAccepted(fx.editAs("admin", "create", "permission", level, fields{"role": level, "entity": "*", "read": level}))
		fx.addUser("of-"+level, fields{"roles": []string{level}, "team": "north"})
	}
	for n := 0; n < 20_000; n += 200 {
		var ops []crm.Op
		for i := n; i < n+200; i++ {
			name, owner := fmt.Sprint("account ", i), []string{"of-own", "mate", "rival"}[i%3]
			account := fields{"name": name, "territory": "lisbon", "owner": link(owner)}
			ops = append(ops, fx.op("create", "account", name, account))
		}
		fx.assertAccepted(fx.decide("cluster", 0, ops...))
	}
	columns := store.NewColumns(0)
	for _, changed := range []bool{false, true} {
		for _, user := range []string{"of-all", "of-own", "of-team"} {
			b.Run(fmt.Sprintf("%s changed=%v", user, changed), func(b *testing.B) {
				for n := 0; b.Loop(); n++ {
					if changed {
						b.StopTimer()
						fx.assertAccepted(fx.editAs("cluster", "patch", "account", "account 1", fields{"number_of_employees": n + 1}))
						b.StartTimer()
					}
					fx.withReader(user, func(rd *store.Reader) error {
						_, err := runReport(columns, rd, "account", "territory", "count")
						return err
					})
				}
			})
		}
	}
}
