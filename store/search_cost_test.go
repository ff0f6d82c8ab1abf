package store

import (
	"fmt"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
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
		r.searchTerm(term{"zebra"}, r.entitySet(nil), &zebras)
		if _, ok := r.narrowByIndex(term{"ltd"}, zebras.bestScores()); ok {
			t.Error("all rows of the common word were read")
		}
		hits, err := r.Search("zebra ltd", nil, 10)
		if len(hits) != 1 || hits[0].Record.ID != recordID(0) {
			t.Errorf("got %v, want only the first account", hits)
		}
		return err
	})
}
