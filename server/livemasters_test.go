package server_test

import (
	"context"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// The check lists the masters that are still running. It finds them in the master's database or, if that
// is lost, in the backup.
func TestCheckNoLiveMasters_ListsRunningMasters(t *testing.T) {
	servertest.InVirtualTime(t, testCheckNoLiveMastersListsRunningMasters)
}

func testCheckNoLiveMastersListsRunningMasters(t *testing.T) {
	s, backup := newStoppedMaster(t)
	copied, wiped := s, s
	copied.Dir, wiped.Dir = cloneDir(t, s.Dir), cloneDir(t, s.Dir)
	must(t, datadir.RemoveIfExists(wiped.Path("master.db")))
	m := servertest.Start(t, s)
	for name, tc := range map[string]struct {
		s    config.Settings
		from string
	}{"from the database": {copied, ""}, "from the backup": {wiped, backup}} {
		err := recovery.CheckNoLiveMasters(t.Context(), tc.s, tc.from, servertest.Env())
		if crm.CodeOf(err) != recovery.CodeMastersLive || !strings.Contains(err.Error(), "node 1 of site hq at "+s.Listen.Sync) {
			t.Errorf("%s: got %v, want masters_live listing node 1", name, err)
		}
	}
	m.Stop()
	if err := recovery.CheckNoLiveMasters(t.Context(), copied, backup, servertest.Env()); err != nil {
		t.Errorf("with no master running: got %v, want nil", err)
	}
}

// Unreachable masters count as stopped, and delay the check only by the probe timeout.
func TestCheckNoLiveMasters_TimesOut(t *testing.T) {
	s, backup := newStoppedMaster(t)
	s.Masters = []string{"one.example:7400", "two.example:7400"}
	now := time.Now()
	synctest.Test(t, func(t *testing.T) {
		env := servertest.Env()
		env.Now = func() time.Time { return now }
		env.Dial = func(ctx context.Context, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		start := time.Now()
		if err := recovery.CheckNoLiveMasters(t.Context(), s, backup, env); err != nil || time.Since(start) != recovery.ProbeTimeout {
			t.Errorf("got %v after %v, want nil after the probe timeout", err, time.Since(start))
		}
	})
}
