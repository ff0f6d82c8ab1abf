package store

import (
	"errors"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// compareOverlaySummary compares the summary and the count of accounts with scans.
func compareOverlaySummary(t *testing.T, r *Reader) error {
	t.Helper()
	territories, live := map[crm.TerritoryID]int{}, 0
	for rec, err := range r.overlay.overlayRecords(nil) {
		if err != nil {
			return err
		}
		territories[rec.Territory]++
	}
	for _, err := range r.Scan(r.Schema().EntityByID(entityAccount)) {
		if err != nil {
			return err
		}
		live++
	}
	withOverlaySummary(r, func(s *overlaySummary) {
		if !maps.Equal(s.territories, territories) {
			t.Fatalf("got the territories %v, want %v", s.territories, territories)
		}
	})
	n, err := r.Count(entityAccount)
	if n != live {
		t.Fatalf("counted %d accounts, want %d", n, live)
	}
	return err
}

func TestOverlaySummary_FollowsChangesWithoutScanning(t *testing.T) {
	const backlog, steps = 300, 100
	db, j, rnd := openBaseWithSchema(t), openJournal(t), rand.New(rand.NewPCG(1, 2))
	randomAccount := func(step int) *crm.Record {
		rec := account(rnd.IntN(8), crm.FirstTerritory+crm.TerritoryID(rnd.IntN(5)), crm.Rev(2+step), "Acme")
		rec.Deleted = rnd.IntN(3) == 0
		return rec
	}
	errRollback := errors.New("roll back")
	edit := func(result error, fn func(*JournalTx, *crm.Schema) error) {
		err := j.Update(func(jtx *JournalTx) error {
			view(t, db, func(tx *Tx) error {
				r, err := NewReader(tx, jtx)
				return errors.Join(err, fn(jtx, tx.Schema()), compareOverlaySummary(t, r))
			})
			return result
		})
		if !errors.Is(err, result) {
			t.Fatal(err)
		}
	}
	edit(nil, func(jtx *JournalTx, s *crm.Schema) (err error) {
		for i := range backlog {
			err = errors.Join(err, jtx.PutOverlay(s, account(i, crm.FirstTerritory, 1, "Acme")))
		}
		return err
	})
	read(t, db, j, func(r *Reader) error { return compareOverlaySummary(t, r) })
	before := j.memos.summary.reads
	for step := range steps {
		rec, result := randomAccount(step), []error{nil, nil, errRollback}[rnd.IntN(3)]
		switch rnd.IntN(3) {
		case 0:
			put(t, db, rec)
		case 1:
			edit(result, func(jtx *JournalTx, s *crm.Schema) error { return jtx.PutOverlay(s, rec) })
		case 2:
			edit(result, func(jtx *JournalTx, s *crm.Schema) error { return jtx.DropOverlay(s, rec.Entity, rec.ID) })
		}
		if rnd.IntN(2) == 0 {
			read(t, db, j, func(r *Reader) error { return compareOverlaySummary(t, r) })
		}
	}
	if reads := j.memos.summary.reads - before; reads > 5*steps {
		t.Errorf("%d changes read %d pending records, want at most 5 for each", steps, reads)
	}
}
