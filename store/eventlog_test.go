package store

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// appendUpdates logs one update of r at each revision from first to last, in one transaction.
func appendUpdates(t *testing.T, db *DB, r *crm.Record, first, last crm.Rev) {
	t.Helper()
	err := db.Update(func(tx *Tx) (err error) {
		for rev := first; rev <= last && err == nil; rev++ {
			err = tx.AppendEvent(&Event{EventPosition: EventPosition{Rev: rev}, Kind: EventUpdated, Record: r.Ref(), Fields: []crm.FieldID{accountName}})
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestEventLog_DropsTheOldestEventsAndRefusesAGap(t *testing.T) {
	for _, wal := range []bool{false, true} {
		t.Run(fmt.Sprint("wal=", wal), func(t *testing.T) {
			db, err := Open(t.TempDir()+"/base.db", Options{NoSync: true, InitialMmap: 1 << 20, MaxEvents: 3, WriteAheadLog: wal})
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			acme := account(1, 16, 2, "Acme")
			put(t, db, append(metadataRecords(1, accountEntity()), acme)...)
			appendUpdates(t, db, acme, 3, 7)
			appendUpdates(t, db, acme, 8, 8)
			appendUpdates(t, db, acme, 9, 10)
			view(t, db, func(tx *Tx) error {
				log := tx.reader.Events()
				if _, err := log.Read(EventPosition{Rev: 6}, nil, 10); !errors.Is(err, ErrEventsTrimmed) {
					t.Errorf("read after revision 6: got %v, want ErrEventsTrimmed", err)
				}
				start, err := log.Start()
				if err != nil {
					return err
				}
				page, err := log.Read(start, nil, 10)
				var got []crm.Rev
				for _, ev := range page.Events {
					got = append(got, ev.Rev)
				}
				if first, _ := tx.topBucket(bucketEvents).Cursor().First(); !slices.Equal(got, []crm.Rev{8, 9, 10}) || eventPositionAt(first).Rev != 8 {
					t.Errorf("got revisions %v and first row %x, want 8 to 10", got, first)
				}
				return err
			})
		})
	}
}

func TestEventLog_LimitsTheEventsThatItSkips(t *testing.T) {
	db := openBaseWithSchema(t)
	appendUpdates(t, db, account(1, 16, 2, "Acme"), 1, maxEventsExamined+1)
	view(t, db, func(tx *Tx) error {
		page, err := tx.reader.Events().Read(EventPosition{}, []*crm.Entity{dealEntity()}, 10)
		if len(page.Events) > 0 || !page.More || page.Next.Rev != maxEventsExamined {
			t.Errorf("got %+v, want an empty page that ends at revision %d and has more", page, maxEventsExamined)
		}
		return err
	})
}

func TestDecodeEvent_RejectsTruncatedRows(t *testing.T) {
	ev := Event{Kind: EventCreated, Actor: "ana", To: Ownership{Territory: 16}}
	row := appendEvent(nil, &ev)
	for n := range row {
		if _, err := decodeEvent(ev.key(), row[:n]); err == nil {
			t.Errorf("%d of %d bytes were decoded", n, len(row))
		}
	}
}
