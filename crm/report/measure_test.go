package report

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// randomFormulas returns a random report over lines, with computed groups, formulas and windows.
func randomFormulas(g generator) Spec {
	firstGroup := g.word("note", "order.region", "order.account.name", "order.placed_at:hour", "order.placed_at:weekday",
		"order.order_date:weekday", "quantity:20", "(today-order.placed_at):30", "(quantity/3):5", "quantity/7",
		"first(order.order_date, order.account):quarter", "order.placed_at:month_of_year")
	groups := []string{firstGroup + " as a"}
	windows := []string{"%s", "%s", "share(%s)", "share(%s, a)", "overall(%s, a)", "running(%s)"}
	if g.chance(70) {
		bucket := g.word("week", "month", "quarter", "fiscal_quarter", "fiscal_year")
		groups, windows = append(groups, "order.order_date:"+bucket), append(windows, "previous(%s)", "change(%s)", "previous(%s, 2)")
		if g.chance(40) {
			groups[1] = "since_first(order.order_date, " + g.word("order.account", "order.account.name") + "):" + bucket
			windows = append(windows, "retention(%s)", "retention(%s)")
		}
		g.Shuffle(2, func(i, j int) { groups[i], groups[j] = groups[j], groups[i] })
	}
	var measures []string
	for i := range 1 + g.IntN(2) {
		m := g.word("count(quantity?)", "count_distinct(note?)", "count_distinct(order.account?)",
			"count_distinct(weight?)", "count_distinct(order.placed_at:week?)",
			"median(unit_price?)", "percentile(weight*price, 12.5?)", "percentile(quantity, 100?)", "percentile(cost, 0?)",
			"sum(cost?)", "sum(cost?)/count_distinct(order)", "percent(count(where order.paid)/count)",
			"avg(cost/quantity?)", "min(price/(weight*discount)?)", "avg(cost/unit_price)", "sum(unit_price?)/sum(cost)",
			"sum(quantity?)-2*max(quantity)", "today-max(order.placed_at?)",
			`median(date("1971-01-01")-order.order_date?)`, "avg((now-order.placed_at)/3600?)")
		window := g.word(windows...)
		if window == "running(%s)" && (strings.HasPrefix(m, "median") || strings.HasPrefix(m, "percentile")) {
			window = "%s"
		}
		m = strings.Replace(m, "?", g.word("", "", " where quantity in [1, 2, 3] || order.paid", ` where note == "x" && order.region != "north"`), 1)
		measures = append(measures, fmt.Sprintf(window+" as m%d", m, i))
	}
	return Spec{Groups: strings.Join(groups, ","), Measures: strings.Join(measures, ","), Filter: g.word("", "quantity > 20", "order.paid")}
}

func TestRandomFormulas(t *testing.T) {
	seeds, exact, rows := uint64(200), 0, 0
	if testing.Short() {
		seeds = 10
	}
	for seed := range seeds {
		g := generator{rand.New(rand.NewPCG(seed, 25))}
		ds := randomDataset(t, g)
		for range 10 {
			spec := randomFormulas(g)
			calendar := Calendar{mustZone(t, g.word("UTC", "Asia/Kolkata", "America/St_Johns")), time.Weekday(g.IntN(7)), time.Month(1 + g.IntN(12))}
			def, err := Compile(ds.schema, ds.schema.Entity("line"), spec, Options{Calendar: calendar, Now: time.UnixMilli(g.Int64N(50 * millisPerDay))})
			if err == nil && g.chance(40) {
				err = def.Convert(ds.schema, "EUR", "order.order_date")
			}
			if err != nil {
				t.Fatalf("%+v: %v", spec, err)
			}
			ts := NewTables(ds.schema)
			ds.fill(ts, ts.Extend(def.Needs()))
			res, err := ts.Run(def)
			if compareWithNaive(t, ds, def, res, err); err == nil {
				rows += len(res.Rows) + 1
				exact += len(slices.DeleteFunc(res.exactRows(len(res.Columns)-len(def.Measures)), mayBeRounded))
			}
		}
	}
	if t.Logf("compared %d of %d rows exactly", exact, rows); exact < rows*9/10 || rows < int(seeds)*100 {
		t.Error("too few")
	}
}

// monthlyOrders has no orders in March 2025.
func monthlyOrders(t *testing.T) (*dataset, func(Spec) (*Report, error)) {
	ds := newDataset(t)
	for n, line := range []string{"a north 2024-05-09 5", "a north 2025-01-10 10", "b north 2025-01-20 30", "c south 2025-01-31 7", "b north 2025-02-01 20",
		"b north 2025-04-15 50", "c south 2025-04-16 8", "d north 2025-04-30 10", "b north 2025-05-02 90"} {
		f := strings.Fields(line)
		ds.put(orderID, n, map[string]crm.Value{"number": crm.TextValue(f[0]), "region": crm.ChoiceValue(f[1]), "order_date": day(f[2]), "freight": eur(f[3])})
	}
	return ds, func(spec Spec) (*Report, error) {
		return Compile(ds.schema, ds.schema.Entity("order"), spec, Options{Calendar: DefaultCalendar, Now: day("2025-05-20").Time()})
	}
}

