package sample

import (
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

const bulkUsersPerSite = 3

// bulkDays is how many days of history a Data has.
const bulkDays = 3 * 365

// Data is the bulk data set for benchmarks: products, users, and accounts with
// contacts, opportunities, orders, shipments, cases and activities. Its records
// must not change, so that benchmark results stay comparable.
//
// Records are generated on demand, so memory use does not depend on the number of
// accounts. Its methods are safe for concurrent use.
type Data struct {
	seed     uint64
	accounts int
	// end is the last day of the history, in days since 1970-01-01.
	end      int64
	sites    []bulkSite
	products []product
}

// New returns a data set whose accounts are assigned to the sites in turn. Events
// lie in the 36 months up to the day of end. New panics if there are accounts but
// no sites.
func New(seed uint64, accounts int, sites []Site, end time.Time) *Data {
	if accounts > 0 && len(sites) == 0 {
		panic("sample: accounts need a site")
	}
	d := &Data{seed: seed, accounts: accounts, end: crm.DateValue(end).Int()}
	g := d.generator(sharedStream)
	d.products = newProducts(g.random)
	domains := map[string]bool{}
	for i, s := range sites {
		b := g.bulkSite(s)
		if b.domain == "" || domains[b.domain] {
			b.domain += "site" + strconv.Itoa(i+1)
		}
		domains[b.domain] = true
		d.sites = append(d.sites, b)
	}
	return d
}

// All yields the requests of Shared and then those of every account. Apply them
// in that order. Each is one atomic mutation of at most 48 KiB.
func (d *Data) All() iter.Seq[crm.Request] {
	return func(yield func(crm.Request) bool) {
		for req := range d.Shared() {
			if !yield(req) {
				return
			}
		}
		for req := range d.Accounts(0, d.accounts) {
			if !yield(req) {
				return
			}
		}
	}
}

// Shared yields the requests that create the products and users.
func (d *Data) Shared() iter.Seq[crm.Request] {
	return func(yield func(crm.Request) bool) {
		if !yield(crm.Request{Actor: "sample", Intent: "sample.products", Ops: productOps(newRandom(d.seed, sharedStream-1), d.products, 0)}) {
			return
		}
		for i := range d.sites {
			if !yield(crm.Request{Actor: "sample", Intent: "sample.users", Ops: d.userOps(i)}) {
				return
			}
		}
	}
}

// Accounts yields the requests of the accounts in the range [from, to), clamped
// to the accounts that exist. Accounts do not refer to each other, so after Shared
// ranges can be applied in any order or concurrently.
func (d *Data) Accounts(from, to int) iter.Seq[crm.Request] {
	return func(yield func(crm.Request) bool) {
		for i := max(from, 0); i < min(to, d.accounts); i++ {
			g, s := d.generator(uint64(i)), accountSize{}
			s.choose(g)
			a := newBulkAccount(g, i, s)
			for part := range s.parts() {
				if !yield(a.request(part)) {
					return
				}
			}
		}
	}
}

// Len returns how many requests All yields.
func (d *Data) Len() int {
	n := 1 + len(d.sites)
	for i := range d.accounts {
		var s accountSize
		s.choose(d.generator(uint64(i)))
		n += s.parts()
	}
	return n
}

// A bulkSite is a Site with the values that its records share.
type bulkSite struct {
	Site
	country *country
	// code is used in document numbers, and domain is a subdomain of tradepost.example.
	code   string
	domain string
	cities []string
	users  []crm.RecordID
}

func (g *bulkGenerator) bulkSite(s Site) bulkSite {
	b := bulkSite{Site: s, country: countryOf(s), domain: slug(s.Name)}
	if b.City == "" {
		b.City = b.country.cityList[0]
	}
	// Half of the customers are in the site's own city.
	b.cities = append(slices.Repeat([]string{b.City}, len(b.country.cityList)), b.country.cityList...)
	b.code = strings.ToUpper(b.domain[:min(3, len(b.domain))])
	for range bulkUsersPerSite {
		b.users = append(b.users, g.newID())
	}
	return b
}

// day returns a day of the history. Recent days are more likely.
func (g *bulkGenerator) day() int64 {
	return g.end - int64(min(g.rand.IntN(bulkDays), g.rand.IntN(bulkDays*2)))
}

// userOps creates the users of site i. Distinct surnames keep their email
// addresses unique.
func (d *Data) userOps(i int) []crm.Op {
	g, b := d.generator(sharedStream-2-uint64(i)), &d.sites[i]
	c, titles := b.country, [...]string{"Branch manager", "Sales representative", "Customer service"}
	first := g.rand.IntN(len(c.surnameList))
	var ops []crm.Op
	for n, id := range b.users {
		p := g.person(c)
		p.setSurname(c, (first+n)%len(c.surnameList))
		email := crm.EmailValue(p.email(b.domain + ".tradepost.example"))
		ops = append(ops, create(catalog.User, id,
			cell{field.Email, email}, text(field.Name, p.fullName(c)), boolean(field.Active, true),
			text(field.Site, b.Name), text(field.Title, titles[n]), text(field.TimeZone, c.zone),
			text(field.Locale, c.locale), cell{field.Phone, crm.PhoneValue(g.digits(c.mobile))}))
	}
	return ops
}

// A bulkGenerator generates the records of one random stream of a Data.
type bulkGenerator struct {
	*Data
	*random
}

func (d *Data) generator(stream uint64) *bulkGenerator {
	return &bulkGenerator{d, newRandom(d.seed, stream)}
}
