package report

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

func newField(id crm.FieldID, name string, k crm.Kind, edits ...func(*crm.Field)) *crm.Field {
	f := &crm.Field{ID: id, Name: name, Label: name, Kind: k}
	for _, edit := range edits {
		edit(f)
	}
	return f
}

func linkTo(target string) func(*crm.Field) { return func(f *crm.Field) { f.Target = target } }
func asMoney(f *crm.Field)                  { f.Money, f.Scale = true, 2 }

const (
	accountID crm.EntityID = 100
	orderID   crm.EntityID = 101
	lineID    crm.EntityID = 102
	rateID    crm.EntityID = 103
)

func testSchema(tb testing.TB) *crm.Schema {
	tb.Helper()
	schema, err := crm.NewSchema(1,
		&crm.Entity{ID: accountID, Name: "account", Label: "Account", Home: crm.HomeRoot, Title: []string{"name"}, Fields: []*crm.Field{
			newField(16, "name", crm.Text), newField(17, "billing_address", crm.Address), newField(18, "tier", crm.Choice),
			newField(19, "parent", crm.Link, linkTo("account")), newField(20, "tags", crm.Choices)}},
		&crm.Entity{ID: orderID, Name: "order", Label: "Order", Home: crm.HomeRoot, Title: []string{"number"}, Fields: []*crm.Field{
			newField(16, "number", crm.Text), newField(17, "account", crm.Link, linkTo("account")), newField(18, "order_date", crm.Date),
			newField(19, "region", crm.Choice), newField(20, "status", crm.Choice), newField(21, "placed_at", crm.Instant),
			newField(22, "freight", crm.Decimal, asMoney), newField(23, "paid", crm.Bool), newField(24, "about", crm.Link)}},
		&crm.Entity{ID: lineID, Name: "line", Label: "Line", Home: crm.HomeRoot, Title: []string{"note"}, Fields: []*crm.Field{
			newField(16, "order", crm.Link, linkTo("order")), newField(17, "quantity", crm.Integer), newField(18, "unit_price", crm.Decimal, asMoney),
			newField(19, "discount", crm.Decimal), newField(20, "note", crm.Text), newField(21, "weight", crm.Decimal),
			newField(22, "tags", crm.Choices), newField(23, "cost", crm.Decimal, asMoney), newField(24, "price", crm.Decimal)}},
		&crm.Entity{ID: rateID, Name: "exchange_rate", Label: "Rate", Home: crm.HomeShared, Title: []string{"base"}, Fields: []*crm.Field{
			newField(16, "base", crm.Text, func(f *crm.Field) { f.Default = "EUR" }), newField(17, "currency", crm.Text),
			newField(18, "valid_from", crm.Date), newField(19, "rate", crm.Decimal)}})
	if err != nil {
		tb.Fatal(err)
	}
	return schema
}

// A dataset holds the records for a report in a plain map.
type dataset struct {
	schema  *crm.Schema
	records map[crm.EntityID]map[crm.RecordID]*crm.Record
}

func newDataset(tb testing.TB) *dataset {
	ds := &dataset{schema: testSchema(tb), records: map[crm.EntityID]map[crm.RecordID]*crm.Record{}}
	for _, e := range []crm.EntityID{accountID, orderID, lineID, rateID} {
		ds.records[e] = map[crm.RecordID]*crm.Record{}
	}
	return ds
}

func id(n int) crm.RecordID { return crm.RecordID{0: 1, 14: byte(n >> 8), 15: byte(n)} }

// put stores a record with values by field name.
func (ds *dataset) put(e crm.EntityID, n int, values map[string]crm.Value) *crm.Record {
	r := &crm.Record{Entity: e, ID: id(n)}
	for _, f := range ds.schema.EntityByID(e).Fields {
		if v, ok := values[f.Name]; ok {
			r.Cells = append(r.Cells, crm.Cell{Field: f.ID, Value: v})
		}
	}
	ds.records[e][r.ID] = r
	return r
}

func (ds *dataset) fill(ts *Tables, entities []*crm.Entity) {
	for _, e := range entities {
		for _, r := range ds.records[e.ID] {
			ts.Put(e.ID, r.ID, r.Value)
		}
	}
}

func (ds *dataset) parse(tb testing.TB, entity, groups, measures, where, sort string, limit int) *Report {
	tb.Helper()
	def, err := Parse(ds.schema, ds.schema.Entity(entity), groups, measures, where, sort, limit)
	if err != nil {
		tb.Fatalf("%s | %s | %s | %s: %v", groups, measures, where, sort, err)
	}
	return def
}

// run computes a report over fresh tables.
func (ds *dataset) run(tb testing.TB, def *Report) *Result {
	tb.Helper()
	ts := NewTables(ds.schema)
	ds.fill(ts, ts.Extend(def.Needs()))
	res, err := ts.Run(def)
	if err != nil {
		tb.Fatal(err)
	}
	return res
}

