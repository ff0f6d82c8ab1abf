package report

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// A selective filter on the linked record makes the scan skip the other rows, also after lines were added
// to an old order, moved or deleted.
func TestRun_VisitsOnlyLinesOfMatchingOrders(t *testing.T) {
	const orders, lines = 4000, 12_000
	ds, random := newDataset(t), rand.New(rand.NewPCG(1, 2))
	def := ds.parse(t, "line", "order.region", "count,sum(quantity)", `order.order_date >= date("2022-03-01") && order.order_date < date("2022-04-01")`, "", 0)
	ts := NewTables(ds.schema)
	ts.Extend(def.Needs())
	put := func(e crm.EntityID, n int, values map[string]crm.Value) { ts.Put(e, id(n), ds.put(e, n, values).Value) }
	putOrder := func(n int, date crm.Value) {
		put(orderID, n, map[string]crm.Value{"order_date": date, "region": crm.ChoiceValue(fmt.Sprint("region ", n%5))})
	}
	putLine := func(n, order int) {
		put(lineID, n, map[string]crm.Value{"order": crm.LinkValue(id(order)), "quantity": crm.IntegerValue(int64(n))})
	}
	check := func(maxVisited int) {
		t.Helper()
		r := &run{ts: ts, def: def, primary: ts.tables[lineID]}
		r.plan()
		r.scan()
		res, err := r.result()
		if err != nil || len(res.Rows) < 5 {
			t.Fatalf("got %v and error %v, want at least 5 rows", res, err)
		}
		compareWithNaive(t, ds, def, res, err)
		if r.visited > maxVisited {
			t.Errorf("visited %d rows, want at most %d", r.visited, maxVisited)
		}
	}
	for n := range orders {
		putOrder(n, crm.DateDays(19000+random.Int64N(300)))
	}
	for n := range lines {
		putLine(n, n/3)
	}
	check(lines / 8)

	putOrder(orders-10, day("2022-03-31"))
	putOrder(orders, day("2022-03-01")) // has no lines
	putLine(lines, orders-10)
	putLine(lines-100, orders-10)
	putLine(3*(orders-10), 0)
	delete(ds.records[lineID], id(3*(orders-10)+1))
	ts.Delete(lineID, id(3*(orders-10)+1))
	check(lines / 8)

	month := def
	def = ds.parse(t, "line", "order.region", "count,sum(quantity)", `!(order.order_date >= date("2022-01-20"))`, "", 0)
	put(lineID, 1, map[string]crm.Value{"quantity": crm.IntegerValue(1)}) // passes the filter, but no order leads to it
	check(lines + 1)

	def = month
	putLine(0, orders-10) // the range of the order's lines now covers the table
	check(lines + 1)
}
