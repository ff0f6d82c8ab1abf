package sample

import (
	"crypto/sha256"
	"encoding/hex"
	"flag"
	"iter"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/tradepost-crm/tradepost/crm"
)

var update = flag.Bool("update", false, "rewrite the golden file")

var (
	testSites = []Site{{Name: "lisbon", City: "Lisboa", Country: "PT", Territory: "pt"}, {Name: "osaka", City: "大阪", Country: "Japan", Territory: "jp"},
		{Name: "athens", Country: "GR", Territory: "gr"}, {Name: "sofia", City: "София", Country: "bg", Territory: "bg"}}
	testEnd = time.Date(2026, 11, 21, 15, 0, 0, 0, time.UTC)
)

func encode(req crm.Request) []byte {
	return crm.AppendMutation(nil, &crm.Mutation{Actor: req.Actor, Intent: req.Intent, Ops: req.Ops, Guards: req.Guards})
}

func hash(requests iter.Seq[crm.Request]) string {
	h := sha256.New()
	for req := range requests {
		h.Write(encode(req))
	}
	return hex.EncodeToString(h.Sum(nil))
}

func TestAll_SameSeedSameBytes(t *testing.T) {
	got := hash(New(7, 200, testSites, testEnd).All())
	if secondHash := hash(New(7, 200, testSites, testEnd).All()); secondHash != got {
		t.Errorf("two runs differ: %s, %s", got, secondHash)
	}
	if other := hash(New(8, 200, testSites, testEnd).All()); other == got {
		t.Error("another seed gives the same data")
	}
	const golden = "testdata/hash.txt"
	if *update {
		if err := os.WriteFile(golden, []byte(got+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if got != strings.TrimSpace(string(want)) {
		t.Errorf("hash %s, want %s: the benchmark data changed; pass -update if that is intended", got, want)
	}
}

func TestAll_LenAndSizes(t *testing.T) {
	d := New(1, 3000, testSites, testEnd)
	n, largest := 0, 0
	for req := range d.All() {
		n++
		largest = max(largest, len(encode(req)))
	}
	if n != d.Len() {
		t.Errorf("%d requests, Len is %d", n, d.Len())
	}
	if largest > 48<<10 || largest < 8<<10 {
		t.Errorf("the largest request has %d bytes, want 8 to 48 KiB", largest)
	}
}

func TestAccounts_RangesAddUpToAll(t *testing.T) {
	d := New(3, 60, testSites, testEnd)
	wantHash := hash(d.Accounts(0, 60))
	ranges := func(yield func(crm.Request) bool) {
		for _, r := range [][2]int{{-5, 20}, {20, 21}, {21, 99}} {
			for req := range d.Accounts(r[0], r[1]) {
				yield(req)
			}
		}
	}
	if got := hash(ranges); got != wantHash {
		t.Errorf("the ranges hash to %s, all accounts to %s", got, wantHash)
	}
	if larger := hash(New(3, 61, testSites, testEnd).Accounts(0, 60)); larger != wantHash {
		t.Error("an account depends on how many follow it")
	}
}

func TestAll_EveryRequestIsAccepted(t *testing.T) {
	m := newMemoryView(t, "pt", "jp", "gr", "bg")
	for req := range New(5, 400, testSites, testEnd).All() {
		m.decide(req)
	}
	for _, s := range testSites {
		if n := m.count(m.Schema().Entity("account"), m.territories[s.Territory]); n != 100 {
			t.Errorf("territory %s has %d accounts, want 100", s.Territory, n)
		}
	}
}

func TestAll_AcceptedInEveryCountry(t *testing.T) {
	var sites []Site
	var codes []string
	for _, c := range countries {
		sites = append(sites, Site{Name: c.code, Country: c.code, Territory: c.code})
		codes = append(codes, c.code)
	}
	m := newMemoryView(t, codes...)
	for req := range New(5, 6*len(sites), sites, testEnd).All() {
		m.decide(req)
	}
	m.each(func(e *crm.Entity, r *crm.Record) {
		for _, c := range r.Cells {
			if e.FieldByID(c.Field).Kind == crm.Phone && c.Value.E164() != c.Value.Str() {
				t.Errorf("%s: phone %q is not E.164", e.Name, c.Value.Str())
			}
			if e.Name == "contact" && e.FieldByID(c.Field).Kind == crm.Email && !isPlainASCII(c.Value.Str()) {
				t.Errorf("contact has the email address %q", c.Value.Str())
			}
		}
	})
}

func isPlainASCII(address string) bool {
	return !strings.HasPrefix(address, ".") && !strings.Contains(address, "..") && !strings.Contains(address, ".@") &&
		strings.IndexFunc(address, func(r rune) bool { return r > unicode.MaxASCII }) < 0
}

func TestAll_LooksLikeATradingCompany(t *testing.T) {
	const accounts = 4000
	m := newMemoryView(t, "pt", "jp", "gr", "bg")
	d := New(11, accounts, testSites, testEnd)
	endDay, counts, scripts := crm.DateValue(testEnd).Int(), map[string]int{}, map[string]bool{}
	perAccount := map[crm.RecordID]int{}
	s := m.Schema()
	orders := s.Entity("order")
	for req := range d.All() {
		for _, op := range req.Ops {
			e := s.EntityByID(op.Entity)
			counts[e.Name]++
			for _, c := range op.Cells {
				f := e.FieldByID(c.Field)
				if f.Name == "last_name" {
					scripts[unicodeScriptOf(c.Value.Str())] = true
				}
				if f.Name == "order_date" && (c.Value.Int() > endDay || c.Value.Int() <= endDay-bulkDays) {
					t.Fatalf("order of %v, outside the 36 months before %v", c.Value, testEnd)
				}
				if e == orders && f.Name == "account" {
					perAccount[c.Value.Link()]++
				}
			}
		}
	}
	for name, want := range map[string][2]float64{
		"contact":     {2.7, 3.3},
		"order":       {1.8, 2.2},
		"opportunity": {0.9, 1.1},
		"activity":    {3.6, 4.4},
		"case":        {0.25, 0.35},
	} {
		if got := float64(counts[name]) / accounts; got < want[0] || got > want[1] {
			t.Errorf("%.2f %s records per account, want %v", got, name, want)
		}
	}
	if got := float64(counts["order_line"]) / float64(counts["order"]); got < 2.8 || got > 3.2 {
		t.Errorf("%.2f lines per order, want about 3", got)
	}
	if counts["product"] != 40 || counts["user"] != 12 {
		t.Errorf("%d products and %d users, want 40 and 12", counts["product"], counts["user"])
	}
	for _, want := range []string{"Latin", "Greek", "Cyrillic", "Han"} {
		if !scripts[want] {
			t.Errorf("no surname in %s script", want)
		}
	}
	checkSkew(t, perAccount, counts["order"])
}

// checkSkew checks that the largest 1% of the customers place 10% to 25% of the
// orders.
func checkSkew(t *testing.T, perAccount map[crm.RecordID]int, orders int) {
	t.Helper()
	var all []int
	for _, n := range perAccount {
		all = append(all, n)
	}
	slices.Sort(all)
	top := 0
	for _, n := range all[len(all)-40:] {
		top += n
	}
	if share := float64(top) / float64(orders); share < 0.10 || share > 0.25 {
		t.Errorf("the 40 largest customers place %.0f%% of the orders", 100*share)
	}
}

func unicodeScriptOf(s string) string {
	for name, table := range map[string]*unicode.RangeTable{"Latin": unicode.Latin, "Greek": unicode.Greek, "Cyrillic": unicode.Cyrillic, "Han": unicode.Han} {
		if unicode.Is(table, []rune(s)[0]) {
			return name
		}
	}
	return "other"
}

func TestNew_SitesWithSimilarNamesGetDistinctEmailDomains(t *testing.T) {
	sites := []Site{
		{Name: "Córdoba", Country: "ES", Territory: "es"},
		{Name: "Cordoba", Country: "MX", Territory: "mx"},
		{Name: "大阪", Country: "JP", Territory: "jp"},
	}
	m := newMemoryView(t, "es", "mx", "jp")
	for req := range New(1, 3, sites, testEnd).All() {
		m.decide(req)
	}
}

func BenchmarkAccounts(b *testing.B) {
	d := New(1, 1<<30, testSites, testEnd)
	n := 0
	for b.Loop() {
		for range d.Accounts(n, n+1) {
		}
		n++
	}
	b.ReportMetric(float64(n)/b.Elapsed().Seconds(), "accounts/s")
}
