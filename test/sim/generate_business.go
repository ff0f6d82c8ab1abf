package sim

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A scenario is a few related records, and the operations on them that can collide. In its edits, $ stands
// for a name that is unique to the records, # for one that is unique to the edit, @ for the records' region
// and ^ for the number of the last setup edit.
type scenario struct {
	name       string
	setup      []string
	operations []string // one that is listed twice is chosen twice as often
}

const (
	makeAccounts = "make account/$ territory=@ description=one ; make account/$x territory=@ name=$ description=two"
	makeContact  = makeAccounts + " ; make contact/$ account=account/$ description=one"
	makeOrder    = makeAccounts + " ; make order/$ account=account/$ status=confirmed currency=EUR" +
		" ; make order_line/$.1 order=order/$ line_number=1 quantity=3 unit_price=10" +
		" ; make order_line/$.2 order=order/$ line_number=2 quantity=1 unit_price=20"
)

var scenarios = []scenario{
	{"order", []string{makeOrder}, []string{
		"ship order/$ shipment/#", "ship order/$ shipment/#", "ship order/$ shipment/# quantity=1",
		"invoice order/$ invoice/#", "invoice order/$ invoice/#", "invoice order/$ invoice/# quantity=1",
		"cancel order/$", "hold order/$", "reprice order_line/$.1 12", "set order_line/$.1 quantity 2",
		"make order_line/# order=order/$ line_number=3 quantity=1 unit_price=5", "delete order_line/$.1", "delete order/$",
		"link order/$ account account/$x", "delete account/$",
	}},
	{"draft invoice", []string{makeOrder, "invoice order/$ invoice/$ status=draft"}, []string{
		"issue invoice/$", "issue invoice/$", "issue invoice/$", "void invoice/$", "delete invoice/$", "pay invoice/$ payment/# amount=50",
		"set invoice_line/$.1 quantity 2", "reprice invoice_line/$.1 9", "clear invoice_line/$.1 unit_price", "delete invoice_line/$.2",
		"make invoice_line/# invoice=invoice/$ line_number=3 quantity=1 unit_price=5", "link invoice/$ account account/$x", "cancel order/$",
	}},
	{"issued invoice", []string{makeOrder, "invoice order/$ invoice/$"}, []string{
		"pay invoice/$ payment/# amount=50", "pay invoice/$ payment/# amount=50", "pay invoice/$ payment/# amount=20 reference=R1",
		"credit invoice/$ credit_note/#", "credit invoice/$ credit_note/#", "credit invoice/$ credit_note/# quantity=1",
		"void invoice/$", "void invoice/$", "set invoice_line/$.1 quantity 2",
		"merge account/$ account/$x", "delete account/$", "set account/$ territory r1",
	}},
	{"accounts", []string{makeContact}, []string{
		"merge account/$ account/$x", "merge account/$x account/$", "set account/$ description", "delete account/$", "delete account/$x",
		"link account/$ parent account/$x", "link account/$x parent account/$", "link account/$ parent account/$x", "link account/$x parent account/$",
		"make contact/# account=account/$", "set contact/$ description", "link contact/$ account account/$x",
	}},
	{"changed contact", []string{makeContact, "set contact/$ description ; add contact/$ 5"}, []string{
		"undo ^", "undo ^", "undo ^", "undo ^", "add contact/$ 2", "set contact/$ description", "delete contact/$",
	}},
	{"deleted order", []string{makeOrder, "delete order/$"}, []string{"undo ^", "undo ^", "delete account/$", "merge account/$ account/$x"}},
	{"merged account", []string{makeContact, "merge account/$ account/$x"}, []string{
		"undo ^", "undo ^", "set account/$x description", "link contact/$ account account/$x", "make contact/# account=account/$x",
	}},
}

// scenarioOdds lists the indexes of the scenarios, each as often as it should be chosen.
var scenarioOdds = []int{0, 0, 0, 0, 1, 1, 2, 2, 2, 3, 3, 4, 4, 5, 6}

// A contest is one use of a scenario, with records of its own.
type contest struct {
	g         *generator
	name      string
	region    string
	lastSetup int
}

// startContest adds the setup edits of a scenario at a branch that holds the region. They are apart, so
// that other nodes get each version of a record, which an undo needs.
func (g *generator) startContest(s scenario, at time.Duration, branch, region string) *contest {
	c := &contest{g: g, name: "b" + strconv.Itoa(g.editCount+1), region: region}
	for i, spec := range s.setup {
		c.edit(at+time.Duration(i)*2*time.Second, branch, spec)
	}
	c.lastSetup = g.editCount
	return c
}

// edit adds an edit of the contest's records and returns its number.
func (c *contest) edit(at time.Duration, node, spec string) int {
	c.g.editCount++
	n := c.g.editCount
	placeholders := strings.NewReplacer("$", c.name, "#", "e"+strconv.Itoa(n), "@", c.region, "^", strconv.Itoa(c.lastSetup))
	c.g.add(at, "edit %s %d %s", node, n, placeholders.Replace(spec))
	return n
}

// contests adds scenarios in which two or three sites work on the same records without seeing each other's
// edits, because they act at the same moment or because one of them is offline.
func (g *generator) contests() {
	r := g.rngs.For("contests")
	for range g.size.Contests {
		s, region := scenarios[pick(r, scenarioOdds)], pick(r, regions)
		sites := g.initialHolders(r, region)
		if len(sites) == 0 {
			continue
		}
		at := time.Second + randomUpTo(r, g.size.Length*7/8)
		c := g.startContest(s, at, sites[0], region)
		at += g.size.Length / 40
		sites = slices.Insert(sites, 1+r.IntN(len(sites)), headOffice)
		sites = sites[:min(len(sites), pick(r, []int{2, 2, 3}))]
		window := 5 * time.Millisecond
		if r.IntN(3) == 0 {
			window = g.size.Length / 40
			g.add(at-time.Millisecond, "isolate %s", sites[0])
			g.add(at+2*window, "heal %s", sites[0])
		}
		for _, site := range sites {
			first := at + randomUpTo(r, window)
			n := c.edit(first, site, pick(r, s.operations))
			switch next := first + time.Millisecond + randomUpTo(r, window); r.IntN(8) {
			case 0, 1:
				c.edit(next, site, pick(r, s.operations))
			case 2:
				c.edit(next, site, "undo "+strconv.Itoa(n))
			}
		}
		if r.IntN(3) == 0 { // an edit that may have seen the collision, and may repair it
			c.edit(at+g.size.Length/10, pick(r, sites), pick(r, s.operations))
		}
	}
}

// initialHolders returns the branches that hold a region at the start, in random order.
func (g *generator) initialHolders(r *rand.Rand, region string) (out []string) {
	for _, i := range r.Perm(g.size.Replicas) {
		if _, granted := initialTerritories(i); slices.Contains(granted, region) {
			out = append(out, replicaName(i))
		}
	}
	return out
}
