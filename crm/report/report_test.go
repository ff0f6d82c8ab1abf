package report

import (
	"encoding/csv"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

func eur(s string) crm.Value {
	v, ok := crm.ParseDecimal(s)
	if !ok {
		panic(s)
	}
	return crm.DecimalValue(v.Int(), v.Scale(), "EUR")
}

func plainDecimal(s string) crm.Value {
	v, ok := crm.ParseDecimal(s)
	if !ok {
		panic(s)
	}
	return v
}

func smallDataset(t *testing.T) *dataset {
	ds := newDataset(t)
	porto := crm.AddressValue(crm.PostalAddress{City: "Porto", Country: "PT"})
	ds.put(accountID, 1, map[string]crm.Value{"name": crm.TextValue("Acme"), "billing_address": porto})
	ds.put(accountID, 2, map[string]crm.Value{"name": crm.TextValue("Bolt")})
	ds.put(orderID, 1, map[string]crm.Value{"account": crm.LinkValue(id(1)), "order_date": day("2024-12-31"),
		"status": crm.ChoiceValue("shipped"), "freight": eur("0.10")})
	ds.put(orderID, 2, map[string]crm.Value{"account": crm.LinkValue(id(2)), "order_date": day("2025-01-01"),
		"status": crm.ChoiceValue("open"), "freight": eur("0.20")})
	ds.put(orderID, 3, map[string]crm.Value{"account": crm.LinkValue(id(9)), "order_date": day("2023-01-01"), "status": crm.ChoiceValue("shipped"),
		"freight": crm.DecimalValue(5, 0, "USD"), "placed_at": crm.InstantMillis(-1)})
	ds.put(orderID, 4, map[string]crm.Value{"status": crm.ChoiceValue("shipped"), "placed_at": crm.InstantMillis(0)})
	return ds
}

func TestRun_OrdersChoicesLikeTheirOptions(t *testing.T) {
	ds := smallDataset(t)
	ds.schema.Entity("order").Field("status").Options = []crm.Option{{Value: "shipped"}, {Value: "open"}}
	for sort, want := range map[string]string{"": "shipped", "status": "shipped", "-status": "open"} {
		if got := ds.run(t, ds.parse(t, "order", "status", "", "", sort, 1)).Rows[0][0].Str(); got != want {
			t.Errorf("sorted by %q, the first row is %s, want %s", sort, got, want)
		}
	}
}

func TestRun(t *testing.T) {
	ds := smallDataset(t)
	for _, c := range []struct {
		groups, measures, where, sort string
		limit                         int
		want                          []string
	}{
		{measures: "", want: []string{"4", "4"}},
		{groups: "status", want: []string{"open 1", "shipped 3", "- 4"}},
		{groups: "status", sort: "-count", want: []string{"shipped 3", "open 1", "- 4"}},
		{groups: "status", sort: "-count", limit: 1, want: []string{"shipped 3", "- 4"}},
		{groups: "account.name", want: []string{"- 2", "Acme 1", "Bolt 1", "- 4"}},
		{groups: "account.billing_address.country", want: []string{"- 3", "PT 1", "- 4"}},
		{groups: "account", where: `account != null`, want: []string{id(1).String() + " 1", id(2).String() + " 1", id(9).String() + " 1", "- 3"}},
		{measures: "sum(freight) as f", want: []string{"- -", "EUR 0.30", "USD 5.00", "- -"}},
		{measures: "sum(freight),avg(freight),min(freight),max(freight),count(freight)", where: `freight < "1 EUR"`,
			want: []string{"EUR 0.30 0.15 0.10 0.20 2", "- 0.30 EUR 0.15 EUR 0.10 EUR 0.20 EUR 2"}},
		{measures: "sum(freight*2+freight)", where: `account.name == "acme"`, want: []string{"EUR 0.30", "- 0.30 EUR"}},
		{measures: "sum(freight)", where: `status == "none"`, want: []string{"- -", "- -"}},
		{groups: "status", where: `status == "none"`, want: []string{"- 0"}},
		{groups: "order_date:year", want: []string{"- 1", "2023 1", "2024 1", "2025 1", "- 4"}},
		{groups: "order_date:week", want: []string{"- 1", "2022-W52 1", "2025-W01 2", "- 4"}},
		{groups: "order_date:quarter as q", want: []string{"- 1", "2023-Q1 1", "2024-Q4 1", "2025-Q1 1", "- 4"}},
		{groups: "order_date:month, status", where: `order_date >= date("2024-01-01")`, want: []string{"2024-12 shipped 1", "2025-01 open 1", "- - 2"}},
		{groups: "order_date:day", where: `!(order_date < date("2025-01-01")) && has(order_date)`, want: []string{"2025-01-01 1", "- 1"}},
		{groups: "placed_at:day", where: "has(placed_at)", want: []string{"1969-12-31 1", "1970-01-01 1", "- 2"}},
		{groups: "placed_at", where: "has(placed_at)", want: []string{"1969-12-31T23:59:59.999Z 1", "1970-01-01T00:00:00.000Z 1", "- 2"}},
		{groups: "freight", where: "has(freight)", want: []string{"0.10 EUR 1", "0.20 EUR 1", "5.00 USD 1", "- 3"}},
		{measures: "min(order_date),max(order_date)", want: []string{"2023-01-01 2025-01-01", "2023-01-01 2025-01-01"}},
		{groups: "account.name as n", sort: "-n", measures: "count as c, sum(1-2*3) as s", want: []string{"Bolt 1 -5", "Acme 1 -5", "- 2 -10", "- 4 -20"}},
	} {
		def := ds.parse(t, "order", c.groups, c.measures, c.where, c.sort, c.limit)
		res := ds.run(t, def)
		got := res.text()
		for i, row := range got[:len(got)-1] { // the currency has its own column, so drop it from the amounts
			for j, v := range res.Rows[i] {
				if v.Currency() != "" && res.Columns[j].Kind == crm.Decimal && j >= len(def.Groups) {
					row = strings.Replace(row, v.String(), v.Number(), 1)
				}
			}
			got[i] = row
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s | %s | %s | %s:\n got %q\nwant %q", c.groups, c.measures, c.where, c.sort, got, c.want)
		}
		if res.Scanned != 4 {
			t.Errorf("scanned %d records, want 4", res.Scanned)
		}
	}
}

func TestRecordsWithoutAnAmount(t *testing.T) {
	for other, want := range map[string][]string{
		"EUR": {"EUR 3 9.00 EUR", "- 3 9.00 EUR"},
		"USD": {"- 1 -", "EUR 1 7.00 EUR", "USD 1 2.00 USD", "- 3 -"},
		"":    {"- 2 2.00", "EUR 1 7.00 EUR", "- 3 -"},
	} {
		ds := newDataset(t)
		ds.put(orderID, 1, map[string]crm.Value{"freight": eur("7")})
		ds.put(orderID, 2, map[string]crm.Value{"freight": crm.DecimalValue(2, 0, other)})
		ds.put(orderID, 3, nil)
		res := ds.run(t, ds.parse(t, "order", "", "count, sum(freight)", "", "", 0))
		if got := res.text(); !slices.Equal(got, want) || res.Unsplit != (other == "EUR") {
			t.Errorf("with an amount in %q: got %q (unsplit %v), want %q", other, got, res.Unsplit, want)
		}
	}
}

func TestLinkedSums(t *testing.T) {
	def := newDataset(t).parse(t, "line", "", "avg(order.freight), max(order.freight), sum(quantity*order.freight), count", "", "", 0)
	if got := def.LinkedSums(); !slices.Equal(got, []string{"avg(order.freight)"}) {
		t.Errorf("got %q", got)
	}
}

func TestMixedCurrencies(t *testing.T) {
	ds := newDataset(t)
	ds.put(orderID, 1, map[string]crm.Value{"freight": eur("7")})
	ds.put(lineID, 1, map[string]crm.Value{"unit_price": eur("1"), "cost": crm.DecimalValue(1, 0, "USD"), "order": crm.LinkValue(id(1))})
	ds.put(lineID, 2, map[string]crm.Value{"unit_price": eur("3"), "cost": eur("1"), "order": crm.LinkValue(id(1))})
	ds.put(lineID, 3, map[string]crm.Value{"unit_price": eur("4"), "order": crm.LinkValue(id(1))})
	res := ds.run(t, ds.parse(t, "line", "", "sum(unit_price-cost), sum(unit_price), sum(order.freight+unit_price), count", "", "", 0))
	want := []string{"EUR 2.00 EUR 7.00 EUR 21.00 EUR 2", "- 2.00 EUR 7.00 EUR 21.00 EUR 2"}
	if got := res.text(); !slices.Equal(got, want) || res.MixedCurrencies != 1 {
		t.Errorf("got %d mixed records and rows %q, want 1 and %q", res.MixedCurrencies, got, want)
	}
}

func TestParseErrors(t *testing.T) {
	schema := testSchema(t)
	for _, c := range []struct{ groups, measures, where, sort, want string }{
		{groups: "order.regoin", want: `parse groups: 1:7: order has no field "regoin"; did you mean "region"?`},
		{groups: "note, order.order_date:moth", want: `parse groups: 1:24: a date can be grouped by`},
		{groups: "note:day", want: `1:6: note is not a date`},
		{measures: "count_distinct(tags)", want: `tags can have several values`},
		{groups: "first(order.order_date, tags):month", want: `tags can have several values`},
		{groups: "note as Note", want: `1:9: a name may contain only lower-case`},
		{groups: "note,note", want: `note: two columns have this name`},
		{groups: "note as currency", measures: "sum(cost)", want: `currency: two columns`},
		{groups: strings.Repeat("note,", 9), want: `at most 8 groups`},
		{measures: "total(cost)", want: `parse measures: 1:1: "total" is not a measure`},
		{measures: "sum", want: `1:4: missing argument; use sum(field)`},
		{measures: "count, sum(cots)", want: `1:12: line has no field "cots"; did you mean "cost"?`},
		{measures: "sum(note)", want: `1:5: note is not a number: its kind is text`},
		{measures: "sum(weight/cost)", want: `1:11: a plain number cannot be divided by an amount`},
		{measures: "count/0", want: `1:6: division by zero`},
		{measures: "sum(cost)+count", want: `1:10: an amount of money and a plain number`},
		{measures: "sum(cost)/quantity", want: `1:11: "quantity" is not a measure`},
		{measures: "1+1", want: `"1+1" is not a measure`},
		{measures: "avg(sum(cost))", want: `1:5: sum(…) cannot be used inside an aggregate`},
		{measures: "percentile(cost, 101)", want: `1:18: percentile requires a number from 0 to 100`},
		{measures: "count, count(where nope)", want: `parse measures: 1:20: line has no field "nope"`},
		{measures: "count(where )", want: `want a condition`},
		{measures: `count(where note == "a, (as b) as c")`, want: ``},
		{measures: "share(running(count))", want: `share cannot contain`},
		{measures: "share(count, note)", want: `want one of the report's groups`},
		{measures: "running(median(cost))", want: `running cannot contain a median`},
		{measures: "previous(count)", want: `previous requires a group such as`},
		{measures: "retention(count)", want: `retention requires a group such as`},
		{groups: "order.order_date:year, order.order_date:month", measures: "change(count)", want: `also groups by order.order_date:year`},
		{groups: "order.order_date:hour", want: `has no time of day`},
		{groups: "first(order.order_date, note)", want: `first requires a period`},
		{groups: "cost:10", want: `does not depend on a currency`},
		{groups: "quantity:0", want: `a positive whole number`},
		{measures: "sum(cost", want: `1:9: want +, -, *, / or ), not the end`},
		{measures: "sum(cost))", want: `1:10: want a comma or the end, not ')'`},
		{measures: "sum()", want: `1:5: want a field, a number or (, not ')'`},
		{measures: "sum(cost é)", want: `not 'é'`},
		{measures: "sum(cost*unit_price)", want: `1:9: two amounts of money cannot be multiplied`},
		{measures: "sum(cost+quantity)", want: `1:9: an amount of money and a plain number`},
		{measures: "sum(1.0123456789)", want: `"1.0123456789" is not a number`},
		{measures: "sum(order.freight)", want: `1:5: this sum would count linked`},
		{measures: "share(sum(order.freight*2))", want: `once for every record that links to them`},
		{measures: "avg(order.order_date)", want: `1:5: avg takes numbers`},
		{measures: "min(order.order_date+1)", want: `dates can only be subtracted`},
		{measures: "sum(" + strings.Repeat("(", 65) + "1" + strings.Repeat(")", 65) + ")", want: `more than 64 levels`},
		{measures: "sum(" + strings.Repeat("1+", 64) + "1)", want: `more than 64 fields and numbers`},
		{measures: strings.Repeat("count,", 40), want: `at most`},
		{measures: strings.Repeat(" ", 9000), want: ``},
		{measures: "count" + strings.Repeat(" ", 9000), want: `the limit is 8192`},
		{where: "nope == 1", want: `parse filter: 1:1: line has no field`},
		{sort: "count,-cost", want: `parse sort: 1:7: unknown column "cost"; the columns are count`},
	} {
		_, err := Parse(schema, schema.Entity("line"), c.groups, c.measures, c.where, c.sort, 0)
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%q: %v, want %s", c, err, c.want)
		}
	}
	if _, err := Parse(schema, schema.Entity("line"), "", "", "", "", -1); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("negative limit: got error %v, want code invalid", err)
	}
}