// text returns the result as lines of values, with the totals last.
func (r *Result) text() []string {
	var out []string
	for _, row := range append(r.Rows[:len(r.Rows):len(r.Rows)], r.Totals) {
		line := ""
		for i, v := range row {
			if i > 0 {
				line += " "
			}
			if v.IsNull() {
				line += "-"
				continue
			}
			line += DefaultCalendar.Label(r.Columns[i].Bucket, v)
		}
		out = append(out, line)
	}
	return out
}

// A generator makes random records. It draws from few values, so that groups have several members.
type generator struct{ *rand.Rand }

func (g generator) chance(percent int) bool { return g.IntN(100) < percent }

func (g generator) decimal(currencies ...string) crm.Value {
	scale := uint8(g.IntN(4))
	n := int64(g.IntN(20_000)) - 5_000
	if g.chance(1) {
		n, scale = n<<48, uint8(g.IntN(10)) // a few values large enough to overflow 64 bits in arithmetic
	}
	return crm.DecimalValue(n, scale, currencies[g.IntN(len(currencies))])
}

func (g generator) word(words ...string) string { return words[g.IntN(len(words))] }

func (g generator) account() map[string]crm.Value {
	v := map[string]crm.Value{"name": crm.TextValue(g.word("Acme", "acme", "Bolt", "Çelik")), "tier": crm.ChoiceValue(g.word("a", "b", ""))}
	if g.chance(70) {
		v["billing_address"] = crm.AddressValue(crm.PostalAddress{City: g.word("Porto", "Wien", ""), Country: g.word("PT", "AT")})
	}
	if g.chance(50) {
		v["parent"] = crm.LinkValue(id(g.IntN(12)))
	}
	return v
}

func (g generator) order() map[string]crm.Value {
	v := map[string]crm.Value{"number": crm.TextValue(g.word("1", "2", "3", "4", "5", "6")), "region": crm.ChoiceValue(g.word("north", "south", "east", "")),
		"status": crm.ChoiceValue(g.word("open", "shipped", "invoiced")), "paid": crm.BoolValue(g.chance(50))}
	if g.chance(90) {
		v["order_date"] = crm.DateDays(int64(g.IntN(800)) - 200)
		v["placed_at"] = crm.InstantMillis(g.Int64N(90*millisPerDay) - 30*millisPerDay)
	}
	if g.chance(80) {
		v["account"] = crm.LinkValue(id(g.IntN(14))) // some do not exist
		v["about"] = crm.LinkValue(id(g.IntN(4)))
	}
	if g.chance(80) {
		v["freight"] = g.decimal("EUR", "EUR", "EUR", "USD")
	}
	return v
}

func (g generator) line() map[string]crm.Value {
	v := map[string]crm.Value{"note": crm.TextValue(g.word("x", "X", "y z", "")), "tags": crm.ChoicesValue(g.word("red", "blue"), g.word("red", "green"))}
	if g.chance(90) {
		v["order"] = crm.LinkValue(id(g.IntN(60)))
	}
	if g.chance(90) {
		v["quantity"] = crm.IntegerValue(int64(g.IntN(50)) - 5)
	}
	if g.chance(90) {
		v["unit_price"] = g.decimal("EUR", "USD", "EUR", "")
	}
	if g.chance(60) {
		v["discount"], v["weight"], v["price"] = g.decimal(""), g.decimal(""), g.decimal("")
	}
	if g.chance(70) {
		v["cost"] = g.decimal("EUR", "USD")
	}
	return v
}

// rate returns a random exchange rate from EUR to USD or JPY.
func (g generator) rate() map[string]crm.Value {
	return map[string]crm.Value{
		"base":       crm.TextValue("EUR"),
		"currency":   crm.TextValue(g.word("USD", "USD", "JPY")),
		"valid_from": crm.DateDays(int64(g.IntN(800)) - 150),
		"rate":       crm.DecimalValue(1+g.Int64N(99_999), uint8(g.IntN(7)), ""),
	}
}

// randomDataset returns 12 accounts, 50 orders, 200 lines and exchange rates for some days.
func randomDataset(tb testing.TB, g generator) *dataset {
	ds := newDataset(tb)
	for n := range 12 {
		ds.put(accountID, n, g.account())
	}
	for n := range 50 {
		ds.put(orderID, n, g.order())
	}
	for n := range 200 {
		ds.put(lineID, n, g.line())
	}
	days := map[string]bool{}
	for n := range 30 {
		r := g.rate()
		if key := r["currency"].Str() + r["valid_from"].String(); !days[key] {
			ds.put(rateID, n, r)
			days[key] = true
		}
	}
	return ds
}

func day(s string) crm.Value {
	t, err := time.Parse(time.DateOnly, s)
	if err != nil {
		panic(err)
	}
	return crm.DateValue(t)
}
