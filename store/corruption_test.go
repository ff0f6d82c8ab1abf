package store

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// corruptPages overwrites every page of an open file except the two meta pages.
func corruptPages(t *testing.T, path string) {
	t.Helper()
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	metaPages := 2 * os.Getpagesize()
	_, err = f.WriteAt(bytes.Repeat([]byte{0xee}, len(raw)-metaPages), int64(metaPages))
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

// When both files are being read, the error must name the corrupt one, because the base may be deleted but
// the journal must not be.
func TestGuard_NamesTheDamagedFile(t *testing.T) {
	for _, corruptFile := range []string{"journal", "base"} {
		t.Run(corruptFile, func(t *testing.T) {
			db, j := openBaseWithSchema(t), openJournal(t)
			put(t, db, account(1, 16, 2, "Mayer"))
			view(t, db, func(tx *Tx) error {
				updateJournal(t, j, func(jtx *JournalTx) error {
					return jtx.PutOverlay(tx.Schema(), account(2, 16, crm.Pending, "Häusler"))
				})
				return nil
			})
			path := map[string]string{"journal": j.Path(), "base": db.Path()}[corruptFile]
			corruptPages(t, path)
			err := j.View(func(jtx *JournalTx) error {
				return db.View(func(tx *Tx) error {
					rd, err := NewReader(tx, jtx)
					if err != nil {
						return err
					}
					_, err = rd.Record(entityAccount, recordID(1))
					return err
				})
			})
			if e, ok := errors.AsType[*crm.Error](err); !ok || e.Code != crm.CodeCorrupt || e.Item != path {
				t.Errorf("got %v, want a corruption error for %s", err, path)
			}
		})
	}
}
