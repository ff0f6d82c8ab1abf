package dedupe

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

func TestNormalize(t *testing.T) {
	checkSame := func(name string, normalize func(string) string, list ...string) {
		for _, s := range list[1:] {
			if a, b := normalize(list[0]), normalize(s); a != b || a == "" {
				t.Errorf("%s: %q normalizes to %q and %q to %q, want the same non-empty result", name, list[0], a, s, b)
			}
		}
	}
	checkSame("company", NormalizeName, "Häusler & Söhne G.m.b.H.", "SOHNE, Hausler GmbH", "Häusler Söhne", "Häusler und Söhne GmbH & Co. KG")
	checkSame("company", NormalizeName, "Costa e Filhos, Lda.", "Filhos & Costa", "costa filhos lda")
	checkSame("company", NormalizeName, "Société Générale S.A.", "SOCIETE GENERALE")
	checkSame("person", NormalizePersonName, "Reis, Ana", "ana  REIS", "Ana Réis")
	checkSame("phone", PhoneSuffix, "+351 21 000 01 00", "021 0000100", "00351-21-000-0100", "(21) 000 0100")
	checkSame("registration", NormalizeIdentifier, "PT 123-456.789", "pt123456789")
	checkSame("domain", Domain, "https://www.Acme.example/about", "acme.example")
	street := func(s string) string { return NormalizeAddress(crm.PostalAddress{Street: s, PostalCode: "1010 Wien"}) }
	checkSame("address", street, "Ringstraße 5", "Ringstrasse 5", "ringstr. 5")
	if got := NormalizeName("GmbH & Co. KG"); got == "" {
		t.Error("NormalizeName returned an empty string for a name that has only legal forms")
	}
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{"muller", "mueller", true},
		{"reisz", "riesz", true},
		{"meier", "mayer", false},
		{"costa", "costa", true},
		{"ana", "ann", false},
		{"porto", "lisboa", false},
	} {
		if got := withinOneEdit(c.a, c.b); got != c.want {
			t.Errorf("withinOneEdit(%q, %q) = %v", c.a, c.b, got)
		}
	}
}

// A memIndex is an Index backed by a slice.
type memIndex struct {
	schema  *crm.Schema
	records []*crm.Record
}

func newMemIndex(tb testing.TB) *memIndex {
	tb.Helper()
	s, err := crm.NewSchema(1, catalog.Entities()...)
	if err != nil {
		tb.Fatal(err)
	}
	return &memIndex{schema: s}
}

func (b *memIndex) Schema() *crm.Schema { return b.schema }

func (b *memIndex) Having(e *crm.Entity, f *crm.Field, v crm.Value) iter.Seq2[*crm.Record, error] {
	if f.Kind == crm.Encrypted { // a store does not index encrypted fields
		return func(yield func(*crm.Record, error) bool) { yield(nil, errors.New("records by "+f.Name)) }
	}
	key := f.EqualityKey(v)
	return b.where(func(r *crm.Record) bool {
		return r.Entity == e.ID && f.EqualityKey(r.Value(f.ID)) == key
	})
}

func (b *memIndex) where(ok func(*crm.Record) bool) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		for _, r := range b.records {
			if ok(r) && !yield(r, nil) {
				return
			}
		}
	}
}

// add creates a record from alternating field names and values.
func (b *memIndex) add(tb testing.TB, entity string, words ...string) *crm.Record {
	tb.Helper()
	e := b.schema.Entity(entity)
	r := &crm.Record{Entity: e.ID, ID: crm.RecordID{6: 0x70, 8: 0x80, 14: byte(len(b.records) >> 8), 15: byte(len(b.records) + 1)}}
	for i := 0; i < len(words); i += 2 {
		f := e.Field(words[i])
		v, err := f.ParseText(words[i+1])
		if err != nil {
			tb.Fatal(err)
		}
		r.Cells = append(r.Cells, crm.Cell{Field: f.ID, Value: v})
	}
	slices.SortFunc(r.Cells, func(a, b crm.Cell) int { return int(a.Field) - int(b.Field) })
	b.records = append(b.records, r)
	return r
}

