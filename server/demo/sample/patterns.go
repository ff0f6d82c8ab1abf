package sample

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// This file has the patterns that Insights finds in a Company.

// season is the demand in each month, in percent of the average.
var season = [...]int{time.January: 70, 85, 105, 100, 90, 80, 60, 60, 110, 145, 175, 120}

// yearlyGrowth is the factor by which active customers order more often than a year before.
const yearlyGrowth = 1.25

// orderAges returns the ages in days of the account's completed orders, oldest first. They follow the season and the
// growth.
func (a *accountGenerator) orderAges() []int {
	const minAge = 20 // later orders are still in progress
	oldest := cmp.Or(a.profile.firstAge, historyDays)
	var cumulative []float64
	demand := 0.0
	for age := oldest; age >= max(minAge, a.profile.lapsedAge); age-- {
		demand += float64(season[a.now.UTC().AddDate(0, 0, -age).Month()]) * math.Pow(yearlyGrowth, -float64(age)/365)
		cumulative = append(cumulative, demand)
	}
	// Multiples of the golden ratio spread the accounts evenly, so that chance does not hide the season at a small site.
	_, offset := math.Modf(float64(1+a.index/len(a.company.branches)) * math.Phi)
	ages := make([]int, a.profile.orders)
	for i := range ages {
		day, _ := slices.BinarySearch(cumulative, demand*(float64(i)+offset)/float64(len(ages)))
		ages[i] = oldest - day + a.between(0, 4)
	}
	return ages
}

// monthlySales sums the unscaled values of the orders.
type monthlySales struct {
	euros    map[siteMonth]int
	complete bool // every order has been added
}

type siteMonth struct{ site, month string }

// orderValue returns the value of an order in euros. A site has too few orders for a season to show by itself, so the
// orders of each month are scaled to a revenue that follows the season and grows by 8% a year.
func (a *accountGenerator) orderValue(s orderScenario, on time.Time) int {
	const monthlyEurosPerAccount = 1600
	euros, key := a.between(4000, 8000), siteMonth{a.Name, on.Format("2006-01")}
	if s.fromWonOpportunity {
		euros *= 2
	}
	switch {
	case s.status == "draft" || s.status == "cancelled":
		return euros
	case !a.sales.complete:
		a.sales.euros[key] += euros
		return euros
	}
	target := float64(monthlyEurosPerAccount*a.company.accounts/len(a.company.branches)*season[on.Month()]/100) * math.Pow(1.08, -float64(s.ageDays)/365)
	return int(float64(euros) * min(4, max(0.2, target/float64(a.sales.euros[key]))))
}

// Two of three customers switch from the medium to the large boxes.
const mediumBoxes, largeBoxes = "Cardboard boxes M", "Cardboard boxes L"

// kits are products that are often bought with the first one.
var (
	boxKit    = []string{mediumBoxes, "Packing tape", "Bubble wrap"}
	paperKit  = []string{"Copy paper A4", "Toner black"}
	safetyKit = []string{"Hard hat", "High-visibility vest", "Work gloves"}
	kits      = [][]string{boxKit, boxKit, boxKit, paperKit, paperKit, paperKit, {"Hand soap", "Paper towels"}, {"Floor cleaner", "Mop set"},
		{"Desk 160 cm", "Office chair"}, {"Cordless drill", "Screwdriver set"}}
)

// boughtElsewhere lists what key accounts do not order, so that they get suggestions.
var boughtElsewhere = []string{"Toner black", "Bubble wrap", "Paper towels", "Work gloves"}

// chooseProducts returns one to three distinct products for a document of the given date. Over time, safety equipment
// takes the place of paper.
func (a *accountGenerator) chooseProducts(on time.Time) (out []*product) {
	age, products := int(a.now.Sub(on).Hours()/24), a.company.products
	add := func(name string) {
		if name == mediumBoxes || name == largeBoxes {
			if name = mediumBoxes; a.index/len(a.company.branches)%3 != 1 && age < historyDays/2 {
				name = largeBoxes
			}
		}
		if p := &products[slices.IndexFunc(products, func(p product) bool { return p.name == name })]; len(out) < 3 && !slices.Contains(out, p) {
			out = append(out, p)
		}
	}
	kit := pick(a.random, kits)
	if slices.Equal(kit, paperKit) && a.chance(80-70*age/historyDays) {
		kit = safetyKit
	}
	for i, name := range kit {
		if a.chance([]int{100, 60, 30}[i]) && !(a.profile.keyAccount && slices.Contains(boughtElsewhere, name)) {
			add(name)
		}
	}
	if extra := pick(a.random, products).name; a.chance(35) && !slices.Contains(boughtElsewhere, extra) {
		add(extra)
	}
	return out
}

// leadSource returns a source for a lead with the given status or an opportunity in the given stage. Referrals tend to
// succeed, and purchased lists to fail.
func (a *accountGenerator) leadSource(state string) cell {
	sources := leadSources
	if a.chance(65) {
		switch state {
		case "converted", "Closed Won":
			sources = []string{"Partner Referral", "Partner Referral", "Word of mouth"}
		case "dead", "recycled", "Closed Lost":
			sources = []string{"Purchased List", "Purchased List", "Web"}
		}
	}
	return choice("lead_source", pick(a.random, sources))
}
