package main

import (
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// An item is one record of the data set as Tradepost holds it.
type item struct {
	entity crm.EntityID
	id     crm.RecordID
	root   crm.RecordID // its account; zero for shared records
	region int          // index into regions, which determines its territory; -1 for shared records
	cells  []crm.Input  // sorted by field
}

// builtinEntities returns the entities that every cluster has.
func builtinEntities() []*crm.Entity { return finishEntities(catalog.Entities()) }

// benchEntities returns the built-in entities, plus the account index that the baseline databases
// use for the list benchmark.
func benchEntities() []*crm.Entity {
	all := catalog.Entities()
	for _, e := range all {
		if e.ID == catalog.Account {
			e.Indexes = append(e.Indexes, crm.Index{ID: 100, Fields: []string{"industry", "territory", "name"}})
		}
	}
	return finishEntities(all)
}

func finishEntities(all []*crm.Entity) []*crm.Entity {
	for _, e := range all {
		if err := e.Finish(); err != nil {
			panic("bench: invalid schema: " + err.Error())
		}
	}
	return all
}

// recordID returns the ID of an entity's nth record, as if a node had created one record per second since
// the start of the data set.
func recordID(e crm.EntityID, n int) (id crm.RecordID) {
	random := splitMix64(uint64(e)<<40 | uint64(n))
	binary.BigEndian.PutUint64(id[:], uint64(dataStart.UnixMilli()+int64(n)*1000)<<16|0x7000|random>>52)
	binary.BigEndian.PutUint64(id[8:], 1<<63|splitMix64(random)>>2)
	return id
}

// splitMix64 scrambles the bits of x with the output function of the SplitMix64 generator.
func splitMix64(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// territoryCode returns the code of a region's territory.
func territoryCode(region int) string { return strings.ToLower(regions[region]) }

func sku(n int) string { return fmt.Sprintf("SKU-%05d", n) }

func stageOf(n int) string {
	return []string{"Prospecting", "Qualification", "Proposal", "Negotiation", "Closed Won", "Closed Lost"}[n]
}

// An itemWriter converts rows of the data set to items.
type itemWriter struct {
	*data
	entities map[crm.EntityID]*crm.Entity
	yield    func(item) bool
	stopped  bool
}

// items yields the records of the data set, each after the records that it links to. It omits fields that
// are not in schema.
func (d *data) items(schema []*crm.Entity) iter.Seq[item] {
	return func(yield func(item) bool) {
		w := &itemWriter{data: d, entities: map[crm.EntityID]*crm.Entity{}, yield: yield}
		for _, e := range schema {
			w.entities[e.ID] = e
		}
		for _, write := range []func(){w.putUsersAndProducts, w.putAccountsAndContacts, w.putSales, w.putActivities} {
			if write(); w.stopped {
				return
			}
		}
	}
}

// A fieldValue is a field name and its value.
type fieldValue struct {
	field string
	crm.Value
}

// put yields the nth record of entity e. The record belongs to the given account, or is shared if account
// is 0.
func (w *itemWriter) put(e crm.EntityID, n, account int, values ...fieldValue) {
	if w.stopped {
		return
	}
	it := item{entity: e, id: recordID(e, n), region: -1}
	if account > 0 {
		it.root, it.region = recordID(catalog.Account, account), w.accounts[account].region
	}
	for _, v := range values {
		if f := w.entities[e].Field(v.field); f != nil && !v.IsNull() {
			it.cells = append(it.cells, crm.Input{Field: f.ID, Value: v.Value})
		}
	}
	slices.SortFunc(it.cells, func(a, b crm.Input) int { return int(a.Field) - int(b.Field) })
	w.stopped = !w.yield(it)
}

func text(field, s string) fieldValue        { return fieldValue{field, crm.TextValue(s)} }
func choice(field, s string) fieldValue      { return fieldValue{field, crm.ChoiceValue(s)} }
func integer(field string, n int) fieldValue { return fieldValue{field, crm.IntegerValue(int64(n))} }
func euros(field string, cents int64) fieldValue {
	return fieldValue{field, crm.DecimalValue(cents, 2, "EUR")}
}
func number(field string, n int64, scale uint8) fieldValue {
	return fieldValue{field, crm.DecimalValue(n, scale, "")}
}
func date(field string, second int) fieldValue { return fieldValue{field, crm.DateValue(at(second))} }
func link(field string, e crm.EntityID, n int) fieldValue {
	if n == 0 {
		return fieldValue{field: field}
	}
	return fieldValue{field, crm.LinkValue(recordID(e, n))}
}
func owner(n int) fieldValue { return link("owner", catalog.User, n) }

func (w *itemWriter) putUsersAndProducts() {
	for n := 1; n <= len(regions)*sellersPerRegion; n++ {
		w.put(catalog.User, n, 0, fieldValue{"email", crm.EmailValue(fmt.Sprintf("seller%d@example.com", n))}, text("name", fmt.Sprintf("Seller %d", n)),
			text("site", territoryCode((n-1)/sellersPerRegion)), fieldValue{"active", crm.BoolValue(true)})
	}
	for n := range productCount {
		w.put(catalog.Product, n+1, 0, text("code", sku(n)), text("name", "Product "+sku(n)), fieldValue{"active", crm.BoolValue(true)})
	}
}

func (w *itemWriter) putAccountsAndContacts() {
	for n, a := range w.accounts[1:] {
		w.put(catalog.Account, n+1, n+1, text("name", a.name), choice("industry", a.industry), text("territory", territoryCode(a.region)),
			fieldValue{"billing_address", crm.AddressValue(crm.PostalAddress{City: a.city})}, fieldValue{"phone", crm.PhoneValue(a.phone)},
			fieldValue{"website", crm.URLValue(a.website)}, euros("annual_revenue", int64(a.revenue)*100), integer("number_of_employees", a.employees),
			owner(a.owner), text("description", a.description))
	}
	for n, c := range w.contacts[1:] {
		w.put(catalog.Contact, n+1, c.account, link("account", catalog.Account, c.account), text("first_name", c.first), text("last_name", c.last),
			fieldValue{"email", crm.EmailValue(c.email)}, fieldValue{"phone", crm.PhoneValue(c.phone)}, text("title", c.title), owner(c.owner))
	}
}

func (w *itemWriter) putSales() {
	for n, o := range w.opportunities[1:] {
		w.put(catalog.Opportunity, n+1, o.account, link("account", catalog.Account, o.account), link("contact", catalog.Contact, o.contact),
			text("name", o.name), choice("stage", stageOf(o.stage)), euros("amount", int64(o.cents)),
			number("probability", int64(stageProbability[o.stage]), 0), owner(o.owner), date("close_date", o.closeAt))
	}
	for n, o := range w.orders[1:] {
		w.put(catalog.Order, n+1, o.account, link("account", catalog.Account, o.account), link("contact", catalog.Contact, o.contact),
			text("number", o.number), choice("status", o.status), date("order_date", o.at), text("region", regions[o.region]),
			text("currency", "EUR"), euros("total", o.cents), owner(o.owner))
	}
	for n, l := range w.lines[1:] {
		w.put(catalog.OrderLine, n+1, w.orders[l.order].account, link("order", catalog.Order, l.order), link("product", catalog.Product, l.product+1),
			integer("line_number", l.number), number("quantity", int64(l.quantity), 0), euros("unit_price", l.unitCents),
			number("discount", int64(l.discount), 0), euros("amount", l.cents))
	}
}

func (w *itemWriter) putActivities() {
	for n, a := range w.activities[1:] {
		w.put(catalog.Activity, n+1, a.account, link("account", catalog.Account, a.account), link("contact", catalog.Contact, a.contact),
			link("opportunity", catalog.Opportunity, a.opportunity), choice("kind", a.kind), text("subject", a.subject), text("body", a.body),
			owner(a.owner), fieldValue{"at", crm.InstantValue(at(a.at))}, fieldValue{"done", crm.BoolValue(a.done == 1)})
	}
}
