package store

import (
	"errors"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"
)

// If the file cannot be reopened after compaction because another process has it open, it recovers once
// that process closes it.
func TestCompact_RecoversFromFailedReopen(t *testing.T) {
	for name, recoverOp := range map[string]func(*Journal) error{
		"a write": func(j *Journal) error {
			return j.Update(func(tx *JournalTx) error { return tx.SetMeta("x", []byte{1}) })
		},
		"RecoverSync": func(j *Journal) error { return j.RecoverSync() },
	} {
		t.Run(name, func(t *testing.T) {
			dir := makeDiskDir(t)
			path := filepath.Join(dir, "journal.db")
			armed := false
			var otherHandle *bolt.DB
			j, err := OpenJournal(path, Options{Disk: &Disk{Sync: func(synced string) (err error) {
				if synced == dir && armed {
					armed = false
					otherHandle, err = bolt.Open(path, 0o600, &bolt.Options{ReadOnly: true})
				}
				return err
			}}})
			if err != nil {
				t.Fatal(err)
			}
			defer j.Close()
			armed = true
			if err := j.Compact(); err == nil || otherHandle == nil {
				t.Fatalf("Compact = %v, want an error while the file is open elsewhere", err)
			}
			if err := errors.Join(otherHandle.Close(), recoverOp(j)); err != nil {
				t.Error(err)
			}
			if err := j.View(func(*JournalTx) error { return nil }); err != nil {
				t.Error(err)
			}
			if err := j.Update(func(tx *JournalTx) error { return tx.SetMeta("y", []byte{1}) }); err != nil {
				t.Error(err)
			}
		})
	}
}
