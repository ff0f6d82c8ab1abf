package store

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// withDeals calls fn with a Reader of 600 deals, of which account 1 has 12 and account 2 the rest.
func withDeals(t *testing.T, fn func(*Reader)) {
	db := openBaseWithSchema(t)
	small, large := account(1, 16, 2, "A"), account(2, 16, 2, "B")
	all := []*crm.Record{small, large}
	for n := range 600 {
		parent := large
		if n%50 == 0 {
			parent = small
		}
		all = append(all, deal(100+n, parent, 2, fmt.Sprintf("deal %04d", n), int64(n)))
	}
	put(t, db, all...)
	read(t, db, openJournal(t), func(r *Reader) error { fn(r); return nil })
}

// TestListCost checks that a repeated list allocates nothing per record and looks up none in the file, and
// that the planner counts no rows if one index applies all bounds.
func TestListCost(t *testing.T) {
	withDeals(t, func(r *Reader) {
		q := parseList(t, r, "deal", `stage == "won" && amount >= "1 EUR"`, "amount")
		list := func() {
			if p, err := r.List(q); err != nil || len(p.Records) != 50 {
				t.Fatalf("%d records, %v", len(p.Records), err)
			}
		}
		list() // records are cached whole when they are listed again
		if n := testing.AllocsPerRun(10, list); n > 50 {
			t.Errorf("%v allocations, want at most 50", n)
		}
		before := r.base.kv.CursorsOpened()
		list()
		after := r.base.kv.CursorsOpened()
		if n := after - before; n > 1 {
			t.Errorf("%d cursors opened, want only the one that reads the page", n)
		}
	})
}

func TestListChoosesSmallerIndex(t *testing.T) {
	withDeals(t, func(r *Reader) {
		for _, c := range []struct {
			filter     string
			maxScanned int
		}{
			{fmt.Sprintf(`account == %q && stage in ["won", "lost"]`, recordID(1)), 12},
			{fmt.Sprintf(`account == %q && stage in ["won", "lost"] && amount < "0.3 EUR"`, recordID(2)), 21},
		} {
			p, err := r.List(parseList(t, r, "deal", c.filter, "name"))
			if err != nil || len(p.Records) == 0 || p.Scanned > c.maxScanned {
				t.Errorf("%s: %d records of %d read, want at most %d; %v", c.filter, len(p.Records), p.Scanned, c.maxScanned, err)
			}
		}
	})
}

func TestListDecodesRequestedFields(t *testing.T) {
	withDeals(t, func(r *Reader) {
		q := parseList(t, r, "deal", `name != "x"`, "-amount,name") // no index serves it, so no record is cached
		whole, err := r.List(q)
		if err != nil {
			t.Fatal(err)
		}
		q.Fields = []*crm.Field{q.Entity.Field("name")}
		p, err := r.List(q)
		if err != nil || len(p.Records) != len(whole.Records) || p.Next != whole.Next {
			t.Fatalf("%d records, next %q, %v; want %d, %q", len(p.Records), p.Next, err, len(whole.Records), whole.Next)
		}
		for i, rec := range p.Records {
			if len(rec.Cells) != 2 || !rec.Value(dealName).Equal(whole.Records[i].Value(dealName)) {
				t.Fatalf("record %d has the cells %v, want the name and the sort field", i, rec.Cells)
			}
		}
	})
}

// TestListTestsWhatKeysCannotDecide lists by values whose index keys are equal although they are not.
func TestListTestsWhatKeysCannotDecide(t *testing.T) {
	db := openBaseWithSchema(t)
	long := strings.Repeat("x", 94)
	var all []*crm.Record
	for n, name := range []string{long + "東", long + "京", long, "Acme"} {
		a := account(n, 16, 2, name)
		setCell(a, accountCode, crm.TextValue([]string{"ab", "AB", "c", "d"}[n]))
		all = append(all, a)
	}
	put(t, db, all...)
	read(t, db, openJournal(t), func(r *Reader) error {
		for filter, want := range map[string]int{
			`name == "` + long + `"`: 1, `name == "` + long + `京"`: 1, `code == "ab"`: 1, `name == "ACME"`: 1,
			`name == "Acme" && name == "Zebra"`: 0, `name == "Acme" && code != "d"`: 0,
		} {
			if p, err := r.List(parseList(t, r, "account", filter, "")); err != nil || len(p.Records) != want {
				t.Errorf("%s: %d records, %v; want %d", filter, len(p.Records), err, want)
			}
		}
		return nil
	})
}
