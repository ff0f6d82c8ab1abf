package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"time"
)

// Vocabulary for the generated data set.
var (
	regions          = []string{"EMEA-N", "EMEA-S", "EMEA-C", "DACH", "UKI", "NA-E", "NA-W", "LATAM", "APAC-N", "APAC-S", "ANZ", "MEA"}
	industries       = []string{"Manufacturing", "Retail", "Healthcare", "Finance", "Education", "Energy", "Logistics", "Software", "Telecom", "Public"}
	stages           = []string{"prospecting", "qualification", "proposal", "negotiation", "won", "lost"}
	stageProbability = []int{10, 25, 50, 75, 100, 0}
	orderStatuses    = []string{"draft", "open", "confirmed", "shipped", "invoiced", "cancelled"}
	activityKinds    = []string{"call", "email", "meeting", "note", "task"}
	titles           = []string{"CEO", "CFO", "CTO", "Buyer", "Sales Manager", "Engineer", "Office Manager", "Procurement Lead", "Director", "Analyst"}
	legalForms       = []string{"GmbH", "Ltd", "Inc", "SA", "AB", "LLC"}
	firstNames       = []string{
		"Anna", "Boris", "Chen", "Dana", "Emil", "Fatima", "Georg", "Hana", "Ivan", "Julia",
		"Karim", "Lena", "Marco", "Nadia", "Oscar", "Petra", "Quentin", "Rosa", "Sven", "Tanja",
		"Uma", "Viktor", "Wanda", "Xavier", "Yara", "Zoltan", "Zoë", "Łukasz", "Søren", "María",
	}
	namePrefixes = []string{
		"Ander", "Berg", "Carls", "Dom", "Eriks", "Fisch", "Garc", "Hoff", "Ivan", "Jans", "Kowal", "Lind",
		"Müll", "Nov", "Olss", "Peters", "Rossi", "Schmid", "Tana", "Vasil", "Weber", "Yama", "Zhang", "Öst",
	}
	nameSuffixes = []string{"son", "mann", "ski", "ova", "er", "ez", "ini", "sen", "ko", "ato", "berg", "strom", "a", "us"}
	cities       = []string{
		"Oslo", "Lisbon", "Vienna", "Berlin", "Leeds", "Boston", "Denver", "Lima",
		"Osaka", "Jakarta", "Perth", "Nairobi", "Zürich", "Malmö", "Gdańsk",
	}
	words = []string{
		"quarterly", "renewal", "pricing", "delivery", "contract", "follow", "up", "site", "visit",
		"invoice", "question", "demo", "requested", "shipping", "delay", "budget", "approved", "meeting",
		"notes", "technical", "issue", "escalated", "resolved", "license", "extension", "discount", "offer",
		"sent", "customer", "happy", "waiting", "for", "legal", "review", "training", "scheduled",
	}
)

const (
	sellersPerRegion = 16 // users who own records are numbered from 1, region by region
	productCount     = 2000
	bigAccounts      = 90 // accounts 1 to bigAccounts have the most contacts and activities
)

// dataStart is the earliest time in the data set, and dataSpanSeconds is the time that the data covers.
var dataStart = time.Date(2023, 1, 1, 0, 0, 0, 0, time.UTC)

const dataSpanSeconds = 36 * 30 * 24 * 3600

type account struct {
	name, industry, city, phone, website, description       string
	region, revenue, employees, owner, createdAt, updatedAt int
}

type contact struct {
	account, owner, createdAt, updatedAt int
	first, last, email, phone, title     string
}

type opportunity struct {
	account, contact, stage, cents, owner, closeAt, createdAt, updatedAt int
	name                                                                 string
}

type order struct {
	account, contact, region, owner, at int
	cents                               int64
	number, status                      string
}

type orderLine struct {
	order, number, product, quantity, discount int
	unitCents, cents                           int64
}

type activity struct {
	account, contact, opportunity, owner, at, done int
	kind, subject, body                            string
}

// data is a generated set of customer records. Rows are numbered from 1; index 0 of each table is unused.
// Seed 42 at scale 1 always gives the same 20,000 accounts, 100,000 contacts, 50,000 opportunities,
// 100,000 orders with 299,691 lines and 300,000 activities.
type data struct {
	accounts      []account
	contacts      []contact
	opportunities []opportunity
	orders        []order
	lines         []orderLine
	activities    []activity

	totalAccounts int // number of accounts for the list benchmarks, including the regular ones
}

// A generator builds a data set. Changing the order of its random draws changes the data.
type generator struct {
	*data
	r                 *rand.Rand
	contactsByAccount [][]int // the contacts of each account
}

// makeData generates the data set. For the list benchmarks, it then adds accounts without related records
// until there are totalAccounts.
func makeData(seed uint64, scale float64, totalAccounts int) *data {
	g := &generator{data: &data{totalAccounts: totalAccounts}, r: rand.New(rand.NewPCG(seed, 1))}
	size := func(n int) int { return int(float64(n) * scale) }
	g.makeAccounts(size(20_000))
	g.makeContacts(size(100_000))
	g.makeOpportunities(size(50_000))
	g.makeOrders(size(100_000))
	g.makeActivities(size(300_000))
	g.r = rand.New(rand.NewPCG(seed, 2))
	for len(g.accounts) <= totalAccounts {
		g.accounts = append(g.accounts, g.account(len(g.accounts)))
	}
	return g.data
}

func (g *generator) pick(s []string) string { return s[g.r.IntN(len(s))] }

func (g *generator) sentence(minWords, maxWords int) string {
	n := minWords + g.r.IntN(maxWords-minWords+1)
	b := make([]byte, 0, n*9)
	for i := range n {
		if i > 0 {
			b = append(b, ' ')
		}
		b = append(b, g.pick(words)...)
	}
	return string(b)
}