func TestExact(t *testing.T) {
	ds := newDataset(t)
	for n, v := range []string{"0.1", "0.2", "0.000000001"} {
		ds.put(lineID, n, map[string]crm.Value{"discount": plainDecimal(v), "quantity": crm.IntegerValue(int64(n))})
	}
	res := ds.run(t, ds.parse(t, "line", "", "sum(discount) as s, sum(1-discount) as r, avg(discount) as a, sum(quantity) as q", "", "", 0))
	if got := res.text()[0]; got != "0.300000001 2.699999999 0.1 3" {
		t.Errorf("got %s, want 0.300000001 2.699999999 0.1 3", got)
	}
	if got := ds.run(t, ds.parse(t, "line", "", "sum(1-quantity/100*2)", "", "", 0)).text()[0]; got != "2.94" {
		t.Errorf("division by 100: got %s, want 2.94", got)
	}
	for text, want := range map[string]string{
		"1265793.0395": "1265793.04", "0.125": "0.12", "0.135": "0.14", "-0.125": "-0.12", "-0.135": "-0.14", "1.5": "1.5",
	} {
		if got := Round(plainDecimal(text), 2).Number(); got != want {
			t.Errorf("%s rounds to %s, want %s", text, got, want)
		}
	}
}

func TestOverflow(t *testing.T) {
	ds := newDataset(t)
	for n := range 3 {
		ds.put(lineID, n, map[string]crm.Value{
			"quantity": crm.IntegerValue(math.MaxInt64),
			"order":    crm.LinkValue(id(1)),
			"weight":   crm.DecimalValue(math.MaxInt64, 0, ""),
		})
	}
	ds.put(lineID, 3, map[string]crm.Value{"quantity": crm.IntegerValue(math.MinInt64), "weight": plainDecimal("0.000000001")})
	ds.put(lineID, 4, map[string]crm.Value{"quantity": crm.IntegerValue(-math.MaxInt64)})
	for measures, want := range map[string]string{
		"sum(quantity)":                            big.NewRat(math.MaxInt64-1, 1).String(),
		"sum(quantity-quantity)":                   "0",
		"avg(quantity*quantity-quantity*quantity)": "0",
		"max(quantity*0)":                          "0",
		"max(weight)":                              strconv.FormatInt(math.MaxInt64, 10),
		"min(weight)":                              "1/1000000000",
	} {
		res := ds.run(t, ds.parse(t, "line", "", measures, "", "", 0))
		got := measureText(res.Rows[0][0])
		if want := strings.TrimSuffix(want, "/1"); strings.TrimSuffix(got, "/1") != want {
			t.Errorf("%s = %s, want %s", measures, got, want)
		}
	}
	for _, measures := range []string{"sum(quantity)", "min(quantity*quantity)", "avg(weight*2)", "min(0-quantity-quantity)"} {
		def := ds.parse(t, "line", "", measures, "quantity > 0", "", 0)
		ts := NewTables(ds.schema)
		ds.fill(ts, ts.Extend(def.Needs()))
		if _, err := ts.Run(def); crm.CodeOf(err) != crm.CodeTooLarge {
			t.Errorf("%s: %v, want too_large", measures, err)
		}
	}
}