func TestCompare(t *testing.T) {
	b := newMemIndex(t)
	for _, c := range []struct {
		entity          string
		a, b            []string
		likely, certain bool
	}{
		{"account", []string{"name", "Acme Ltd", "email", "a@acme.example"}, []string{"name", "ACME", "email", "A@acme.example"}, true, true},
		{"account", []string{"name", "Acme Ltd", "phone", "+351 21 000 01 00"}, []string{"name", "ACME", "phone", "021 000 0100"}, true, true},
		{"account", []string{"name", "Acme Ltd"}, []string{"name", "ACME"}, true, false},
		{"account", []string{"name", "Acme Ltd", "email", "info@port.example"}, []string{"name", "Harbour", "email", "info@port.example"}, false, false},
		{"contact", []string{"last_name", "Reis"}, []string{"last_name", "Reis"}, false, false},
		{"contact",
			[]string{"last_name", "Reis", "email", "r@x.example"},
			[]string{"last_name", "Reis", "first_name", "Ana", "email", "r@x.example"}, true, false},
		{"contact", []string{"last_name", "Reis", "phone", "+351 21 000 01 00"}, []string{"last_name", "Reis", "mobile_phone", "+351210000100"}, true, false},
		{"contact",
			[]string{"last_name", "Reis", "email", "r@x.example", "birthdate", "1990-01-01"},
			[]string{"last_name", "Reis", "email", "r@x.example", "birthdate", "1960-01-01"}, false, false},
		{"contact", []string{"last_name", "Reis", "email", "r@x.example"}, []string{"last_name", "Pinto", "email", "r@x.example"}, false, false},
	} {
		sim := Compare(b.schema.Entity(c.entity), b.add(t, c.entity, c.a...), b.add(t, c.entity, c.b...))
		if sim.Score >= MinLikelyScore != c.likely || sim.Certain != c.certain {
			t.Errorf("%v and %v: %+v, want likely %v, certain %v", c.a, c.b, sim, c.likely, c.certain)
		}
	}
}

// The masters merge certain matches automatically, so a pair that could be two different customers must
// not be certain.
func TestCompare_AmbiguousPairsAreNotCertain(t *testing.T) {
	b := newMemIndex(t)
	ana := []string{"first_name", "Ana", "last_name", "Reis", "email", "ana.reis@x.example"}
	anaWith := func(more ...string) []string { return append(slices.Clone(ana), more...) }
	switchboard := []string{"first_name", "Ana", "last_name", "Reis", "phone", "+351 21 000 01 00"}
	for _, c := range []struct {
		name, entity string
		a, b         []string
		certain      bool
	}{
		{"sister companies at one switchboard", "account",
			[]string{"name", "Muller GmbH", "phone", "+49 30 1234567"},
			[]string{"name", "Muller GmbH & Co. KG", "phone", "+49 30 1234567"}, false},
		{"two shops of a chain", "account",
			[]string{"name", "Subs", "email", "info@subs.example", "billing_address", "Main St 1, Dublin, 1"},
			[]string{"name", "Subs", "email", "info@subs.example", "billing_address", "Quay 9, Cork, 2"}, false},
		{"two shops with different phone numbers", "account",
			[]string{"name", "Subs", "email", "info@subs.example", "phone", "+353 1 000 0001"},
			[]string{"name", "Subs", "email", "info@subs.example", "phone", "+353 1 000 0002"}, false},
		{"namesakes in a large company", "contact", switchboard, switchboard, false},
		{"namesakes with a shared company email", "contact",
			append(slices.Clone(switchboard), "email", "info@bank.example"),
			append(slices.Clone(switchboard), "email", "info@bank.example"), false},
		{"a couple", "contact", []string{"last_name", "Reis", "email", "reis@x.example"}, []string{"last_name", "Reis", "email", "reis@x.example"}, false},
		{"father and son", "contact", anaWith(), anaWith("suffix", "Jr."), false},
		{"people at different companies", "contact", anaWith("account", crm.RecordID{1}.String()), anaWith("account", crm.RecordID{2}.String()), false},
		{"one person", "contact", anaWith("phone", "+351 21 000 01 00"), anaWith("title", "Buyer"), true},
		{"one company", "account",
			[]string{"name", "Costa e Filhos, Lda.", "phone", "+351 21 000 01 00"},
			[]string{"name", "Costa & Filhos Lda", "phone", "21 000 01 00"}, true},
	} {
		sim := Compare(b.schema.Entity(c.entity), b.add(t, c.entity, c.a...), b.add(t, c.entity, c.b...))
		if sim.Certain != c.certain || sim.Score < MinLikelyScore {
			t.Errorf("%s: %+v, want certain %v", c.name, sim, c.certain)
		}
	}
}

