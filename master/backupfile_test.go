package master

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/test/fsmtest"
)

// backupOf returns a backup file of a database, and its trailer.
func backupOf(tb testing.TB, database []byte) ([]byte, BackupInfo) {
	tb.Helper()
	path := filepath.Join(tb.TempDir(), "base.db")
	if err := os.WriteFile(path, database, 0o600); err != nil {
		tb.Fatal(err)
	}
	db, err := store.Open(path, store.Options{ReadOnly: true})
	if err != nil {
		tb.Fatal(err)
	}
	var b BackupInfo
	err = db.View(func(tx *store.Tx) error {
		b, err = describeBackup(tx, time.Unix(1_700_000_000, 0))
		return err
	})
	if err := errors.Join(err, db.Close()); err != nil {
		tb.Fatal(err)
	}
	return withTrailer(database, b), b
}

// withTrailer appends a trailer whose size and checksum match the database, so that a change can be
// detected only by checking the contents.
func withTrailer(database []byte, b BackupInfo) []byte {
	sum := sha256.Sum256(database)
	b.Size, b.SHA256 = int64(len(database)), hex.EncodeToString(sum[:])
	return b.appendTrailer(bytes.Clone(database))
}

// patched returns a copy of b with patch written at an offset, or nil if that changes nothing.
func patched(b []byte, at uint32, patch []byte) []byte {
	i := int(at % uint32(len(b)))
	out := bytes.Clone(b)
	copy(out[i:], patch)
	if bytes.Equal(out, b) {
		return nil
	}
	return out
}

// FuzzVerifyBackup modifies backup files, with and without recomputing the checksums. VerifyBackup must
// never crash, and must reject a file that fails its checksums or whose state does not match its trailer.
func FuzzVerifyBackup(f *testing.F) {
	database := fsmtest.Database(f, 12)
	backup, info := backupOf(f, database)
	f.Add(uint32(0), []byte("garbage"), false)
	f.Add(uint32(len(backup)-5), []byte{0xff}, false)
	f.Add(uint32(len(backup)-9), []byte{0xff, 0xff, 0xff, 0xff}, false)
	f.Add(uint32(info.Size), []byte(`{"format":1,"size":-1}`), false)
	f.Add(uint32(4096), []byte{0xff, 1, 2}, true)
	f.Add(uint32(3*4096+8), []byte{1, 0, 0xff, 0xff}, true)
	f.Fuzz(func(t *testing.T, at uint32, patch []byte, rechecksum bool) {
		var b []byte
		if rechecksum {
			if b = patched(database, at, patch); b != nil {
				b = withTrailer(b, info)
			}
		} else {
			b = patched(backup, at, patch)
		}
		if b == nil {
			return
		}
		path := filepath.Join(t.TempDir(), "b.db")
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := VerifyBackup(t.Context(), path)
		switch {
		case crm.CodeOf(err) == crm.CodeInternal:
			t.Errorf("got internal error %v, want a corruption error", err)
		case err == nil && !rechecksum:
			t.Errorf("a modified file passed verification: %+v", got)
		case err == nil && got.StateHash != info.StateHash:
			t.Errorf("a modified state passed verification: %+v", got)
		}
	})
}