func TestArithmetic(t *testing.T) {
	edges := []int64{
		0, 1, -1, 2, -2, 1 << 31, -1 << 31, 1<<31 - 1, 3037000500, -3037000500, 1 << 32,
		math.MaxInt64, math.MinInt64, math.MaxInt64 / 2, math.MinInt64 / 2,
	}
	for _, a := range edges {
		for _, b := range edges {
			product := new(big.Int).Mul(big.NewInt(a), big.NewInt(b))
			if c, ok := mul(a, b); ok != product.IsInt64() || ok && c != product.Int64() {
				t.Errorf("%d * %d = %d, %v", a, b, c, ok)
			}
			sum := new(big.Int).Add(big.NewInt(a), big.NewInt(b))
			if c, ok := add(a, b); ok != sum.IsInt64() || ok && c != sum.Int64() {
				t.Errorf("%d + %d = %d, %v", a, b, c, ok)
			}
		}
	}
}

func TestBucketStart(t *testing.T) {
	c := Calendar{Zone: time.UTC, FirstWeekday: time.Saturday, FiscalYearStart: time.November}
	for _, b := range []Bucket{Day, Week, Month, Quarter, Year, FiscalQuarter, FiscalYear} {
		for days := int64(-20_000); days < 40_000; days++ {
			if got, want := c.start(b, days, 0), naiveBucketStart(c, b, crm.DateDays(days)).Int(); got != want {
				t.Fatalf("%s of %s starts %s, want %s", b, crm.DateDays(days), crm.DateDays(got), crm.DateDays(want))
			}
		}
		if got := c.start(b, math.MaxInt64, 0); got != math.MaxInt64 {
			t.Errorf("out-of-range day: got bucket %d, want the day itself", got)
		}
	}
}

