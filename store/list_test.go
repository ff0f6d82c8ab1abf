package store

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// randomDeal returns a deal whose values vary over nulls, accents, decimal scales and currencies.
func randomDeal(rnd *rand.Rand, n int, accounts []*crm.Record, rev crm.Rev) *crm.Record {
	d := newRecord(entityDeal, recordID(n), 16, rev)
	if rnd.IntN(5) > 0 {
		a := accounts[rnd.IntN(len(accounts))]
		d.Root = a.ID
		setCell(d, dealAccount, crm.LinkValue(a.ID))
	}
	setCell(d, dealName, crm.TextValue(names[rnd.IntN(len(names))]))
	switch rnd.IntN(5) {
	case 0:
		setCell(d, dealAmount, crm.Value{})
	case 1:
		setCell(d, dealAmount, crm.DecimalValue(rnd.Int64N(40)-20, 0, "USD"))
	case 2:
		setCell(d, dealAmount, crm.DecimalValue(rnd.Int64N(40)-20, 1, "EUR"))
	default:
		setCell(d, dealAmount, crm.DecimalValue((rnd.Int64N(40)-20)*10, 2, "EUR"))
	}
	if s := []string{"", "open", "won", "lost"}[rnd.IntN(4)]; s != "" {
		setCell(d, dealStage, crm.ChoiceValue(s))
	}
	if rnd.IntN(3) > 0 {
		setCell(d, dealClose, crm.DateDays(rnd.Int64N(9)-4))
	}
	return d
}

// A listFixture is a base and a journal with random records, plus the records that a Reader of both should
// see.
type listFixture struct {
	db      *DB
	journal *Journal
	records map[crm.EntityID]map[crm.RecordID]*crm.Record
}

func newListFixture(t *testing.T, rnd *rand.Rand, overlaid bool) *listFixture {
	fx := &listFixture{openBaseWithSchema(t), openJournal(t), map[crm.EntityID]map[crm.RecordID]*crm.Record{entityAccount: {}, entityDeal: {}}}
	var accounts, all []*crm.Record
	for n := range 8 {
		a := account(n, 16, 2, names[n%len(names)])
		setCell(a, accountTags, crm.ChoicesValue([]string{"new", "old", "vip"}[n%3:]...))
		accounts = append(accounts, a)
	}
	all = append(all, accounts...)
	for n := range 120 {
		all = append(all, randomDeal(rnd, 100+n, accounts, 3))
	}
	put(t, fx.db, all...)
	for _, r := range all {
		fx.records[r.Entity][r.ID] = r
	}
	if overlaid {
		fx.addPendingEdits(t, rnd, accounts)
	}
	return fx
}

// addPendingEdits puts changed, new and deleted records into the overlay.
func (fx *listFixture) addPendingEdits(t *testing.T, rnd *rand.Rand, accounts []*crm.Record) {
	var schema *crm.Schema
	view(t, fx.db, func(tx *Tx) error { schema = tx.Schema(); return nil })
	updateJournal(t, fx.journal, func(tx *JournalTx) error {
		for range 60 {
			r := randomDeal(rnd, 100+rnd.IntN(160), accounts, crm.Pending)
			if rnd.IntN(10) == 0 {
				r = account(rnd.IntN(8), 16, crm.Pending, names[rnd.IntN(len(names))])
			}
			r.Deleted = rnd.IntN(6) == 0
			fx.records[r.Entity][r.ID] = r
			if err := tx.PutOverlay(schema, r); err != nil {
				return err
			}
		}
		return nil
	})
	checkJournal(t, fx.db, fx.journal)
}

// useInMemoryRows makes r behave as if the overlay's rows were built for another schema.
func useInMemoryRows(t *testing.T, r *Reader) {
	t.Helper()
	if r.overlay != nil {
		if err := r.rebuildOverlayRows(); err != nil {
			t.Fatal(err)
		}
	}
}

// want returns the expected records by filtering and sorting all of them.
func (fx *listFixture) want(q query.List) []*crm.Record {
	var out []*crm.Record
	for _, r := range fx.records[q.Entity.ID] {
		if !r.Deleted && q.Where.Match(func(p *query.Path) crm.Value {
			if p.Link == nil {
				return p.Value(r)
			}
			target := fx.records[p.Entity.ID][r.Value(p.Link.From.Field.ID).Link()]
			if target == nil || target.Deleted {
				return crm.Value{}
			}
			return p.Value(target)
		}) {
			out = append(out, r)
		}
	}
	slices.SortFunc(out, func(a, b *crm.Record) int {
		desc := false
		for _, k := range q.Sort {
			desc = k.Desc
			x, y := a.Value(k.Field.ID), b.Value(k.Field.ID)
			if k.Field.Kind == crm.Link && compareForSort(fx.title(x), fx.title(y)) != 0 {
				x, y = fx.title(x), fx.title(y)
			}
			if c := compareForSort(x, y); c != 0 {
				return applyDirection(c, desc || x.IsNull() || y.IsNull()) // a null compares lowest, and sorts last
			}
		}
		return applyDirection(bytes.Compare(a.ID[:], b.ID[:]), desc)
	})
	return out
}

