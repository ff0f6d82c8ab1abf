package report

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestSets_HaveARowForEachElement(t *testing.T) {
	ds := newDataset(t)
	for i, tags := range []string{"trade north", "trade", "Trade TRADE", ""} {
		ds.put(lineID, i, map[string]crm.Value{"tags": crm.ChoicesValue(strings.Fields(tags)...), "quantity": crm.IntegerValue(1 << i)})
	}
	ds.put(lineID, 4, map[string]crm.Value{"quantity": crm.IntegerValue(16)})
	for spec, want := range map[Spec]string{
		{Measures: "count, sum(quantity)"}:         "[[ 2 24] [north 1 1] [trade 3 7]] [ 5 31]",
		{Measures: "share(count), running(count)"}: "[[ 40 2] [north 20 3] [trade 60 5]] [ 100 ]",
		{Having: `tags in ["north", "trade"]`}:     "[[north 1] [trade 3]] [ 3]",
		{Top: 1}:                                   "[[trade 3]] [ 5]",
		{Filter: "quantity == 4"}:                  "[[TRADE 1]] [ 1]",
		{Filter: "quantity == 0"}:                  "[] [ 0]",
	} {
		spec.Groups = "tags"
		def, err := Compile(ds.schema, ds.schema.Entity("line"), spec, Options{Calendar: DefaultCalendar})
		if err != nil {
			t.Fatal(err)
		}
		res := ds.run(t, def)
		if got := fmt.Sprint(res.Rows, res.Totals); got != want || !res.Columns[0].Overlapping {
			t.Errorf("%+v: got %s, want %s", spec, got, want)
		}
	}
}

func TestSets_RowsAndTotalsEqualFilteredReports(t *testing.T) {
	ds, random := newDataset(t), rand.New(rand.NewPCG(1, 2))
	tags := func() crm.Value {
		return crm.ChoicesValue(slices.DeleteFunc([]string{"a", "A", "b", "c"}, func(string) bool { return random.IntN(3) > 0 })...)
	}
	for i := range 300 {
		ds.put(accountID, i, map[string]crm.Value{"tags": tags()})
		ds.put(orderID, i, map[string]crm.Value{"account": crm.LinkValue(id(random.IntN(330)))})
		ds.put(lineID, i, map[string]crm.Value{"tags": tags(), "order": crm.LinkValue(id(random.IntN(100))),
			"quantity": crm.IntegerValue(random.Int64N(50)), "cost": crm.DecimalValue(random.Int64N(9999), 2, "EUR")})
	}
	const measures = "count, sum(cost), avg(quantity), median(quantity), min(cost), count_distinct(order), sum(cost)/count"
	check := func(got []crm.Value, filter string) {
		want := ds.run(t, ds.parse(t, "line", "", measures, filter, "", 0)).Totals[1:][:len(got)]
		if !slices.EqualFunc(got, want, crm.Value.Equal) {
			t.Errorf("%s: got %v, want %v", filter, got, want)
		}
	}
	has := func(path string, v crm.Value) string {
		if v.IsNull() {
			return path + " == null"
		}
		return fmt.Sprintf("%q in %s", v.Str(), path)
	}
	res := ds.run(t, ds.parse(t, "line", "tags, order.account.tags", measures+", overall(count, tags)", "", "", 0))
	if len(res.Rows) != 16 {
		t.Errorf("got %d rows, want 16", len(res.Rows))
	}
	for _, row := range res.Rows {
		check(row[3:10], has("tags", row[0])+" && "+has("order.account.tags", row[1]))
		check(row[10:], has("tags", row[0]))
	}
	check(res.Totals[3:10], "")
}

func TestSets_CombinationsAreLimited(t *testing.T) {
	ds, tags := newDataset(t), make([]string, 100)
	for i := range tags {
		tags[i] = strconv.Itoa(i)
	}
	ds.put(lineID, 1, map[string]crm.Value{"tags": crm.ChoicesValue(tags...)})
	def, ts := ds.parse(t, "line", "tags, tags as b, tags as c", "", "", "", 0), NewTables(ds.schema)
	ds.fill(ts, ts.Extend(def.Needs()))
	if _, err := ts.Run(def); crm.CodeOf(err) != crm.CodeTooLarge {
		t.Errorf("got %v, want too_large", err)
	}
}