// randomReport returns a random report over lines or orders.
func randomReport(t *testing.T, ds *dataset, g generator) *Report {
	entity := g.word("line", "line", "order")
	groups := []string{
		"order", "order.region", "order.order_date:month", "order.order_date:week", "order.account",
		"note", "quantity", "weight", "unit_price", "order.paid", "order.placed_at:quarter", "order.placed_at",
		"order.freight", "order.order_date", "order.about", "order.placed_at:week", "order.order_date:fiscal_quarter",
	}
	measures := []string{
		"count as n", "sum(quantity)", "sum(quantity*unit_price)", "sum(quantity*unit_price*(1-discount))",
		"avg(unit_price-cost)", "min(weight*weight-discount)", "max(cost)", "count(weight*price)", "avg(order.freight)",
		"avg(price+0.5)", "max(order.order_date)", "min(order.placed_at)", "sum(quantity*2-1)", "avg(quantity)",
	}
	leaves := []string{
		`order.region == "north"`, `order.status in ["shipped", "invoiced"]`, `order.order_date >= date("1970-02-01")`,
		`quantity > 3`, `quantity != 3`, `quantity in [1, 2, 3]`,
		`unit_price > 10`, `unit_price <= "20 EUR"`, `discount < 0.5`, `weight == null`, `has(order.account)`,
		`note == "x"`, `"red" in tags`, `order.number.contains("2")`, `order.paid`, `!order.paid`,
		`order == "` + id(3).String() + `"`, `order in ["` + id(4).String() + `", "` + id(99).String() + `"]`,
		`order != null`, `order.placed_at < timestamp("1970-01-20T10:00:00Z")`,
	}
	if entity == "order" {
		groups = []string{
			"region", "order_date:year", "account.name", "account.billing_address.city", "account.tier", "account.parent",
			"freight", "status", "placed_at:day", "id", "placed_at:fiscal_year",
		}
		measures = []string{"count as n", "sum(freight)", "max(order_date)", "avg(freight*0.19)", "min(freight)"}
		leaves = []string{
			`paid`, `account.name == "acme"`, `account.billing_address.country == "PT"`, `freight > 5`,
			`status != "open"`, `account.tier == null`, `created_at == null`, `number > "2"`,
		}
	}
	var chosenGroups, chosenMeasures []string
	for range g.IntN(4) {
		chosenGroups = append(chosenGroups, groups[g.IntN(len(groups))])
	}
	slices.Sort(chosenGroups)
	for range 1 + g.IntN(3) {
		chosenMeasures = append(chosenMeasures, measures[g.IntN(len(measures))])
	}
	slices.Sort(chosenMeasures)
	where := ""
	for i := range g.IntN(4) {
		if i > 0 {
			where += g.word(" && ", " && ", " || ")
		}
		where += g.word("", "", "!") + "(" + leaves[g.IntN(len(leaves))] + ")"
	}
	def := ds.parse(t, entity, strings.Join(slices.Compact(chosenGroups), ","), strings.Join(slices.Compact(chosenMeasures), ","), where, "", 0)
	def.Calendar = Calendar{
		Zone:            mustZone(t, g.word("UTC", "Asia/Kolkata", "America/St_Johns", "Pacific/Auckland")),
		FirstWeekday:    time.Weekday(g.IntN(7)),
		FiscalYearStart: time.Month(1 + g.IntN(12)),
	}
	if g.chance(50) {
		date := map[string]string{"order": g.word("", "placed_at"), "line": "order.order_date"}[entity]
		if err := def.Convert(ds.schema, g.word("EUR", "USD"), date); err != nil {
			t.Fatal(err)
		}
	}
	return def
}

