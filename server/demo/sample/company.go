package sample

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // the host may have no time zone database

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// historyDays is how far back a Company's orders go. A forecast needs two years to learn the season, and its
// back-test needs six more months.
const historyDays = 1000

// A Company is the demo data set: a wholesaler with almost three years of history and work
// in progress in every state. The number of records is proportional to the number
// of accounts. With 30 accounts per site, every site has records in every state.
//
// Requests set only what a user would enter and leave totals, balances, shipped
// quantities and deadlines for the cluster to derive. They backdate created_at, so
// they cannot be sent through the API.
type Company struct {
	seed       uint64
	accounts   int
	headOffice string
	now        time.Time
	branches   []*branch
	products   []product
}

// A branch is a Site with its local conventions and staff.
type branch struct {
	Site
	country *country
	now     time.Time // in the site's time zone
	domain  string
	manager User
	reps    []User // sales representatives other than Salesperson
	agent   User   // customer service
}

// NewCompany returns a company whose accounts are assigned to the sites in turn.
// [Salesperson] works at the first site, and [Admin] at the site named headOffice.
// Dates are relative to now, which must not be later than the masters' clock.
// NewCompany fails if there are no sites.
func NewCompany(seed uint64, accounts int, sites []Site, headOffice string, now time.Time) (*Company, error) {
	if len(sites) == 0 {
		return nil, errors.New("the sample company needs at least one site")
	}
	r := newRandom(seed, sharedStream)
	c := &Company{seed: seed, accounts: accounts, headOffice: headOffice, now: now, products: withPackaging(newProducts(r))}
	domains := map[string]bool{}
	for i, s := range sites {
		b := &branch{Site: s, country: localCountry(s)}
		zone, err := time.LoadLocation(b.country.zone)
		if err != nil {
			return nil, fmt.Errorf("site %s: %w", s.Name, err)
		}
		b.now, b.City = now.In(zone), cmp.Or(s.City, b.country.cityList[0])
		label := slug(s.Name)
		if label == "" || domains[label] {
			label += "site" + strconv.Itoa(i+1)
		}
		domains[label], b.domain = true, label+".tradepost.example"
		var staff []User
		for _, p := range r.colleagues(b.country, 4) {
			staff = append(staff, newUser(p.fullName(b.country), p.email(b.domain)))
		}
		b.manager, b.agent, b.reps = staff[0], staff[1], staff[2:]
		c.branches = append(c.branches, b)
	}
	return c, nil
}

// Accounts yields the requests of one account at a time. Apply the requests of
// [Company.Shared] first, and those of each account in order. Different accounts
// can be applied concurrently.
func (c *Company) Accounts() iter.Seq[[]crm.Request] {
	return func(yield func([]crm.Request) bool) {
		// Documents are numbered in date order, so a first pass counts them by day. It also sums the orders by month.
		numbers, sales := documentNumbers{}, &monthlySales{euros: map[siteMonth]int{}}
		c.generate(numbers, sales, func(*accountGenerator) bool { return true })
		numbers.accumulate()
		sales.complete = true
		c.generate(numbers, sales, func(a *accountGenerator) bool { return yield(a.requests()) })
	}
}

func (c *Company) generate(numbers documentNumbers, sales *monthlySales, yield func(*accountGenerator) bool) {
	turns := map[rotation]int{}
	for i := range c.accounts {
		a := &accountGenerator{
			random:            newRandom(c.seed, uint64(i)),
			branch:            c.branches[i%len(c.branches)],
			company:           c,
			numbers:           numbers,
			sales:             sales,
			rotationPositions: turns,
			index:             i,
		}
		a.generate()
		if !yield(a) {
			return
		}
	}
}

// A rotation identifies a list of scenarios that a site or user goes through in
// order. Unlike random choice, this covers every scenario with few accounts.
type rotation struct{ list, holder string }

// nextRoundRobin returns the next scenario from the named list for holder, which is a site's name or a
// user's email address.
func nextRoundRobin[T any](a *accountGenerator, name, holder string, scenarios []T) T {
	key := rotation{name, holder}
	a.rotationPositions[key]++
	return scenarios[(a.rotationPositions[key]-1)%len(scenarios)]
}

// documentNumbers holds the last number issued for each series and day.
type documentNumbers map[seriesDay]int64

type seriesDay struct {
	series string
	day    int64
}

