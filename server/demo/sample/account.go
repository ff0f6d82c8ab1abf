package sample

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// salespersonAccounts is the maximum number of accounts that Salesperson owns. More would make
// the home page too long to read.
const salespersonAccounts = 20

// Company names and phone numbers are generated from serial numbers. Each account has one range for names
// and one for phone numbers, so that no two accounts share a value. The first range of phone numbers belongs
// to the staff.
const (
	leadsPerAccount  = 2
	maxContacts      = 4
	namesPerAccount  = 1 + leadsPerAccount
	phonesPerAccount = 1 + maxContacts + leadsPerAccount
)

// A profile is a kind of customer.
type profile struct {
	kind, rating      string
	orders            int  // completed orders in the history
	contacts          int  // at most maxContacts
	keyAccount        bool // a key account, with the gold service level
	recentlyConverted bool // converted from a lead in the last few days
	firstAge          int  // days since it began to order; 0 if it did before the history
	lapsedAge         int  // days since it stopped ordering; 0 if it has not
}

// profiles has an odd length so that alternating owners get every profile.
var profiles = []profile{
	{kind: "Customer", rating: "hot", orders: 14, contacts: 4, keyAccount: true},
	{kind: "Customer", rating: "warm", orders: 5, contacts: 2},
	{kind: "Prospect", rating: "warm", contacts: 1, recentlyConverted: true},
	{kind: "Customer", rating: "warm", orders: 7, contacts: 3},
	{kind: "Customer", rating: "cold", orders: 2, contacts: 1, lapsedAge: 750},
	{kind: "Customer", rating: "hot", orders: 10, contacts: 3},
	{kind: "Customer", rating: "warm", orders: 4, contacts: 2, firstAge: 550},
	{kind: "Customer", rating: "cold", orders: 12, contacts: 2, lapsedAge: 480},
	{kind: "Customer", rating: "warm", orders: 6, contacts: 3},
	{kind: "Customer", rating: "cold", orders: 1, contacts: 2, firstAge: 150},
	{kind: "Customer", rating: "warm", orders: 5, contacts: 2},
}

// An accountGenerator generates the records of one account of a Company.
type accountGenerator struct {
	*random
	*branch
	company           *Company
	numbers           documentNumbers
	sales             *monthlySales
	rotationPositions map[rotation]int
	index             int // among all accounts

	profile   profile
	business  business
	id        crm.RecordID
	owner     User
	created   time.Time
	employees int
	termsDays int
	discount  int64 // percent
	contacts  []contact

	steps    [][]crm.Op    // each is applied atomically
	messages []crm.Request // applied after steps, because each has its own author
}

// A business is the identity of an account or of a lead's company.
type business struct {
	name, shortName, domain, industry string
	address                           crm.Value
}

type contact struct {
	person
	id    crm.RecordID
	title string
}

func (a *accountGenerator) generate() {
	a.id, a.owner, a.profile = a.newID(), a.chooseOwner(), nextRoundRobin(a, "profile", a.Name, profiles)
	a.business, a.termsDays = a.newBusiness(0), pick(a.random, []int{14, 30, 30, 45})
	a.discount = int64(a.profile.orders / 7 * 5)
	switch {
	case a.profile.recentlyConverted:
		a.created = a.daysAgo(nextRoundRobin(a, "conversion", a.Name, []int{0, 4, 9}))
	case a.profile.firstAge > 0:
		a.created = a.daysAgo(a.profile.firstAge + a.between(90, 150))
	default:
		a.created = a.daysAgo(historyDays + a.between(90, 1200))
	}
	a.addAccount()
	a.addContacts()
	a.addCampaignMembers()
	opportunity := a.addOpportunities()
	a.addCases(a.addOrders())
	a.addActivities(opportunity)
	a.addLeads(opportunity)
}

// chooseOwner gives every other account of the first site to Salesperson.
func (a *accountGenerator) chooseOwner() User {
	n := a.index / len(a.company.branches)
	if a.branch == a.company.branches[0] && n%2 == 0 && n/2 < salespersonAccounts {
		return Salesperson
	}
	return nextRoundRobin(a, "owner", a.Name, a.reps)
}