func compareWithNaive(t *testing.T, ds *dataset, def *Report, res *Result, err error) {
	t.Helper()
	want, mixed, unrated := ds.runNaive(def)
	if err != nil {
		if crm.CodeOf(err) != crm.CodeTooLarge || !slices.ContainsFunc(want, mayBeRounded) && !mayBeRounded(strings.Join(want, "")) {
			t.Fatalf("%v: %v", def, err)
		}
		return
	}
	got := res.exactRows(len(res.Columns) - len(def.Measures))
	same := slices.EqualFunc(got, want, func(gotRow, wantRow string) bool { return gotRow == wantRow || mayBeRounded(wantRow) })
	for _, u := range res.Unrated {
		unrated -= u.Records
	}
	if res.MixedCurrencies != mixed || unrated != 0 || !same {
		gotRows, wantRows := strings.Join(got, "\n     "), strings.Join(want, "\n     ")
		t.Fatalf("groups %v, measures %v, where %s: unrated count is off by %d; got %d mixed, want %d\n got %s\nwant %s",
			def.Groups, def.Measures, def.Where, unrated, res.MixedCurrencies, mixed, gotRows, wantRows)
	}
}

// mayBeRounded reports whether a row has a number with so many digits that a Value may not hold it
// exactly.
func mayBeRounded(row string) bool {
	for part := range strings.SplitSeq(row, "|") {
		num, _, _ := strings.Cut(strings.TrimLeft(part, "-"), "/")
		if len(num) > 16 && !strings.Contains(num, "-") {
			return true
		}
	}
	return false
}

