package server

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/store"
)

// A backup does not replace records that go on where it ends, unless these cannot
// be trusted.
func TestNoNewer(t *testing.T) { inVirtualTime(t, testNoNewer) }

func testNoNewer(t *testing.T) {
	s, backup := newStopped(t)
	// A starting node makes edits of its own, possibly after the backup. Only the backup's
	// own contents are certain to end at its revision.
	same := s
	same.Dir = clone(t, s.Dir)
	contents, err := os.ReadFile(backup)
	must(t, err)
	must(t, os.WriteFile(same.Path("master.db"), contents, 0o600))
	db, err := store.Open(same.Path("master.db"), store.Options{ReadOnly: true}) // NoNewer accepts any file it cannot open
	must(t, err)
	must(t, db.Close())
	must(t, recovery.NoNewer(same, backup))

	m := run(t, s)
	eventually(t, func() error {
		_, err := m.api.Create(t.Context(), "territory", api.Fields{"code": "north", "name": "North"}, 0)
		return err
	})
	later, err := SaveBackup(t.Context(), filepath.Join(t.TempDir(), "later.db"), func(w io.Writer) error { return m.writeBackup(t.Context(), w) })
	must(t, err)
	must(t, m.Master().Announce(t.Context(), later))
	m.stop()
	err = recovery.NoNewer(s, backup)
	if crm.CodeOf(err) != recovery.CodeNewerHere || !strings.Contains(err.Error(), "`tradepost operator raft recover` keeps them") || !strings.Contains(err.Error(), fmt.Sprintf("ends at rev %d, as", later.Rev)) {
		t.Errorf("newer records: %v", err)
	}
	must(t, os.WriteFile(s.Path("distrusted"), nil, 0o600))
	if err := recovery.NoNewer(s, backup); err != nil {
		t.Errorf("newer records that are distrusted: %v", err)
	}
	must(t, os.Remove(s.Path("distrusted")))
	_, err = recovery.Restore(t.Context(), s, backup, quiet)
	must(t, err)
	if err := recovery.NoNewer(s, backup); crm.CodeOf(err) != recovery.CodeNewerHere || !strings.Contains(err.Error(), "`tradepost serve` runs it") {
		t.Errorf("it was restored from there: %v", err)
	}
}
