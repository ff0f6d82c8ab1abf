package sample

import (
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// A bulkAccount generates the records of one account of a Data.
type bulkAccount struct {
	*bulkGenerator
	size          accountSize
	index         int
	site          *bulkSite
	country       *country
	id            crm.RecordID
	owner         crm.RecordID
	actor         string
	name          string
	domain        string
	city          string
	address       crm.Value
	contacts      []crm.RecordID
	opportunities []crm.RecordID
	orders        []crm.RecordID
	cases         int
	ops           []crm.Op
}

func newBulkAccount(g *bulkGenerator, index int, s accountSize) *bulkAccount {
	b := &g.sites[index%len(g.sites)]
	a := &bulkAccount{bulkGenerator: g, size: s, index: index, site: b, country: b.country, id: g.newID(), owner: pick(g.random, b.users)}
	a.actor = a.owner.String()
	a.city = pick(g.random, b.cities)
	a.address = g.randomAddress(a.country, a.city)
	return a
}

// request returns one part of the account's records, parents first.
func (a *bulkAccount) request(part int) crm.Request {
	a.ops = make([]crm.Op, 0, 48)
	if part == 0 {
		a.account()
	}
	for range recordsInPart(a.size.contacts, contactsPerPart, part) {
		a.contact()
	}
	for range recordsInPart(a.size.opportunities, opportunitiesPerPart, part) {
		a.opportunity()
	}
	for range recordsInPart(a.size.orders, ordersPerPart, part) {
		a.order()
	}
	for range recordsInPart(a.size.cases, casesPerPart, part) {
		a.supportCase()
	}
	for range recordsInPart(a.size.activities, activitiesPerPart, part) {
		a.activity()
	}
	return crm.Request{Actor: a.actor, Intent: "sample.account", Ops: a.ops}
}

func (a *bulkAccount) add(e crm.EntityID, id crm.RecordID, cells ...cell) {
	a.ops = append(a.ops, create(e, id, cells...))
}

func (a *bulkAccount) account() {
	industry := a.rand.IntN(len(industries))
	founder := a.chooseName(industry)
	kind, rating := "Customer", "warm"
	switch {
	case a.size.orders == 0:
		kind, rating = "Prospect", "cold"
	case a.size.weight > 3000:
		rating = "hot"
	}
	c := a.country
	a.add(catalog.Account, a.id,
		cell{"external_id", crm.TextValue("S-" + strconv.Itoa(a.index+1))}, cell{"owner", crm.LinkValue(a.owner)}, cell{"name", crm.TextValue(a.name)},
		cell{"account_number", crm.TextValue(a.site.code + strconv.Itoa(10001+a.index))}, cell{"legal_name", crm.TextValue(a.name)},
		cell{"type", crm.ChoiceValue(kind)}, cell{"industry", crm.ChoiceValue(industries[industry])}, cell{"rating", crm.ChoiceValue(rating)},
		cell{"annual_revenue", money(a.country.fromEuroCents(int64(a.size.weight)*int64(a.between(40_000, 90_000))), c)},
		cell{"number_of_employees", crm.IntegerValue(int64(2 + a.size.weight*a.between(5, 40)/1000))},
		cell{"phone", crm.PhoneValue(a.digits(c.phone))},
		cell{"email", crm.EmailValue("info@" + a.domain)}, cell{"website", crm.URLValue("https://www." + a.domain)},
		cell{"billing_address", a.address}, cell{"shipping_address", a.shippingAddress()}, cell{"tags", a.tags(founder)},
		cell{"territory", crm.TextValue(a.site.Territory)}, cell{"currency", crm.TextValue(c.currency)},
		cell{"payment_terms", crm.ChoiceValue(pick(a.random, []string{"Net 14", "Net 30", "Net 30", "Net 60"}))})
}

// chooseName names the account after one founder, two founders, or a founder and
// the city. It reports whether the name is that of one founder alone.
func (a *bulkAccount) chooseName(industry int) (family bool) {
	founder := pick(a.random, a.country.surnameList)
	stem := founder.native
	switch n := a.rand.IntN(10); {
	case n < 5:
		stem += a.country.nameConjunction + pick(a.random, a.country.surnameList).native
	case n < 8 && a.country.surnameFirst:
		stem = a.city + stem
	case n < 8:
		stem += " " + a.city
	default:
		family = true
	}
	a.name = strings.Replace(a.country.companyNames[industry], "%", stem, 1)
	a.domain = founder.ascii + "-" + strconv.FormatInt(int64(a.index+1), 36) + ".example"
	return family
}

func (a *bulkAccount) tags(family bool) crm.Value {
	var tags []string
	if family {
		tags = append(tags, "family firm")
	}
	if a.size.weight > 5000 {
		tags = append(tags, "key account")
	}
	if a.chance(12) {
		tags = append(tags, pick(a.random, []string{"newsletter", "framework contract", "trade fair", "slow payer"}))
	}
	return crm.ChoicesValue(tags...)
}

// shippingAddress returns the billing address four times out of five.
func (a *bulkAccount) shippingAddress() crm.Value {
	if a.chance(80) {
		return a.address
	}
	return a.randomAddress(a.country, a.city)
}

func (a *bulkAccount) contact() {
	id, c, p := a.newID(), a.country, a.person(a.country)
	job := pick(a.random, jobs)
	var manager crm.RecordID
	if len(a.contacts) > 0 && a.chance(30) {
		manager = a.contacts[0]
	}
	mailing := crm.Value{}
	if a.chance(25) {
		mailing = a.address
	}
	a.contacts = append(a.contacts, id)
	a.add(catalog.Contact, id,
		cell{"owner", crm.LinkValue(a.owner)}, cell{"account", crm.LinkValue(a.id)}, cell{"salutation", crm.TextValue(p.salutation(c))},
		cell{"first_name", crm.TextValue(p.first.native)}, cell{"last_name", crm.TextValue(p.last.native)},
		cell{"title", crm.TextValue(job.title)}, cell{"department", crm.TextValue(job.department)}, cell{"email", crm.EmailValue(p.email(a.domain))},
		cell{"phone", crm.PhoneValue(a.digits(c.phone))}, cell{"mobile_phone", crm.PhoneValue(a.digits(c.mobile))}, cell{"mailing_address", mailing},
		cell{"lead_source", crm.ChoiceValue(pick(a.random, leadSources))}, cell{"has_opted_out_of_email", crm.BoolValue(a.chance(8))},
		cell{"reports_to", crm.LinkValue(manager)}, cell{"points", crm.IntegerValue(int64(a.between(0, 40) * 10))}, cell{"locale", crm.TextValue(c.locale)})
}