func TestRandomReports(t *testing.T) {
	seeds := 60
	if testing.Short() {
		seeds = 15
	}
	compared := 0
	for seed := range uint64(seeds) {
		g := generator{rand.New(rand.NewPCG(seed, 7))}
		ds := randomDataset(t, g)
		for range 10 {
			def := randomReport(t, ds, g)
			ts := NewTables(ds.schema)
			ds.fill(ts, ts.Extend(def.Needs()))
			res, err := ts.Run(def)
			compareWithNaive(t, ds, def, res, err)
			if want, _, _ := ds.runNaive(def); err == nil && !slices.ContainsFunc(want[:len(want)-1], mayBeRounded) {
				compared++
			}
		}
	}
	if compared < 5*seeds {
		t.Errorf("only %d of %d reports were compared exactly", compared, 10*seeds)
	}
}

// Incrementally updated tables give the same results as rebuilt ones.
func TestUpdatesEqualRebuild(t *testing.T) {
	for seed := range uint64(40) {
		g := generator{rand.New(rand.NewPCG(seed, 11))}
		ds := randomDataset(t, g)
		ts := NewTables(ds.schema)
		for range 6 {
			def := randomReport(t, ds, g)
			ds.fill(ts, ts.Extend(def.Needs()))
			for range 20 {
				ds.changeRandomRecord(ts, g)
			}
			got, gotErr := ts.Run(def)
			rebuilt := NewTables(ds.schema)
			ds.fill(rebuilt, rebuilt.Extend(def.Needs()))
			want, wantErr := rebuilt.Run(def)
			if (gotErr == nil) != (wantErr == nil) {
				t.Fatalf("updated: %v, rebuilt: %v", gotErr, wantErr)
			}
			if gotErr == nil {
				got.Identified, want.Identified = nil, nil // they depend on the order in which records were added
			}
			if gotErr == nil && fmt.Sprint(*got) != fmt.Sprint(*want) {
				t.Fatalf("groups %v, measures %v, where %s\nupdated %s\nrebuilt %s", def.Groups, def.Measures, def.Where, got.text(), want.text())
			}
		}
	}
}