// title returns the name of a linked account, or Null if it is not live.
func (fx *listFixture) title(link crm.Value) crm.Value {
	if a := fx.records[entityAccount][link.Link()]; a != nil && !a.Deleted {
		return a.Value(accountName)
	}
	return crm.Value{}
}

func applyDirection(c int, desc bool) int {
	if desc {
		return -c
	}
	return c
}

// compareForSort orders values as lists do, comparing text only by its folded form.
func compareForSort(a, b crm.Value) int {
	if a.Kind() == crm.Text && b.Kind() == crm.Text {
		return cmp.Compare(crm.FoldText(a.Str()), crm.FoldText(b.Str()))
	}
	return crm.Compare(a, b)
}

var filters = []string{
	"", "", `stage == "won"`, `stage in ["won", "lost", "won"]`, `stage == "open" && amount > "1 EUR"`, `amount >= 0`, `amount < "0 EUR"`,
	`amount <= "1.5 EUR" && amount > "-1 EUR"`, `name == "HAUSLER"`, `name.startsWith("ap")`, `close_date >= date("1970-01-01")`,
	`account.name.startsWith("a")`, `has(account) && account.name != "zebra"`, `stage != "won"`, `amount == null`,
	`stage == "won" || amount > "1 EUR"`, `!(stage == "won")`, `"vip" in account.tags`, `stage == "nothing"`,
}

var sorts = []string{
	"", "", "amount", "-amount", "stage,amount", "-stage,-amount", "stage,-amount", "name,-close_date", "-name",
	"close_date", "-id", "stage,id", "-created_at", "account,amount", "-account", "-stage,amount,-id",
}

// TestListAgainstSortedSlice pages through random lists of the base and overlay. It compares each result
// with that of filtering and sorting all records in memory.
func TestListAgainstSortedSlice(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rnd := rand.New(rand.NewPCG(seed, 2))
			fx := newListFixture(t, rnd, seed > 0)
			read(t, fx.db, fx.journal, func(r *Reader) error {
				if seed%2 == 0 {
					r.UseColumns(t.Context(), NewColumns(0))
				}
				if seed == 5 {
					useInMemoryRows(t, r)
				}
				for range rounds(150) {
					fx.compareList(t, r, filters[rnd.IntN(len(filters))], sorts[rnd.IntN(len(sorts))], 1+rnd.IntN(30))
				}
				return nil
			})
		})
	}
}

func (fx *listFixture) compareList(t *testing.T, r *Reader, filter, sort string, limit int) {
	t.Helper()
	q := parseList(t, r, "deal", filter, sort)
	q.Limit = limit
	want := fx.want(q)
	var got []*crm.Record
	for {
		p, err := r.List(q)
		if err != nil {
			t.Fatal(err)
		}
		if len(p.Records) > limit || p.Next != "" && len(p.Records) < limit {
			t.Fatalf("%q by %q: page of %d for limit %d, next %q", filter, sort, len(p.Records), limit, p.Next)
		}
		got = append(got, p.Records...)
		if q.Cursor = p.Next; q.Cursor == "" {
			break
		}
	}
	if !slices.EqualFunc(got, want, func(a, b *crm.Record) bool { return a.ID == b.ID && a.Stamp == b.Stamp }) {
		t.Fatalf("%q by %q, limit %d:\n got %s\nwant %s", filter, sort, limit, formatDeals(got), formatDeals(want))
	}
	q.Offset = 1 + limit%7
	p, err := r.List(q)
	if err != nil {
		t.Fatal(err)
	}
	want = want[min(q.Offset, len(want)):]
	if want = want[:min(limit, len(want))]; !slices.EqualFunc(p.Records, want, func(a, b *crm.Record) bool { return a.ID == b.ID }) {
		t.Fatalf("%q by %q, limit %d, offset %d:\n got %s\nwant %s", filter, sort, limit, q.Offset, formatDeals(p.Records), formatDeals(want))
	}
}

func formatDeals(records []*crm.Record) (s string) {
	for _, r := range records {
		s += fmt.Sprintf("\n\t%x %s %q %s %s", r.ID[12:], r.Value(dealStage), r.Value(dealName), r.Value(dealAmount), r.Value(dealClose))
	}
	return s
}

func parseList(t *testing.T, r *Reader, entity, filter, sort string) query.List {
	t.Helper()
	q := query.List{Entity: r.Schema().Entity(entity)}
	var err error
	if filter != "" {
		if q.Where, err = query.Parse(r.Schema(), q.Entity, filter); err != nil {
			t.Fatal(err)
		}
	}
	if q.Sort, err = query.ParseSort(q.Entity, sort); err != nil {
		t.Fatal(err)
	}
	return q
}

