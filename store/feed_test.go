package store

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestChangesAfter_CoversAllTerritories(t *testing.T) {
	const lastRev = 20
	db := openBaseWithSchema(t)
	for rev := crm.Rev(2); rev <= lastRev; rev++ {
		a := account(int(rev), crm.TerritoryID(16+rev%4), rev, "Account")
		a.Deleted = rev%3 == 0
		put(t, db, a)
	}
	view(t, db, func(tx *Tx) error {
		for since := crm.Rev(1); since <= lastRev; since++ {
			var got, want []crm.Rev
			for e, err := range tx.ChangesAfter(since) {
				if err != nil {
					return err
				}
				if got = append(got, e.Rev); e.ID != recordID(int(e.Rev)) || e.Deleted != (e.Rev%3 == 0) {
					t.Errorf("since %d: wrong entry %+v", since, e)
				}
			}
			for rev := since + 1; rev <= lastRev; rev++ {
				want = append(want, rev)
			}
			if slices.Sort(got); !slices.Equal(got, want) {
				t.Errorf("since %d: revisions %v, want %v", since, got, want)
			}
		}
		return nil
	})
}
