package sample

// An accountSize is how many records of each entity an account has. A weight of
// 1000 is the mean.
type accountSize struct {
	weight                                             int
	contacts, orders, opportunities, cases, activities int
}

// The most records of each entity in one request. They keep a request under 48 KiB.
const (
	partContacts      = 16
	partOrders        = 6
	partOpportunities = 4
	partCases         = 4
	partActivities    = 16
)

// choose draws a size. Weights follow Zipf's law, capped at 38 times the mean, so
// 1% of the accounts have a fifth of the records. The mean account has 3 contacts,
// 2 orders, 1 opportunity, 4 activities and 0.3 cases.
func (s *accountSize) choose(m *bulkGenerator) {
	// The integral of 188,600 / (x+5000) for x from 0 to one million is one million.
	s.weight = 188_600_000 / (m.rand.IntN(1_000_000) + 5_000)
	s.contacts = 1 + m.roundRandomly(2*s.weight)
	s.orders = m.roundRandomly(2 * s.weight)
	s.opportunities = m.roundRandomly(s.weight)
	s.cases = m.roundRandomly(s.weight * 3 / 10)
	s.activities = m.roundRandomly(4 * s.weight)
}

// roundRandomly rounds thousandths up or down at random, which preserves the mean.
func (m *bulkGenerator) roundRandomly(thousandths int) int {
	return (thousandths + m.rand.IntN(1000)) / 1000
}

// parts returns how many requests the account needs.
func (s *accountSize) parts() int {
	return max(pages(s.contacts, partContacts), pages(s.orders, partOrders), pages(s.opportunities, partOpportunities),
		pages(s.cases, partCases), pages(s.activities, partActivities))
}

func pages(n, size int) int { return (n + size - 1) / size }

// page returns how many of n records the request with index part creates.
func page(n, size, part int) int { return max(0, min(n-part*size, size)) }