// changeRandomRecord puts or removes one random record, in both the dataset and the tables.
func (ds *dataset) changeRandomRecord(ts *Tables, g generator) {
	e := []crm.EntityID{accountID, orderID, lineID}[g.IntN(3)]
	n := g.IntN(map[crm.EntityID]int{accountID: 16, orderID: 60, lineID: 220}[e])
	if g.chance(30) {
		delete(ds.records[e], id(n))
		ts.Delete(e, id(n))
		return
	}
	values := map[crm.EntityID]func() map[string]crm.Value{accountID: g.account, orderID: g.order, lineID: g.line}[e]()
	r := ds.put(e, n, values)
	ts.Put(e, r.ID, r.Value)
}

// A report with many group combinations uses a sparse space. Its result must also agree with runNaive.
func TestSparseGroups(t *testing.T) {
	g := generator{rand.New(rand.NewPCG(3, 3))}
	ds := newDataset(t)
	for n := range 300 {
		ds.put(orderID, n, map[string]crm.Value{
			"number":  crm.TextValue(strconv.Itoa(n % 250)),
			"region":  crm.ChoiceValue(g.word("a", "b")),
			"freight": g.decimal("EUR", "USD"),
			"status":  crm.ChoiceValue("open"),
		})
	}
	for n := range 3000 {
		ds.put(lineID, n, map[string]crm.Value{
			"order":    crm.LinkValue(id(g.IntN(310))),
			"note":     crm.TextValue(strconv.Itoa(g.IntN(2000))),
			"quantity": crm.IntegerValue(g.Int64N(9) << g.IntN(40)),
		})
	}
	def := ds.parse(t, "line", "note,order.number,quantity", "count as n,avg(order.freight),max(quantity)", `order.region == "a" && quantity > 0`, "", 0)
	ts := NewTables(ds.schema)
	ds.fill(ts, ts.Extend(def.Needs()))
	if space := newSpaceOf(ts, def); space.dense {
		t.Fatal("the space is dense; the test needs more values")
	}
	res, err := ts.Run(def)
	compareWithNaive(t, ds, def, res, err)
	if len(res.Rows) < 500 {
		t.Errorf("got %d groups, want at least 500", len(res.Rows))
	}
}

func newSpaceOf(ts *Tables, def *Report) *space {
	r := &run{ts: ts, def: def, primary: ts.tables[def.Entity.ID]}
	r.plan()
	return r.space
}

func TestExtendAndMissing(t *testing.T) {
	ds := smallDataset(t)
	ts := NewTables(ds.schema)
	count := ds.parse(t, "order", "", "count", "", "", 0)
	if _, err := ts.Run(count); crm.CodeOf(err) != crm.CodeInternal {
		t.Errorf("Run without columns: got error %v, want code internal", err)
	}
	if scan := ts.Extend(count.Needs()); len(scan) != 1 || scan[0].Name != "order" {
		t.Fatalf("Extend() = %v, want only order", scan)
	}
	ds.fill(ts, []*crm.Entity{ds.schema.Entity("order")})
	byName := ds.parse(t, "order", "account.name", "count", "", "", 0)
	if _, err := ts.Run(byName); crm.CodeOf(err) != crm.CodeInternal {
		t.Errorf("Run with a missing column: got error %v, want code internal", err)
	}
	if scan := ts.Extend(byName.Needs()); len(scan) != 2 {
		t.Fatalf("Extend() = %v, want 2 entities", scan)
	}
	if scan := ts.Extend(byName.Needs()); len(scan) != 0 {
		t.Fatalf("repeated Extend() = %v, want no entities", scan)
	}
	ts.Delete(orderID, id(77))
	ts.Delete(crm.EntityID(9999), id(77))
	ts.Put(lineID, id(1), func(crm.FieldID) crm.Value { return crm.Value{} })
	if ts.Bytes() == 0 {
		t.Error("Bytes() = 0, want more")
	}
}

