package server_test

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

// A restore must not replace data that is newer than the backup, unless that data is quarantined.
func TestCheckNoNewerData(t *testing.T) { servertest.InVirtualTime(t, testCheckNoNewerData) }

func testCheckNoNewerData(t *testing.T) {
	s, backup := newStoppedMaster(t)
	// A starting node makes edits of its own, so its database may already be newer than the backup. To get a
	// database at exactly the backup's revision, copy the backup.
	atBackupRev := s
	atBackupRev.Dir = cloneDir(t, s.Dir)
	contents, err := os.ReadFile(backup)
	must(t, err)
	must(t, os.WriteFile(atBackupRev.Path("master.db"), contents, 0o600))
	// Make sure that it opens, because CheckNoNewerData accepts any file that it cannot open.
	db, err := store.Open(atBackupRev.Path("master.db"), store.Options{ReadOnly: true})
	must(t, err)
	must(t, db.Close())
	must(t, recovery.CheckNoNewerData(atBackupRev, backup))

	m := servertest.Start(t, s)
	servertest.Eventually(t, func() error {
		_, err := m.Client.Territories().Add(t.Context(), "north", "North", 0)
		return err
	})
	write := func(w io.Writer) error { return m.WriteSnapshot(t.Context(), w) }
	laterBackup, err := server.SaveBackup(t.Context(), filepath.Join(t.TempDir(), "later.db"), write)
	must(t, err)
	must(t, m.Master().AnnounceBackup(t.Context(), laterBackup))
	m.Stop()
	err = recovery.CheckNoNewerData(s, backup)
	recoverAdvice := "`tradepost operator raft recover` to keep them"
	restoreAdvice := fmt.Sprintf("ends at rev %d, as", laterBackup.Rev)
	if crm.CodeOf(err) != recovery.CodeNewerData ||
		!strings.Contains(err.Error(), recoverAdvice) || !strings.Contains(err.Error(), restoreAdvice) {
		t.Errorf("newer records: got %v, want newer_data with advice to recover or restore the later backup", err)
	}
	must(t, os.WriteFile(s.Path("quarantined"), nil, 0o600))
	if err := recovery.CheckNoNewerData(s, backup); err != nil {
		t.Errorf("quarantined newer records: got %v, want nil", err)
	}
	must(t, os.Remove(s.Path("quarantined")))
	_, err = recovery.Restore(t.Context(), s, backup, servertest.Env())
	must(t, err)
	err = recovery.CheckNoNewerData(s, backup)
	if crm.CodeOf(err) != recovery.CodeNewerData || !strings.Contains(err.Error(), "start it with `tradepost serve`") {
		t.Errorf("already restored from this backup: got %v, want newer_data with advice to start the node", err)
	}
}