// TestReaderAgainstModel compares the Reader methods other than List with the fixture's in-memory records.
func TestReaderAgainstModel(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 3))
	fx := newListFixture(t, rnd, true)
	for _, rowsCurrent := range []bool{true, false} {
		read(t, fx.db, fx.journal, func(r *Reader) error {
			if !rowsCurrent {
				useInMemoryRows(t, r)
			}
			e := r.Schema().Entity("deal")
			live := fx.want(query.List{Entity: e})
			if n, err := r.Count(e.ID); n != len(live) || err != nil {
				t.Errorf("Count = %d, %v, want %d", n, err, len(live))
			}
			got, err := collect(r.Scan(e))
			checkRecords(t, "Scan", got, live, err)
			for n := range 8 {
				children := slices.DeleteFunc(slices.Clone(live), func(d *crm.Record) bool { return d.Value(dealAccount).Link() != recordID(n) })
				got, err := collect(r.Children(crm.Child{Entity: e, Field: e.Field("account")}, recordID(n)))
				checkRecords(t, "Children", got, children, err)
				if n, err := r.CountChildren(crm.Child{Entity: e, Field: e.Field("account")}, recordID(n), 3); n != min(len(children), 3) || err != nil {
					t.Errorf("CountChildren with limit 3 = %d, %v; the account has %d children", n, err, len(children))
				}
				got, err = collect(r.Under(recordID(n)))
				checkRecords(t, "Under", got, children, err)
				got, err = collect(r.Deleted(crm.Child{Entity: e, Field: e.Field("account")}, recordID(n)))
				checkRecords(t, "Deleted", got, fx.deleted(n), err)
			}
			for id, want := range fx.records[entityDeal] {
				got, err := r.Record(entityDeal, id)
				if err != nil || got == nil || got.Stamp != want.Stamp || got.Deleted != want.Deleted {
					t.Errorf("Record(%s) = %v, %v, want %v", id, got, err, want)
				}
			}
			return nil
		})
	}
}

func (fx *listFixture) deleted(account int) []*crm.Record {
	var out []*crm.Record
	for _, d := range fx.records[entityDeal] {
		if d.Deleted && d.Value(dealAccount).Link() == recordID(account) {
			out = append(out, d)
		}
	}
	slices.SortFunc(out, func(a, b *crm.Record) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	return out
}

func checkRecords(t *testing.T, label string, got, want []*crm.Record, err error) {
	t.Helper()
	if err != nil || !slices.EqualFunc(got, want, func(a, b *crm.Record) bool { return a.ID == b.ID && a.Stamp == b.Stamp }) {
		t.Errorf("%s: %v\n got %s\nwant %s", label, err, formatDeals(got), formatDeals(want))
	}
}

// TestListReadsLittle checks that lists served by an index scan few records.
func TestListReadsLittle(t *testing.T) {
	db := openBaseWithSchema(t)
	a := account(1, 16, 2, "A")
	all := []*crm.Record{a}
	for n := range 3000 {
		all = append(all, deal(100+n, a, 2, fmt.Sprintf("deal %04d", n), int64(n)))
	}
	put(t, db, all...)
	view(t, db, func(tx *Tx) error {
		r, err := NewReader(tx, nil)
		if err != nil {
			return err
		}
		for _, c := range []struct {
			filter, sort string
			maxScanned   int
		}{
			{"", "", 11},
			{"", "-id", 11},
			{"", "-amount", 11},
			{`stage == "won"`, "-amount", 11},
			{`stage == "won" && amount >= "3 EUR"`, "amount", 11},
			{`stage in ["won", "lost"]`, "amount", 11},
			{`amount == "3 EUR"`, "name", 1},
			{`amount > "29 EUR"`, "name", 100},
			{`stage == "won"`, "", 40},
			{`name.startsWith("deal 00")`, "amount", 101},
		} {
			q := parseList(t, r, "deal", c.filter, c.sort)
			q.Limit = 10
			p, err := r.List(q)
			if err != nil || len(p.Records) == 0 || p.Scanned > c.maxScanned {
				t.Errorf("%q by %q: %d records of %d read, want at most %d; %v", c.filter, c.sort, len(p.Records), p.Scanned, c.maxScanned, err)
			}
		}
		return nil
	})
}

func TestBadCursors(t *testing.T) {
	db := openBaseWithSchema(t)
	a := account(1, 16, 2, "A")
	put(t, db, a, deal(2, a, 2, "x", 1), deal(3, a, 2, "y", 2))
	view(t, db, func(tx *Tx) error {
		r, err := NewReader(tx, nil)
		if err != nil {
			return err
		}
		q := parseList(t, r, "deal", "", "amount")
		q.Limit = 1
		p, err := r.List(q)
		if err != nil || p.Next == "" {
			t.Fatalf("first page: %v, next %q", err, p.Next)
		}
		other := parseList(t, r, "deal", "", "-amount")
		other.Cursor = p.Next
		bad := []query.List{other}
		for _, c := range []string{"!", "AAAA", base64.RawURLEncoding.EncodeToString(make([]byte, 40)), p.Next + "=", "%00"} {
			q.Cursor = c
			bad = append(bad, q)
		}
		for _, q := range bad {
			if _, err := r.List(q); crm.CodeOf(err) != crm.CodeInvalid {
				t.Errorf("cursor %q: %v, want code invalid", q.Cursor, err)
			}
		}
		return nil
	})
}