func (a *accountGenerator) requests() []crm.Request {
	return append(pack(Admin.Email, "sample.account", a.steps), a.messages...)
}

// beginStep starts a step. The records of one step are never split across requests.
func (a *accountGenerator) beginStep() { a.steps = append(a.steps, nil) }

// add adds a record to the current step.
func (a *accountGenerator) add(entity crm.EntityID, id crm.RecordID, created time.Time, cells ...cell) {
	step := &a.steps[len(a.steps)-1]
	*step = append(*step, create(entity, id, append(cells, createdAt(created))...))
}

// issueNumber issues the next document number and returns it as a cell.
func (a *accountGenerator) issueNumber(entity crm.EntityID, issuedOn time.Time) cell {
	return cell{field.Number, a.numbers.issue(entity, issuedOn)}
}

// newBusiness returns the business whose name is at index slot in the account's range of names.
func (a *accountGenerator) newBusiness(slot int) business {
	name := a.company.companyName(a.index*namesPerAccount + slot)
	i := slices.Index(industries[:], nextRoundRobin(a, "industry "+strconv.Itoa(slot), a.owner.Email, industries[:]))
	return business{name: strings.Replace(a.country.companyNames[i], "%", name, 1), shortName: name, domain: slug(name) + ".example",
		industry: industries[i], address: a.randomAddress(a.country, a.City)}
}

// landline returns the phone number at index slot in the account's range of phone numbers.
func (a *accountGenerator) landline(slot int) cell {
	return phone(field.Phone, a.country.phone, (a.index+1)*phonesPerAccount+slot)
}

func (a *accountGenerator) paymentTerms() cell {
	return choice(field.PaymentTerms, "Net "+strconv.Itoa(a.termsDays))
}

func (a *accountGenerator) addAccount() {
	b := a.business
	a.employees = a.between(8, 30) * (2 + a.profile.orders)
	level, tags := "", []string(nil)
	if a.profile.keyAccount {
		level, tags = a.goldLevel(), []string{"key account"}
	}
	if a.chance(30) {
		tags = append(tags, pick(a.random, []string{"newsletter", "supply agreement", "trade show"}))
	}
	a.beginStep()
	number := "C" + strconv.Itoa(10001+a.index)
	a.add(catalog.Account, a.id, a.created,
		link(field.Owner, a.owner.ID), text(field.Name, b.name), text(field.LegalName, b.name), text(field.AccountNumber, number),
		choice(field.Type, a.profile.kind), choice(field.Industry, b.industry), choice(field.Rating, a.profile.rating),
		integer(field.NumberOfEmployees, a.employees),
		cell{field.AnnualRevenue, a.country.price(int64(a.employees) * int64(a.between(90, 220)) * 1000_00)},
		a.landline(0), cell{field.Email, crm.EmailValue("info@" + b.domain)}, cell{field.Website, crm.URLValue("https://www." + b.domain)},
		cell{field.BillingAddress, b.address}, cell{field.ShippingAddress, b.address}, cell{field.Tags, crm.ChoicesValue(tags...)},
		text(field.Territory, a.Territory), text(field.Currency, a.country.currency), a.paymentTerms(), choice(field.ServiceLevel, level))
}

// addContacts adds the contacts. The first is the primary contact and uses the
// customer portal.
func (a *accountGenerator) addContacts() {
	first := a.between(0, 2)
	for i, p := range a.colleagues(a.country, a.profile.contacts) {
		job := jobs[first+i]
		c := contact{p, a.newID(), job.title}
		cells := []cell{
			link(field.Owner, a.owner.ID), link(field.Account, a.id), text(field.Salutation, p.salutation(a.country)),
			text(field.FirstName, p.first.native), text(field.LastName, p.last.native),
			text(field.Title, job.title), text(field.Department, job.department),
			{field.Email, crm.EmailValue(p.email(a.business.domain))}, a.landline(1 + i), text(field.Locale, a.country.locale),
		}
		if i == 0 {
			cells = append(cells, phone(field.MobilePhone, a.country.mobile, a.index), boolean(field.Portal, true))
		}
		a.contacts = append(a.contacts, c)
		a.add(catalog.Contact, c.id, a.created, cells...)
	}
}