func TestFind_BestFirst(t *testing.T) {
	b := newMemIndex(t)
	for range 3 {
		b.add(t, "account", "name", "Harbour")
	}
	b.add(t, "account", "name", "ACME")
	certain := b.add(t, "account", "name", "Acme Ltd", "email", "a@acme.example")
	got, err := Find(b, b.add(t, "account", "name", "Acme", "email", "a@acme.example", "tax_id", "PT 501 964 843"))
	if err != nil || len(got) != 2 || got[0].Record != certain || !got[0].Certain {
		t.Fatalf("Find = %+v, %v, want 2 candidates with the certain match first", got, err)
	}
	if got, err := Find(b, b.add(t, "order", "currency", "EUR")); len(got) > 0 || err != nil {
		t.Errorf("Find for an order = %v, %v, want no candidates", got, err)
	}
}

func (b *memIndex) source(e *crm.Entity, count int) Source {
	return Source{Entity: e, Count: count, Scan: b.where(func(r *crm.Record) bool { return r.Entity == e.ID }),
		Record: func(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
			for r, err := range b.where(func(r *crm.Record) bool { return r.Entity == e && r.ID == id }) {
				return r, err
			}
			return nil, nil
		}}
}

// Scan finds the same pairs as a brute-force comparison, with any number of passes.
func TestScan_FindsEachPairOnce(t *testing.T) {
	b := newMemIndex(t)
	e := b.schema.Entity("contact")
	for i := range 120 {
		// Too many records share this email for Scan to group by it.
		words := []string{"last_name", fmt.Sprintf("Reis%x", (i%50+7)*7919*104729), "email", "info@all.example"}
		if i%7 == 0 {
			words = append(words, "phone", fmt.Sprintf("+351 21 000 %04d", i%49))
		}
		b.add(t, "contact", words...)
	}
	want := map[string]bool{}
	for i, x := range b.records {
		for _, y := range b.records[:i] {
			if Compare(e, y, x).Score >= MinLikelyScore {
				want[y.ID.String()+x.ID.String()] = true
			}
		}
	}
	if len(want) < 50 {
		t.Fatalf("test data has %d duplicate pairs, want at least 50", len(want))
	}
	for _, count := range []int{len(b.records), maxKeys} {
		got := map[string]bool{}
		for p, err := range Scan(t.Context(), b.source(e, count)) {
			k := p.A.ID.String() + p.B.ID.String()
			if err != nil || got[k] {
				t.Fatalf("Scan repeated pair %s or failed: %v", k, err)
			}
			got[k] = true
		}
		if len(got) != len(want) {
			t.Errorf("count %d: %d pairs, want %d", count, len(got), len(want))
		}
	}
}

// Comparing all records is slow and holds a read transaction open, so it must stop when the request is canceled.
func TestScan_StopsOnCancel(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	readCount := 0
	records := func(yield func(*crm.Record, error) bool) {
		for readCount < 100 && yield(&crm.Record{}, nil) {
			readCount++
			cancel()
		}
	}
	var last error
	for _, err := range Scan(ctx, Source{Entity: newMemIndex(t).schema.Entity("contact"), Scan: records}) {
		last = err
	}
	if readCount != 1 || !errors.Is(last, context.Canceled) {
		t.Errorf("read %d records with error %v, want 1 and context.Canceled", readCount, last)
	}
}