// skewedIndex returns a random number from 0 to n-1. It follows a power law, so low numbers are the most
// frequent.
func (g *generator) skewedIndex(n int) int { return int(float64(n) * math.Pow(g.r.Float64(), 2.5)) }

func (g *generator) phone() string { return fmt.Sprintf("+%d%09d", 1+g.r.IntN(98), g.r.IntN(1e9)) }

func (g *generator) makeAccounts(n int) {
	g.accounts = make([]account, 1, max(n, g.totalAccounts)+1)
	for k := 1; k <= n; k++ {
		g.accounts = append(g.accounts, g.account(k))
	}
}

func (g *generator) account(k int) (a account) {
	a.region = g.r.IntN(len(regions))
	a.owner = 1 + a.region*sellersPerRegion + g.r.IntN(sellersPerRegion)
	a.createdAt = g.r.IntN(dataSpanSeconds / 3)
	a.name = g.pick(namePrefixes) + g.pick(nameSuffixes) + " " + g.pick(legalForms) + fmt.Sprintf(" %d", k)
	a.industry = g.pick(industries)
	a.city = g.pick(cities)
	a.phone = g.phone()
	a.website = fmt.Sprintf("https://a%d.example.com", k)
	a.revenue = g.r.IntN(1e9)
	a.employees = 1 + g.r.IntN(20000)
	a.updatedAt = a.createdAt + g.r.IntN(dataSpanSeconds-a.createdAt)
	a.description = g.sentence(8, 24)
	return a
}

// randomAccount returns a random account number. Low numbers are the most frequent, so they become the big
// accounts.
func (g *generator) randomAccount() int { return 1 + g.skewedIndex(len(g.accounts)-1) }

func (g *generator) makeContacts(n int) {
	g.data.contacts = make([]contact, 1, n+1)
	g.contactsByAccount = make([][]int, len(g.accounts))
	for k := 1; k <= n; k++ {
		c := contact{account: g.randomAccount()}
		g.contactsByAccount[c.account] = append(g.contactsByAccount[c.account], k)
		c.owner = g.accounts[c.account].owner
		c.first = g.pick(firstNames)
		c.last = g.pick(namePrefixes) + g.pick(nameSuffixes)
		c.createdAt = g.r.IntN(dataSpanSeconds)
		c.email = fmt.Sprintf("c%d@a%d.example.com", k, c.account)
		c.phone = g.phone()
		c.title = g.pick(titles)
		c.updatedAt = c.createdAt + g.r.IntN(dataSpanSeconds-c.createdAt)
		g.data.contacts = append(g.data.contacts, c)
	}
}

// contactOf returns a random contact of the account, or any contact if the account has none.
func (g *generator) contactOf(account int) int {
	if list := g.contactsByAccount[account]; len(list) > 0 {
		return list[g.r.IntN(len(list))]
	}
	return 1 + g.r.IntN(len(g.data.contacts)-1)
}

func (g *generator) makeOpportunities(n int) {
	g.opportunities = make([]opportunity, 1, n+1)
	for range n {
		o := opportunity{account: g.randomAccount()}
		o.owner = g.accounts[o.account].owner
		o.stage = g.r.IntN(len(stages))
		o.createdAt = g.r.IntN(dataSpanSeconds)
		o.contact = g.contactOf(o.account)
		o.name = g.sentence(2, 5)
		o.cents = 10_000 + g.r.IntN(50_000_000)
		o.closeAt = o.createdAt + g.r.IntN(180*86400)
		o.updatedAt = o.createdAt + g.r.IntN(30*86400)
		g.opportunities = append(g.opportunities, o)
	}
}

func (g *generator) makeOrders(n int) {
	g.orders, g.lines = make([]order, 1, n+1), make([]orderLine, 1, n*3+1)
	for k := 1; k <= n; k++ {
		o := order{account: g.randomAccount(), number: fmt.Sprintf("SO-%07d", k), status: "invoiced"}
		for j := range 1 + g.r.IntN(5) {
			l := orderLine{order: k, number: j + 1, product: g.skewedIndex(productCount), quantity: 1 + g.r.IntN(20), discount: g.r.IntN(4) * 5}
			l.unitCents = int64(100 + g.r.IntN(100_000))
			l.cents = int64(l.quantity) * l.unitCents * int64(100-l.discount) / 100
			o.cents += l.cents
			g.lines = append(g.lines, l)
		}
		if x := g.r.IntN(100); x < 30 {
			o.status = orderStatuses[x%len(orderStatuses)]
		}
		o.at = g.r.IntN(dataSpanSeconds)
		o.contact = g.contactOf(o.account)
		o.region, o.owner = g.accounts[o.account].region, g.accounts[o.account].owner
		g.orders = append(g.orders, o)
	}
}

func (g *generator) makeActivities(n int) {
	g.activities = make([]activity, 1, n+1)
	for range n {
		a := activity{account: g.randomAccount()}
		a.owner = g.accounts[a.account].owner
		a.contact = g.contactOf(a.account)
		a.opportunity = g.r.IntN(len(g.opportunities))
		a.kind = g.pick(activityKinds)
		a.subject = g.sentence(3, 7)
		a.body = g.sentence(10, 30)
		a.at = g.r.IntN(dataSpanSeconds)
		a.done = g.r.IntN(2)
		g.activities = append(g.activities, a)
	}
}

// isRevenue reports whether an order with this status counts as revenue.
func isRevenue(status string) bool { return status == "shipped" || status == "invoiced" }

func at(second int) time.Time { return dataStart.Add(time.Duration(second) * time.Second) }

func formatTimestamp(second int) string { return at(second).Format("2006-01-02T15:04:05Z") }

func formatDate(second int) string { return at(second).Format("2006-01-02") }
