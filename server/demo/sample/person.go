package sample

import (
	"strconv"

	"github.com/tradepost-crm/tradepost/crm"
)

// A person is a name that is common in a country.
type person struct {
	female      bool
	first, last word
}

// jobs are the positions of contacts and leads.
var jobs = []struct{ title, department string }{{"Managing director", "Management"}, {"Head of purchasing", "Purchasing"}, {"Buyer", "Purchasing"},
	{"Office manager", "Administration"}, {"Accountant", "Finance"}, {"Warehouse manager", "Logistics"}, {"Site manager", "Operations"}}

var leadSources = []string{"Web", "Phone Inquiry", "Trade Show", "Partner Referral", "Word of mouth", "Purchased List"}

func (r *random) person(c *country) person {
	p := person{female: r.chance(50)}
	if p.female {
		p.first = pick(r, c.femaleNameList)
	} else {
		p.first = pick(r, c.maleNameList)
	}
	p.setSurname(c, r.rand.IntN(len(c.surnameList)))
	return p
}

// colleagues returns n people with distinct surnames, so that their email
// addresses are distinct too.
func (r *random) colleagues(c *country, n int) []person {
	people := make([]person, n)
	for i, surname := range r.rand.Perm(len(c.surnameList))[:n] {
		people[i] = r.person(c)
		people[i].setSurname(c, surname)
	}
	return people
}

func (p *person) setSurname(c *country, i int) {
	p.last = c.surnameList[i]
	if p.female {
		p.last = c.femaleSurnameList[i]
	}
}

// fullName returns the name in the order that is usual in the country.
func (p *person) fullName(c *country) string {
	if c.surnameFirst {
		return p.last.native + " " + p.first.native
	}
	return p.first.native + " " + p.last.native
}

func (p *person) email(domain string) string {
	return p.first.ascii + "." + p.last.ascii + "@" + domain
}

func (p *person) salutation(c *country) string {
	if p.female {
		return c.salutations[0]
	}
	return c.salutations[1]
}

func (r *random) randomAddress(c *country, city string) crm.Value {
	street, number := pick(r, c.streetList), strconv.Itoa(r.between(1, 180))
	if c.houseNumberFirst {
		street = number + " " + street
	} else {
		street += " " + number
	}
	return crm.AddressValue(crm.PostalAddress{Street: street, City: city, PostalCode: r.digits(c.postal), Country: c.name})
}
