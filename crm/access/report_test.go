package access_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/store"
)

// reader calls fn with what somebody sees.
func (o *office) reader(who string, fn func(*store.Reader) error) {
	o.Helper()
	err := o.db.View(func(tx *store.Tx) error {
		rd, err := store.NewReader(tx, nil)
		if err == nil {
			rd, err = rd.As(who+"@example.com", access.Read, time.Now())
		}
		if err != nil {
			return err
		}
		return fn(rd)
	})
	if err != nil {
		o.Fatal(err)
	}
}

func run(c *store.Columns, rd *store.Reader, entity, group, measure string) (*report.Result, error) {
	def, err := report.Parse(rd.Schema(), rd.Schema().Entity(entity), group, measure, "", "", 0)
	if err != nil {
		return nil, err
	}
	return c.Run(context.Background(), rd, def)
}

// People of all levels share columns, and each finds in them what he sees, also after changes of
// what that follows from.
func TestColumns_OfPeopleWithLimits(t *testing.T) {
	o := newOffice(t)
	levels := []string{"own", "team", "territory"}
	for _, level := range levels {
		o.accepted(o.as("admin", "create", "right", level, fields{"role": level, "entity": "*", "read": level}))
		o.user("of-"+level, fields{"roles": []string{level}, "team": "north"})
	}
	owners := []string{"of-own", "of-team", "of-territory", "mate", "rival"}
	for i := range 30 {
		name := fmt.Sprint("account ", i)
		o.accepted(o.as("cluster", "create", "account", name, fields{"name": name, "territory": []string{"lisbon", "oslo"}[i%2], "owner": link(owners[i%len(owners)])}))
		o.accepted(o.as("cluster", "create", "order", "of "+name, fields{"account": link(name), "order_date": "2026-11-20"}))
	}
	columns := store.NewColumns(0)
	check := func(when string) {
		t.Helper()
		for _, level := range levels {
			o.reader("of-"+level, func(rd *store.Reader) error {
				want := map[string]int64{}
				for r, err := range rd.Scan(rd.Schema().Entity("order")) {
					if err != nil {
						return err
					}
					account := rd.Schema().Entity("account")
					of, err := rd.Record(account.ID, r.Value(rd.Schema().Entity("order").Field("account").ID).Link())
					if err != nil {
						return err
					}
					title := ""
					if of != nil && !of.Deleted {
						title = account.TitleOf(of)
					}
					want[title]++
				}
				for _, c := range []*store.Columns{columns, store.NewColumns(0)} {
					res, err := run(c, rd, "order", "account.name", "count")
					if err != nil {
						return err
					}
					got := map[string]int64{}
					for _, row := range res.Rows {
						got[row[0].Str()] += row[1].Int()
					}
					if fmt.Sprint(got) != fmt.Sprint(want) || len(got) == 0 {
						t.Errorf("%s: who sees %s finds %v, want %v", when, level, got, want)
					}
				}
				return nil
			})
		}
	}
	check("at first")
	check("again")
	o.accepted(o.as("cluster", "patch", "order", "of account 4", fields{"owner": link("of-own")}))
	check("one order was given away")
	o.accepted(o.as("cluster", "patch", "account", "account 3", fields{"owner": link("rival")}))
	check("one account was given away")
	o.accepted(o.as("cluster", "patch", "user", "rival", fields{"team": "north"}))
	check("somebody has joined the team")
	o.accepted(o.as("cluster", "delete", "account", "account 5", nil))
	check("an account was deleted")
	o.accepted(o.as("cluster", "create", "share", "share", fields{"entity": "account", "record": link("account 7"), "user": link("of-own")}))
	check("an account was shared")
}

// BenchmarkColumns is a report about 20,000 accounts for people of several levels: again, and
// after somebody has changed an account.
func BenchmarkColumns(b *testing.B) {
	o := newOffice(b)
	for _, level := range []string{"own", "team", "all"} {
		o.accepted(o.as("admin", "create", "right", level, fields{"role": level, "entity": "*", "read": level}))
		o.user("of-"+level, fields{"roles": []string{level}, "team": "north"})
	}
	for n := 0; n < 20_000; n += 200 {
		var ops []crm.Op
		for i := n; i < n+200; i++ {
			ops = append(ops, o.op("create", "account", fmt.Sprint("account ", i), fields{"name": fmt.Sprint("account ", i), "territory": "lisbon", "owner": link([]string{"of-own", "mate", "rival"}[i%3])}))
		}
		o.accepted(o.decide("cluster", 0, ops...))
	}
	columns := store.NewColumns(0)
	for _, changed := range []bool{false, true} {
		for _, who := range []string{"of-all", "of-own", "of-team"} {
			b.Run(fmt.Sprintf("%s changed=%v", who, changed), func(b *testing.B) {
				for n := 0; b.Loop(); n++ {
					if changed {
						b.StopTimer()
						o.accepted(o.as("cluster", "patch", "account", "account 1", fields{"number_of_employees": n + 1}))
						b.StartTimer()
					}
					o.reader(who, func(rd *store.Reader) error { _, err := run(columns, rd, "account", "territory", "count"); return err })
				}
			})
		}
	}
}
