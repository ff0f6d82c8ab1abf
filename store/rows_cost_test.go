package store

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store/internal/fulltext"
)

// typicalRecord returns a record of a built-in entity that belongs to an account. values alternates field
// names and texts; a link takes any text.
func typicalRecord(t testing.TB, id crm.EntityID, values ...string) (*crm.Entity, *crm.Record) {
	t.Helper()
	s, err := crm.NewSchema(1, catalog.Entities()...)
	if err != nil {
		t.Fatal(err)
	}
	e, r := s.EntityByID(id), newRecord(id, recordID(2), 16, 2)
	r.Root = recordID(1)
	for pair := range slices.Chunk(values, 2) {
		f, v := e.Field(pair[0]), crm.LinkValue(r.Root)
		if f.Kind != crm.Link {
			if v, err = f.ParseText(pair[1]); err != nil {
				t.Fatal(err)
			}
		}
		r.Cells = append(r.Cells, crm.Cell{Field: f.ID, Value: v, Stamp: r.Stamp})
	}
	slices.SortFunc(r.Cells, func(a, b crm.Cell) int { return int(a.Field) - int(b.Field) })
	return e, r
}

var typicalActivity = []string{"owner", "", "account", "", "contact", "", "kind", "call", "at", "2026-01-31T10:00:00Z", "done", "false",
	"subject", "Quarterly renewal pricing question",
	"body", "Customer asked for renewal pricing and a delivery date, follow up on site visit next week, legal review still waiting"}

// Every row costs time in each write and each bootstrap, so a new index on these entities is a decision.
func TestRows_PerTypicalRecord(t *testing.T) {
	for _, c := range []struct {
		entity         crm.EntityID
		values         []string
		indexes, words int
	}{
		{catalog.Activity, typicalActivity, 10, 23},
		{catalog.Contact, []string{
			"owner", "", "account", "", "first_name", "Anna", "last_name", "Berg",
			"email", "anna@example.com", "phone", "+4930555010",
		}, 7, 7},
		{catalog.Order, []string{"owner", "", "account", "", "contact", "", "number", "ORD-1", "status", "open", "order_date", "2026-01-31"}, 9, 3},
		{catalog.OrderLine, []string{"order", "", "product", "", "line_number", "1", "quantity", "2"}, 3, 0},
	} {
		e, r := typicalRecord(t, c.entity, c.values...)
		n := map[space]int{}
		for _, row := range rowsOf(e, r) {
			n[row.space]++
		}
		if n[spaceIndex] != c.indexes || n[spaceWords] != c.words {
			t.Errorf("%s: %d index rows and %d words, want %d and %d", e.Name, n[spaceIndex], n[spaceWords], c.indexes, c.words)
		}
	}
}

func TestRows_Allocations(t *testing.T) {
	e, r := typicalRecord(t, catalog.Activity, typicalActivity...)
	var m rowMaker
	var rows []row
	if n := testing.AllocsPerRun(100, func() { rows = m.appendRows(rows[:0], e, r) }); n > 5 {
		t.Errorf("%v allocations for the rows of an activity, want at most 5", n)
	}
}

func BenchmarkRows(b *testing.B) {
	e, r := typicalRecord(b, catalog.Activity, typicalActivity...)
	var m rowMaker
	var rows []row
	b.ReportAllocs()
	for b.Loop() {
		rows = m.appendUnsortedRows(rows[:0], e, r)
	}
}

// The splitter for ASCII text must agree with fulltext.WordsOf, by which queries are split.
func FuzzWordSet(f *testing.F) {
	var ascii []byte
	for c := range byte(128) {
		ascii = append(ascii, 'x', c, c/10+'0', c%10+'0', ' ')
	}
	seeds := []string{
		"", "One one ONE, two", "quarterly quarterlies", "Häusler 東京都",
		strings.Repeat("Long", 100) + " x", string(ascii[:320]), string(ascii[320:]),
	}
	for _, text := range seeds {
		f.Add(text)
	}
	var many string
	for i := range 2 * maxWordHeads {
		many += crm.IntegerValue(int64(i)).String() + " "
	}
	f.Add(many + many)
	f.Fuzz(func(t *testing.T, text string) {
		v := crm.TextValue(text)
		s := wordSet{keys: new(arena)}
		s.addValue(v, nil)
		var got, want []string
		for _, r := range s.rows {
			got = append(got, string(r.key[:len(r.key)-len(fulltext.WordEnd)-recordKeySize]))
		}
		for _, w := range fulltext.WordsOf(v) {
			if !slices.Contains(want, w) {
				want = append(want, w)
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("words of %q: -want +got\n%s", text, diff)
		}
	})
}

// A list that is sorted by a field with a sparse index includes the records in which it is null, and the
// index gains their rows when the field becomes required.
func TestList_SortsBySparseIndex(t *testing.T) {
	db := openBaseWithSchema(t)
	coded := account(1, 16, 2, "Coded")
	setCell(coded, accountCode, crm.TextValue("c1"))
	put(t, db, coded, account(2, 16, 2, "Plain"))
	for i, required := range []bool{false, true, false} {
		e := accountEntity()
		e.Fields[4].Required = required
		put(t, db, metadataRecords(crm.Rev(3+i), e)...)
		checkBase(t, db)
		read(t, db, openJournal(t), func(r *Reader) error {
			for _, c := range []struct{ filter, sort, want string }{
				{"", "code", "Coded Plain"},
				{"", "-code", "Coded Plain"},
				{"code == null", "code", "Plain"},
				{`code != "c1"`, "code", "Plain"},
				{`code < "d"`, "code", "Coded"},
			} {
				p, err := r.List(parseList(t, r, "account", c.filter, c.sort))
				var names []string
				for _, rec := range p.Records {
					names = append(names, rec.Value(accountName).Str())
				}
				if got := strings.Join(names, " "); got != c.want || err != nil {
					t.Errorf("required %v: %q by %q = %q, %v; want %q", required, c.filter, c.sort, got, err, c.want)
				}
			}
			return nil
		})
	}
}

func TestRows_TextKeysDoNotAllocate(t *testing.T) {
	key, name := make([]byte, 0, 64), crm.TextValue("Acme Trading AZ")
	if n := testing.AllocsPerRun(10, func() { key = crm.AppendKey(key[:0], name) }); n > 0 {
		t.Errorf("%v allocations for the key of a name, want 0", n)
	}
	if want := crm.AppendKey(nil, crm.TextValue(" ácme trading az")); !slices.Equal(key, want) {
		t.Errorf("got key %q, want %q", key, want)
	}
}

func TestPut_LooksUpANewRecordOnce(t *testing.T) {
	db := openBaseWithSchema(t)
	put(t, db, account(1, 16, 2, "First"))
	update(t, db, func(tx *Tx) error {
		r := account(2, 16, 3, "Second")
		for _, wantOpened := range []int{1, 0} {
			tx.live = nil
			if got, err := tx.Record(r.Entity, r.ID); got != nil || err != nil || len(tx.live) != wantOpened {
				t.Errorf("got %v, %v after opening %d buckets, want no record and %d buckets", got, err, len(tx.live), wantOpened)
			}
		}
		if err := tx.Put(r); err != nil {
			return err
		}
		got, err := tx.Record(r.Entity, r.ID)
		if got == nil {
			t.Error("the record is absent after Put")
		}
		return err
	})
}
