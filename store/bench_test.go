package store

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

const benchDeals = 20_000

// benchBase returns a base with benchDeals deals across 100 accounts.
func benchBase(b *testing.B) *DB {
	db := openBaseWithSchema(b)
	for n := 0; n < benchDeals; n += 5000 {
		var all []*crm.Record
		for i := range 5000 {
			a := account((n+i)%100, 16, 2, fmt.Sprintf("Account %d", (n+i)%100))
			if n == 0 && i < 100 {
				all = append(all, a)
			}
			all = append(all, deal(1000+n+i, a, 2, fmt.Sprintf("Deal %d", n+i), int64(n+i)))
		}
		put(b, db, all...)
	}
	return db
}

func BenchmarkRecord(b *testing.B) {
	db := benchBase(b)
	view(b, db, func(tx *Tx) error {
		for n := 0; b.Loop(); n++ {
			if _, err := tx.Record(entityDeal, recordID(1000+n*7919%benchDeals)); err != nil {
				return err
			}
		}
		return nil
	})
}

func BenchmarkRecordOwnView(b *testing.B) {
	db := benchBase(b)
	for n := 0; b.Loop(); n++ {
		view(b, db, func(tx *Tx) error { _, err := tx.Record(entityDeal, recordID(1000+n*7919%benchDeals)); return err })
	}
}

func BenchmarkList50(b *testing.B) {
	db := benchBase(b)
	for _, c := range []struct{ name, filter, sort string }{
		{"by id", "", ""},
		{"by index", "", "-amount"},
		{"filter and sort by index", `stage == "won"`, "-amount"},
		{"filter by index", `account.name == "Account 7" && amount > "100 EUR"`, "-amount"},
		{"sort in memory", `stage == "won"`, "name"},
	} {
		b.Run(c.name, func(b *testing.B) {
			view(b, db, func(tx *Tx) error {
				s := tx.Schema()
				q := query.List{Entity: s.Entity("deal"), Limit: 50}
				var err error
				if c.filter != "" {
					if q.Where, err = query.Parse(s, q.Entity, c.filter); err != nil {
						return err
					}
				}
				if q.Sort, err = query.ParseSort(q.Entity, c.sort); err != nil {
					return err
				}
				for b.Loop() {
					r, err := NewReader(tx, nil)
					if err != nil {
						return err
					}
					if p, err := r.List(q); err != nil || len(p.Records) != 50 {
						return fmt.Errorf("%d records: %w", len(p.Records), err)
					}
				}
				return nil
			})
		})
	}
}

func BenchmarkSearch(b *testing.B) {
	db := benchBase(b)
	view(b, db, func(tx *Tx) error {
		for b.Loop() {
			r, err := NewReader(tx, nil)
			if err != nil {
				return err
			}
			if hits, err := r.Search("deal 199", nil, 10); err != nil || len(hits) != 10 {
				return fmt.Errorf("%d hits: %w", len(hits), err)
			}
		}
		return nil
	})
}

// BenchmarkSearchMany runs search-as-you-type queries over 500,000 accounts named from a few thousand
// words. The last queries have no exact match.
func BenchmarkSearchMany(b *testing.B) {
	const accounts = 500_000
	db := openBaseWithSchema(b)
	rnd := rand.New(rand.NewPCG(1, 3))
	syllables := strings.Fields("ba be bi bo bu da de di do du ga ge ka ke ko la le li lo lu ma me mi mo na ne ni no ra re ri ro ru sa se si so ta te ti to va ve vi")
	word := func() (w string) {
		for range 2 + rnd.IntN(2) {
			w += syllables[min(rnd.IntN(len(syllables)), rnd.IntN(len(syllables)))]
		}
		return w
	}
	for n := 0; n < accounts; n += 10_000 {
		var all []*crm.Record
		for i := range 10_000 {
			r := account(n+i, 16, 2, word()+" "+word()+" ltd")
			setCell(r, accountPhone, crm.PhoneValue(fmt.Sprintf("+44 20 %04d %04d", (n+i)/10_000, (n+i)%10_000)))
			all = append(all, r)
		}
		put(b, db, all...)
	}
	for _, text := range []string{"b", "bade", "badebi lo", "ltd badebi", "020 0042 1234", "xadebi", "bxdebi", "bxdebi lxdo"} {
		b.Run(text, func(b *testing.B) {
			view(b, db, func(tx *Tx) error {
				for b.Loop() {
					r, err := NewReader(tx, nil)
					if err != nil {
						return err
					}
					if _, err := r.Search(text, nil, 20); err != nil {
						return err
					}
				}
				return nil
			})
		})
	}
}

// BenchmarkScrub measures one scrub of the whole file. ns/step is how long each read transaction stays
// open.
func BenchmarkScrub(b *testing.B) {
	db := benchBase(b)
	steps := 0
	b.SetBytes(fileSize(b, db.Path()))
	for b.Loop() {
		findings, n := scrubRound(b, db.file, 2000)
		if len(findings) > 0 {
			b.Fatal(findings)
		}
		steps += n
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(steps), "ns/step")
}

// BenchmarkPut commits batches without fsync; ns/op is per record. Batch sizes 1, 64 and 1024 model a
// local edit, a feed batch and a bootstrap. digest=off disables digest updates.
func BenchmarkPut(b *testing.B) {
	for _, kind := range []string{"insert", "update"} {
		for _, size := range []int{1, 64, 1024} {
			for _, digest := range []string{"on", "off"} {
				b.Run(fmt.Sprintf("%s/%d/digest=%s", kind, size, digest), func(b *testing.B) {
					db := benchBase(b)
					digestUpdatesDisabled = digest == "off"
					defer func() { digestUpdatesDisabled = false }()
					benchmarkPut(b, db, kind == "update", size)
				})
			}
		}
	}
}

func benchmarkPut(b *testing.B, db *DB, update bool, size int) {
	a := account(1, 16, 2, "A")
	rnd := rand.New(rand.NewPCG(1, 12))
	n := 0
	for b.Loop() {
		if n%size == 0 {
			b.StopTimer()
			var all []*crm.Record
			for i := range size {
				id := 1000 + benchDeals + n + i
				if update {
					id = 1000 + rnd.IntN(benchDeals)
				}
				all = append(all, deal(id, a, crm.Rev(3+n+i), fmt.Sprintf("Deal %d", n+i), int64(n)))
			}
			b.StartTimer()
			put(b, db, all...)
		}
		n++
	}
}