func TestWindowsHavingAndTop(t *testing.T) {
	ds, compile := monthlyOrders(t)
	const month, cohorts = "order_date:month", "first(order_date, number):month, since_first(order_date, number):month"
	for _, c := range []struct {
		spec Spec
		want string
	}{
		{
			Spec{Groups: month, Measures: "count, previous(count), change(count)", Filter: `order_date >= date("2025-01-01")`},
			"2025-01 3 - -; 2025-02 1 3 -66.666667; 2025-04 3 0 -; 2025-05 1 3 -66.666667; - 8 - -",
		},
		{
			Spec{
				Groups:   month,
				Measures: "count, previous(count), previous(sum(freight), 12), running(count), share(count)",
				Period:   "order_date:this_month",
			},
			"2025-05 1 3 5 1 100; - - 1 - - - 100",
		},
		{
			Spec{
				Groups:   "region",
				Measures: "sum(freight), previous(sum(freight)), change(sum(freight))",
				Period:   "order_date:this_month",
			},
			"north 90 60 50; south - 8 -100; - - 90 68 32.352941",
		},
		{Spec{Measures: "change(sum(freight), 12)", Period: "order_date:this_month"}, "1700; - 1700"},
		{
			Spec{Groups: "order_date:year," + month, Measures: "running(count_distinct(number))"},
			"2024 2024-05 1; 2025 2025-01 3; 2025 2025-02 3; 2025 2025-04 4; 2025 2025-05 4; - - -",
		},
		{
			Spec{Groups: "number", Measures: "sum(freight), running(sum(freight))", Sort: "-sum( freight )", Limit: 3},
			"b 190 190; a 15 205; c 15 220; - - 230 -",
		},
		{
			Spec{Groups: cohorts, Measures: "retention(count_distinct(number))", Period: "order_date:this_quarter"},
			"2025-01 3 100; 2025-01 4 50; 2025-04 0 100; - - -",
		},
		{Spec{Groups: "region, number", Measures: "count", Top: 2}, "north b 4; north a 2; south c 2; - - 9"},
		{
			Spec{Groups: "region, number", Measures: "count", Top: 1, Sort: "count", Having: "count > 1"},
			"north a 2; south c 2; - - 8",
		},
		{
			Spec{
				Groups:   "number",
				Measures: "median(freight), share(count) as part",
				Having:   `median( freight ) < "7.75 EUR" && part > 20.123`,
			},
			"a 7.50 22.222222; c 7.50 22.222222; - - 7.50 44.444444",
		},
		{
			Spec{
				Groups:   "number, region",
				Measures: "today - max(order_date) as days",
				Having:   `days > 30 && region in ["south", "count"] || number.startsWith("A")`,
			},
			"a north 130; c south 34; - - 34",
		},
		{Spec{Groups: month, Having: `order_date:month == date("2025-04-01")`}, "2025-04 3; - 3"},
	} {
		def, err := compile(c.spec)
		if err != nil {
			t.Fatalf("%+v: %v", c.spec, err)
		}
		rows := strings.Join(ds.run(t, def).text(), "; ")
		got := strings.TrimPrefix(strings.NewReplacer(".00", "", " EUR", "").Replace(rows), "EUR ")
		if got != c.want {
			t.Errorf("%+v:\n got %s\nwant %s", c.spec, got, c.want)
		}
	}
}

func TestHavingErrors(t *testing.T) {
	_, compile := monthlyOrders(t)
	for having, want := range map[string]string{
		"n > 1 && freight > 1": `parse having: 1:10: unknown column "freight"; the columns are account, n`,
		`n > 1 && n > "x"`:     `parse having: 1:14: `,
		`account.name == "x"`:  `unknown column "name"`,
		"n >":                  `parse having: 1:4: `,
	} {
		_, err := compile(Spec{Groups: "account", Measures: "count as n", Having: having})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "column_") {
			t.Errorf("%s: %v, want %s", having, err, want)
		}
	}
}

func TestCohortsIgnoreHiddenRecords(t *testing.T) {
	ds, _ := monthlyOrders(t)
	def := ds.parse(t, "order", "first(order_date, number):year", "count_distinct(number), overall(count)", "", "", 0)
	ts, visible := NewTables(ds.schema), Visibility{}
	ds.fill(ts, ts.Extend(def.Needs()))
	ts.SetVisible(visible, orderID, id(1), true)
	res, err := ts.VisibleOnly(visible).Run(def)
	if err != nil || !slices.Equal(res.text(), []string{"2025 1 1", "- 1 1"}) {
		t.Errorf("got %v, %v", res, err)
	}
}
