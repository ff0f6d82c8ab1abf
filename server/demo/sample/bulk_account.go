package sample

import (
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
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
		cell{field.ExternalID, crm.TextValue("S-" + strconv.Itoa(a.index+1))}, cell{field.Owner, crm.LinkValue(a.owner)},
		cell{field.Name, crm.TextValue(a.name)},
		cell{field.AccountNumber, crm.TextValue(a.site.code + strconv.Itoa(10001+a.index))}, cell{field.LegalName, crm.TextValue(a.name)},
		cell{field.Type, crm.ChoiceValue(kind)}, cell{field.Industry, crm.ChoiceValue(industries[industry])},
		cell{field.Rating, crm.ChoiceValue(rating)},
		cell{field.AnnualRevenue, money(a.country.fromEuroCents(int64(a.size.weight)*int64(a.between(40_000, 90_000))), c)},
		cell{field.NumberOfEmployees, crm.IntegerValue(int64(2 + a.size.weight*a.between(5, 40)/1000))},
		cell{field.Phone, crm.PhoneValue(a.digits(c.phone))},
		cell{field.Email, crm.EmailValue("info@" + a.domain)}, cell{field.Website, crm.URLValue("https://www." + a.domain)},
		cell{field.BillingAddress, a.address}, cell{field.ShippingAddress, a.shippingAddress()}, cell{field.Tags, a.tags(founder)},
		cell{field.Territory, crm.TextValue(a.site.Territory)}, cell{field.Currency, crm.TextValue(c.currency)},
		cell{field.PaymentTerms, crm.ChoiceValue(pick(a.random, []string{"Net 14", "Net 30", "Net 30", "Net 60"}))})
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
		cell{field.Owner, crm.LinkValue(a.owner)}, cell{field.Account, crm.LinkValue(a.id)},
		cell{field.Salutation, crm.TextValue(p.salutation(c))},
		cell{field.FirstName, crm.TextValue(p.first.native)}, cell{field.LastName, crm.TextValue(p.last.native)},
		cell{field.Title, crm.TextValue(job.title)}, cell{field.Department, crm.TextValue(job.department)},
		cell{field.Email, crm.EmailValue(p.email(a.domain))},
		cell{field.Phone, crm.PhoneValue(a.digits(c.phone))}, cell{field.MobilePhone, crm.PhoneValue(a.digits(c.mobile))},
		cell{field.MailingAddress, mailing},
		cell{field.LeadSource, crm.ChoiceValue(pick(a.random, leadSources))}, cell{field.HasOptedOutOfEmail, crm.BoolValue(a.chance(8))},
		cell{field.ReportsTo, crm.LinkValue(manager)}, cell{field.Points, crm.IntegerValue(int64(a.between(0, 40) * 10))},
		cell{field.Locale, crm.TextValue(c.locale)})
}
