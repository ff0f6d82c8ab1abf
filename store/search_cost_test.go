package store

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/internal/fulltext"
)

// TestSearchSkipsCommonWord checks that a search does not read all index rows of a word that is far more
// common than another, and still finds the records that have both.
func TestSearchSkipsCommonWord(t *testing.T) {
	const rare, wordsEach = maxDirectMatchRecords + 1, 100
	db := openBaseWithSchema(t)
	common := ""
	for n := range wordsEach {
		common += fmt.Sprintf(" ltd%d", n)
	}
	all := []*crm.Record{account(0, 16, 2, "zebra ltdz")}
	for n := 1; n < rare; n++ {
		all = append(all, account(n, 16, 2, "zebra"))
	}
	for n := range rare * wordRowsPerRecordMatch / wordsEach * 5 / 4 {
		all = append(all, account(rare+n, 16, 2, common))
	}
	put(t, db, all...)
	read(t, db, openJournal(t), func(r *Reader) error {
		var zebras matchList
		s := newSearcher(r, nil, 10)
		s.searchTerm(fulltext.Term{"zebra"}, &zebras)
		if _, ok := s.narrowByIndex(fulltext.Term{"ltd"}, zebras.bestScores(), rare*wordRowsPerRecordMatch); ok {
			t.Error("all rows of the common word were read")
		}
		hits, err := r.Search("zebra ltd", nil, 10)
		if len(hits) != 1 || hits[0].Record.ID != recordID(0) {
			t.Errorf("got %v, want only the first account", hits)
		}
		return err
	})
}

// A search reads only a few of its long candidates, and matches the others through the index.
func TestSearchLongTexts(t *testing.T) {
	const records, size = 60, 200_000
	db := openBaseWithSchema(t)
	for n := range records {
		a := account(n, 16, 2, "Acme")
		text := strings.Repeat("word ", size/5) + []string{"red green", "red blue", "green blue", "red green blue"}[n%4]
		setCell(a, accountCity, crm.TextValue(text))
		put(t, db, a)
	}
	read(t, db, openJournal(t), func(r *Reader) error {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		hits, err := r.Search("acme word red green blu", nil, records)
		if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > records*size*3/4 {
			t.Errorf("allocated %d bytes for %d bytes of text", after.TotalAlloc-before.TotalAlloc, records*size)
		}
		if len(hits) != records/4 {
			t.Errorf("got %d hits, want %d", len(hits), records/4)
		}
		for _, h := range hits {
			if want := scoreTitleWhole + 3*scoreOtherWhole + scoreOther; h.Score != want {
				t.Errorf("got score %d, want %d", h.Score, want)
			}
		}
		return err
	})
}