// issue returns the number of a new document of the entity, in the masters'
// series. The masters continue after the highest number.
func (n documentNumbers) issue(entity crm.EntityID, issuedOn time.Time) crm.Value {
	key := seriesDay{builtIn().EntityByID(entity).Field(field.Number).Series, crm.DateValue(issuedOn).Int()}
	n[key]++
	return builtIn().EntityByID(entity).Field(field.Number).Numbering("").Format(n[key], issuedOn)
}

// accumulate replaces each day's count with the total of the earlier days, so
// that issuing the same documents again numbers them consecutively by date.
func (n documentNumbers) accumulate() {
	totals := map[string]int64{}
	for _, key := range slices.SortedFunc(maps.Keys(n), func(a, b seriesDay) int { return cmp.Compare(a.day, b.day) }) {
		n[key], totals[key.series] = totals[key.series], totals[key.series]+n[key]
	}
}

// daysAgo returns a random time during office hours n days ago. If n is positive and that day is on a
// weekend, it uses the preceding Friday. The result is never in the future.
func (a *accountGenerator) daysAgo(n int) time.Time {
	t := a.officeTime(-n)
	for n > 0 && isWeekend(t) {
		t = t.AddDate(0, 0, -1)
	}
	return a.clampToNow(t)
}

// daysAhead returns a random time during office hours in n days, or on the
// following Monday if that is a weekend.
func (a *accountGenerator) daysAhead(n int) time.Time { return nextWeekday(a.officeTime(n)) }

// officeTime returns a random quarter hour from 09:00 to 16:45 in n days.
func (a *accountGenerator) officeTime(n int) time.Time {
	y, m, d := a.now.Date()
	return time.Date(y, m, d+n, a.between(9, 16), 15*a.between(0, 3), 0, 0, a.now.Location())
}

// weekdayAfter returns a weekday about lo to hi days after t. It is never in the future.
func (a *accountGenerator) weekdayAfter(t time.Time, lo, hi int) time.Time {
	return a.clampToNow(nextWeekday(t.AddDate(0, 0, a.between(lo, hi))))
}

// clampToNow returns the earlier of t and now.
func (b *branch) clampToNow(t time.Time) time.Time {
	if t.After(b.now) {
		return b.now
	}
	return t
}

func isWeekend(t time.Time) bool { return t.Weekday() == time.Saturday || t.Weekday() == time.Sunday }

// nextWeekday returns t, or the following Monday if t is on a weekend.
func nextWeekday(t time.Time) time.Time {
	for isWeekend(t) {
		t = t.AddDate(0, 0, 1)
	}
	return t
}

// phone returns the landline or mobile number with the given serial. Serials map
// to distinct numbers until the pattern runs out of digits.
func phone(field, pattern string, serial int) cell {
	b, n := []byte(pattern), serial*37+113 // 37 is coprime to every power of 10
	for i := len(b) - 1; i >= 0; i-- {
		if b[i] == '#' {
			b[i], n = byte('0'+n%10), n/10
		}
	}
	return cell{field, crm.PhoneValue(string(b))}
}

// Company names are invented from a prefix and a suffix.
var (
	namePrefixes = strings.Fields(`Alder Amber Arden Ash Bel Birch Bram Bren Cal Carra Cedar Clar Cor Dal Dun Elm Ever Fair Fen Gal Glen Hal Har Haw
		Iver Jas Kel Kin Lan Lark Lin Mar Mel Mon Nor Oak Orin Pel Pen Quen Ral Red Ros Sel Sil Stan Tal Thorn Tor Val Ver Wes Win`)
	nameSuffixes = strings.Fields(`ara avia bourne brook bury cott crest dale dora ento field ford gate haven holt ion isa land mere mont ora ovia
		port ridge rix sana stead tera ton vale vane via wick wood worth`)
)

// companyName returns the distinctive part of the name with the given serial.
// Distinct serials have distinct names, so no two companies look like duplicates.
func (c *Company) companyName(serial int) string {
	// The list lengths (53 and 35) are coprime, so every pair occurs once per cycle.
	cycle := len(namePrefixes) * len(nameSuffixes)
	n := (serial + int(c.seed%uint64(cycle))) * 11
	name := namePrefixes[n%len(namePrefixes)] + nameSuffixes[n%len(nameSuffixes)]
	if serial >= cycle {
		name += " " + strconv.Itoa(1+serial/cycle)
	}
	return name
}

// sharedID returns the ID of the named record that Shared creates.
func sharedID(entity crm.EntityID, name string) crm.RecordID {
	return crm.RecordID{}.Derive("sample " + builtIn().EntityByID(entity).Name + " " + name)
}

func queueID(name string) crm.RecordID { return sharedID(catalog.Queue, name) }
