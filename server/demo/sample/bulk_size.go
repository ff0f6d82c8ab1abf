package sample

// An accountSize is how many records of each entity an account has. The counts scale with weight, which is
// 1000 for an average account.
type accountSize struct {
	weight                                             int
	contacts, orders, opportunities, cases, activities int
}

// An account is created in parts, one request each. These limits keep a request under 48 KiB.
const (
	contactsPerPart      = 16
	ordersPerPart        = 6
	opportunitiesPerPart = 4
	casesPerPart         = 4
	activitiesPerPart    = 16
)

// choose draws a size. Weights follow Zipf's law, capped at 38 times the mean, so
// 1% of the accounts have a fifth of the records. The mean account has 3 contacts,
// 2 orders, 1 opportunity, 4 activities and 0.3 cases.
func (s *accountSize) choose(g *bulkGenerator) {
	// The constants give a mean weight of 1000: the integral of 188,600 / (x+5000) for x from 0 to
	// one million is one million.
	s.weight = 188_600_000 / (g.rand.IntN(1_000_000) + 5_000)
	s.contacts = 1 + g.roundRandomly(2*s.weight)
	s.orders = g.roundRandomly(2 * s.weight)
	s.opportunities = g.roundRandomly(s.weight)
	s.cases = g.roundRandomly(s.weight * 3 / 10)
	s.activities = g.roundRandomly(4 * s.weight)
}

// roundRandomly returns thousandths/1000, rounded up or down at random so that the mean is preserved.
func (g *bulkGenerator) roundRandomly(thousandths int) int {
	return (thousandths + g.rand.IntN(1000)) / 1000
}

// parts returns how many requests the account needs.
func (s *accountSize) parts() int {
	return max(partsNeeded(s.contacts, contactsPerPart), partsNeeded(s.orders, ordersPerPart), partsNeeded(s.opportunities, opportunitiesPerPart),
		partsNeeded(s.cases, casesPerPart), partsNeeded(s.activities, activitiesPerPart))
}

func partsNeeded(n, size int) int { return (n + size - 1) / size }

// recordsInPart returns how many of n records the request with index part creates.
func recordsInPart(n, size, part int) int { return max(0, min(n-part*size, size)) }