const northwind = "../../../shared/data/northwind/"

func TestNorthwind(t *testing.T) {
	details := readCSV(t, northwind+"order_details.csv")
	ds := newDataset(t)
	for n, row := range details {
		num, err := strconv.Atoi(row["OrderID"])
		if err != nil {
			t.Fatal(err)
		}
		q, err := strconv.ParseInt(row["Quantity"], 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		ds.put(lineID, n, map[string]crm.Value{
			"order":    crm.LinkValue(id(num)),
			"quantity": crm.IntegerValue(q),
			"price":    plainDecimal(row["UnitPrice"]),
			"discount": plainDecimal(row["Discount"]),
		})
	}
	years := map[string]int{}
	for _, row := range readCSV(t, northwind+"orders.csv") {
		num, err := strconv.Atoi(row["OrderID"])
		if err != nil {
			t.Fatal(err)
		}
		ds.put(orderID, num, map[string]crm.Value{"order_date": day(row["OrderDate"])})
		years[row["OrderDate"][:4]]++
	}
	const revenue = "sum(quantity*price*(1-discount))"
	res := ds.run(t, ds.parse(t, "line", "order.order_date:year", revenue+", count", "", "", 0))
	if got := res.Totals[1]; got.Number() != "1265793.0395" || Round(got, 2).Number() != "1265793.04" {
		t.Errorf("revenue %s, want 1265793.0395", got)
	}
	if len(res.Rows) != len(years) || res.Totals[2].Int() != int64(len(details)) {
		t.Errorf("got %d years, want %d; got %s lines, want %d", len(res.Rows), len(years), res.Totals[2], len(details))
	}
}

func readCSV(t *testing.T, path string) []map[string]string {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Skipf("the Northwind sample is not available: %v", err)
	}
	defer f.Close()
	rows, err := csv.NewReader(f).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	var out []map[string]string
	for _, row := range rows[1:] {
		m := map[string]string{}
		for i, name := range rows[0] {
			m[name] = row[i]
		}
		out = append(out, m)
	}
	return out
}

func FuzzParseMeasures(f *testing.F) {
	ds := newDataset(f)
	g := generator{rand.New(rand.NewPCG(1, 1))}
	for n := range 20 {
		ds.put(orderID, n, g.order())
		ds.put(lineID, n, g.line())
	}
	for _, s := range []string{
		"count", "sum(quantity*unit_price*(1-discount)) as revenue, avg(cost)", "min(-(weight+1.5)*-2)",
		"max(order.order_date)", "sum(0-cost)", "count(price*price*price*price*price)", "sum((",
		`share(median(cost/weight where note == "x"), note)`, "running(count_distinct(order))/count", "sum(1 as x",
	} {
		f.Add(s, "order.region, note")
	}
	f.Fuzz(func(t *testing.T, measures, groups string) {
		def, err := Parse(ds.schema, ds.schema.Entity("line"), groups, measures, "", "", 0)
		if err != nil {
			if crm.CodeOf(err) == crm.CodeInternal {
				t.Fatalf("%q: %v has no code", measures, err)
			}
			return
		}
		for _, m := range def.Measures {
			reparsed, err := Parse(ds.schema, def.Entity, groups, m.String()+" as again", "", "", 0)
			if err != nil || reparsed.Measures[0].String() != m.String() {
				t.Fatalf("%q: canonical %q: %v", measures, m, err)
			}
		}
		ts := NewTables(ds.schema)
		ds.fill(ts, ts.Extend(def.Needs()))
		res, err := ts.Run(def)
		compareWithNaive(t, ds, def, res, err)
	})
}
