package store

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// crashCopy copies an open file and its log, as a kill would leave them, and returns the copy's path. The log must be
// too short for a checkpoint to be running.
func crashCopy(t *testing.T, f *file) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Dir(f.Path()))); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, filepath.Base(f.Path()))
}

// openLoggedBase opens a base file with a write-ahead log that holds its schema and the account Acme.
func openLoggedBase(t *testing.T) *DB {
	t.Helper()
	db, err := Open(filepath.Join(t.TempDir(), "master.db"), Options{WriteAheadLog: true, NoSync: true, InitialMmap: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	put(t, db, metadataRecords(1, accountEntity())...)
	put(t, db, account(1, crm.FirstTerritory, 2, "Acme"))
	return db
}

func TestLog_OfABaseIsReadByEveryOpener(t *testing.T) {
	db := openLoggedBase(t)
	for name, o := range map[string]Options{"read-only": {ReadOnly: true}, "with a log": {WriteAheadLog: true}, "without a log": {}} {
		path := crashCopy(t, db.file)
		reopened, err := Open(path, o)
		if err != nil {
			t.Fatal(err)
		}
		checkBase(t, reopened)
		if got := accountNames(t, reopened); got != "Acme" {
			t.Errorf("%s: the accounts are %q", name, got)
		}
		err = reopened.Close()
		if _, statErr := os.Stat(LogPaths(path)[0]); err != nil || o.ReadOnly != (statErr == nil) {
			t.Errorf("%s: close: %v; the log afterward: %v", name, err, statErr)
		}
	}
}

func TestLog_ACopyIsCompleteOrRefused(t *testing.T) {
	db := openLoggedBase(t)
	var image bytes.Buffer
	copyImage := func(tx *Tx) error { _, err := tx.WriteTo(&image); return err }
	if err := db.View(copyImage); err == nil {
		t.Fatal("a plain read transaction copied the file without its log")
	}
	tx, err := db.BeginCopy()
	if err != nil {
		t.Fatal(err)
	}
	put(t, db, account(2, crm.FirstTerritory, 3, "Later"))
	path := filepath.Join(t.TempDir(), "copy.db")
	if err := errors.Join(tx.Finish(copyImage), os.WriteFile(path, image.Bytes(), 0o600), db.Replace(path)); err != nil {
		t.Fatal(err)
	}
	put(t, db, account(3, crm.FirstTerritory, 3, "Newer"))
	if got := accountNames(t, openBaseAt(t, crashCopy(t, db.file))); got != "Acme Newer" {
		t.Errorf("after the file was replaced by its copy, the accounts are %q", got)
	}
}

func TestLog_WipeRemovesDeletedBytes(t *testing.T) {
	db := openLoggedBase(t)
	for _, v := range [][]byte{[]byte("a secret"), nil} {
		update(t, db, func(tx *Tx) error { return tx.SetMeta("note", v) })
	}
	holdsSecret := func() bool {
		segments := LogPaths(db.Path())
		return slices.ContainsFunc(append(segments[:], db.Path()), func(path string) bool {
			data, _ := os.ReadFile(path) // a segment may be missing
			return bytes.Contains(data, []byte("a secret"))
		})
	}
	before := holdsSecret()
	if err := db.Wipe(t.Context()); err != nil || !before || holdsSecret() {
		t.Errorf("wipe: %v; the files hold the secret before: %v, after: %v", err, before, holdsSecret())
	}
}

func TestLog_OfAJournalSurvivesACrash(t *testing.T) {
	j := openJournal(t)
	updateJournal(t, j, func(tx *JournalTx) error { return errors.Join(tx.Append(entry(1)), tx.Append(entry(2))) })
	checkpoint(t, j.file)
	updateJournal(t, j, func(tx *JournalTx) error { _, err := tx.Confirm(1, 1); return err })
	j, err := OpenJournal(crashCopy(t, j.file), Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	checkJournal(t, openBase(t), j)
	updateJournal(t, j, func(tx *JournalTx) error {
		n, err := tx.Pending()
		if n != 1 {
			t.Errorf("the outbox has %d entries, want 1", n)
		}
		return err
	})
}
