package master

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/test/fsmtest"
)

// A master that is not in the backup would be the only member of a cluster that rejects its edits.
func TestRestoration_RejectsNodeMissingFromBackup(t *testing.T) {
	from, database := filepath.Join(t.TempDir(), "backup"), fsmtest.Database(t, 1)
	err := os.WriteFile(from, database, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	restore := func(n crm.NodeID) error {
		restoration := Restoration{
			From:          from,
			Size:          int64(len(database)),
			Dir:           t.TempDir(),
			Node:          n,
			RaftAddress:   "m9:7400",
			Now:           time.Now(),
			Rand:          rand.Reader,
			BackupTakenAt: time.Now(),
		}
		_, err := restoration.Run(t.Context())
		return err
	}
	err = restore(9)
	wantCode(t, err, crm.CodeForbidden)
	if !strings.Contains(err.Error(), "[1]") {
		t.Errorf("the error does not list the known masters: %v", err)
	}
	if err := restore(1); err != nil {
		t.Errorf("a master that the backup lists: %v", err)
	}
}
