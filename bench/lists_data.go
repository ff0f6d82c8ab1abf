package main

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// listSchemaSpec sets the company's currency and adds two custom fields.
const listSchemaSpec = `{"entities":[{"name":"exchange_rate","fields":[{"name":"base","default":"EUR"}]},
{"name":"account","fields":[{"name":"fleet_size","kind":"integer"},{"name":"depot","kind":"text"}]}]}`

// listSchemaSQL names each column like its field. Text is stored folded and compared by bytes, so PostgreSQL
// gives the same answers without folding any text during a query.
const listSchemaSQL = `
CREATE TABLE users (id UUID PRIMARY KEY, name TEXT COLLATE "C" NOT NULL);
CREATE TABLE account (id UUID PRIMARY KEY, owner UUID, annual_revenue BIGINT, number_of_employees INTEGER,
	fleet_size INTEGER, currency TEXT, name TEXT COLLATE "C" NOT NULL, industry TEXT COLLATE "C", territory TEXT,
	depot TEXT COLLATE "C", phone TEXT, website TEXT COLLATE "C", description TEXT);
CREATE TABLE opportunity (id UUID PRIMARY KEY, owner UUID, account UUID, amount BIGINT, close_date DATE,
	currency TEXT, stage TEXT, name TEXT COLLATE "C" NOT NULL);
ALTER ROLE bench SET jit = off;
ALTER ROLE bench SET work_mem = '64MB'`

// listRates holds the price of one euro. At these rates, whole amounts convert to cents without rounding.
var listRates = map[string]string{"USD": "1.25", "GBP": "0.8"}

// euroCentsSQL converts a column of whole amounts at listRates.
func euroCentsSQL(column string) string {
	return column + " * CASE t.currency WHEN 'USD' THEN 80 WHEN 'GBP' THEN 125 ELSE 100 END"
}

// listData is the data set of the section on lists: accounts, their owners, and an opportunity for every fifth account.
type listData struct {
	*data
	entities []*crm.Entity // with the custom fields
}

func makeListData(accounts int) *data {
	d := makeData(42, 0, accounts)
	for n := 1; n <= accounts/5; n++ {
		random := int(splitMix64(uint64(n)) >> 1)
		d.opportunities = append(d.opportunities, opportunity{account: n, owner: d.accounts[n].owner, name: fmt.Sprint("Deal ", n),
			stage: random % len(stages), cents: 100 * (1 + random%499_979), closeAt: random % (dataSpanSeconds - 1)})
	}
	return d
}

func currencyOf(n int) string { return []string{"EUR", "EUR", "EUR", "USD", "GBP"}[n%5] }

// items yields the records, each after the records that it links to.
func (d listData) items(yield func(item) bool) {
	w := d.writer(yield)
	for n := 1; n <= len(regions)*sellersPerRegion; n++ {
		w.put(catalog.User, n, 0, fieldValue{"email", crm.EmailValue(fmt.Sprintf("seller%d@example.com", n))},
			text("name", fmt.Sprint(firstNames[n%len(firstNames)], " ", namePrefixes[n/len(firstNames)], "son")),
			text("site", siteName), fieldValue{"active", crm.BoolValue(true)}, fieldValue{"roles", crm.ChoicesValue("sales")})
	}
	for n := 1; n < len(d.accounts) && !w.stopped; n++ {
		w.put(catalog.Account, n, n, d.accountValues(n)...)
	}
	for i, o := range d.opportunities[1:] {
		w.put(catalog.Opportunity, i+1, o.account, link("account", catalog.Account, o.account), owner(o.owner),
			text("name", o.name), choice("stage", stageOf(o.stage)), date("close_date", o.closeAt),
			fieldValue{"amount", crm.DecimalValue(int64(o.cents), 2, currencyOf(o.account))})
	}
}

func (d listData) writer(yield func(item) bool) *itemWriter {
	w := &itemWriter{data: d.data, entities: map[crm.EntityID]*crm.Entity{}, yield: yield}
	for _, e := range d.entities {
		w.entities[e.ID] = e
	}
	return w
}

// accountValues returns the fields of the nth account. Some accounts lack one of the optional fields.
func (d listData) accountValues(n int) []fieldValue {
	a := d.accounts[n]
	optional := []fieldValue{
		owner(a.owner), integer("fleet_size", a.createdAt%1000), text("depot", a.city), {"website", crm.URLValue(a.website)},
		{"annual_revenue", crm.DecimalValue(int64(a.revenue)*100, 2, currencyOf(n))},
	}
	if i := n % 23; i < len(optional) {
		optional = slices.Delete(optional, i, i+1)
	}
	return append(optional, text("name", a.name), choice("industry", a.industry), text("territory", territoryCode(a.region)),
		fieldValue{"phone", crm.PhoneValue(a.phone)}, integer("number_of_employees", a.employees), text("description", a.description))
}

// loadInto copies the records to PostgreSQL, and creates each index that Tradepost has on the copied fields.
func (d listData) loadInto(ctx context.Context, p *postgresServer) error {
	var tables []table
	var indexes []string
	for _, e := range d.entities {
		t := table{name: e.Name}
		switch e.ID {
		case catalog.User:
			t.name, t.columns = "users", columnNames("id name")
		case catalog.Account:
			t.columns = columnNames("id owner annual_revenue number_of_employees fleet_size currency name industry " +
				"territory depot phone website description")
		case catalog.Opportunity:
			t.columns = columnNames("id owner account amount close_date currency stage name")
		default:
			continue
		}
		t.rows = d.rows(e, t.columns)
		tables = append(tables, t)
		for _, x := range e.Indexes {
			if !slices.ContainsFunc(x.Fields, func(f string) bool { return !slices.Contains(t.columns, f) }) {
				indexes = append(indexes, fmt.Sprintf("CREATE INDEX ON %s (%s, id)", t.name, strings.Join(x.Fields, ", ")))
			}
		}
	}
	return p.load(ctx, listSchemaSQL, tables, indexes)
}

// rows yields the records of an entity as table rows.
func (d listData) rows(e *crm.Entity, columns []string) iter.Seq[[]any] {
	return func(yield func([]any) bool) {
		for it := range d.items {
			if it.entity != e.ID {
				continue
			}
			values := map[string]any{"id": [16]byte(it.id)}
			for _, c := range it.cells {
				switch name, v := e.FieldByID(c.Field).Name, c.Value; v.Kind() {
				case crm.Link:
					values[name] = [16]byte(v.Link())
				case crm.Integer:
					values[name] = v.Int()
				case crm.Decimal:
					values[name], values["currency"] = v.Int()/100, v.Currency()
				case crm.Date:
					values[name] = v.Time()
				default:
					values[name] = crm.FoldText(v.Str())
				}
			}
			if !yield(mapSlice(columns, func(name string) any { return values[name] })) {
				return
			}
		}
	}
}
