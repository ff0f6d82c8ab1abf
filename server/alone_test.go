package server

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
)

// Whoever begins a cluster anew is told which masters live: those that its data
// lists, and where that is lost those that the backup does.
func TestAlone_NamesWhoAnswers(t *testing.T) { inVirtualTime(t, testAloneNamesWhoAnswers) }

func testAloneNamesWhoAnswers(t *testing.T) {
	s, backup := newStopped(t)
	copied, wiped := s, s
	copied.Dir, wiped.Dir = clone(t, s.Dir), clone(t, s.Dir)
	must(t, datadir.Remove(wiped.Path("master.db")))
	m := run(t, s)
	for name, of := range map[string]struct {
		s    config.Settings
		from string
	}{"by its data": {copied, ""}, "by the backup": {wiped, backup}} {
		err := recovery.Alone(t.Context(), of.s, of.from, quiet)
		if crm.CodeOf(err) != recovery.CodeMastersLive || !strings.Contains(err.Error(), "node 1 of site hq at "+s.Listen.Sync) {
			t.Errorf("%s: %v", name, err)
		}
	}
	m.stop()
	if err := recovery.Alone(t.Context(), copied, backup, quiet); err != nil {
		t.Errorf("nobody answers: %v", err)
	}
}

// Masters that cannot be reached are none, and take no time to speak of.
func TestAlone_WaitsForNobodyLong(t *testing.T) {
	s, backup := newStopped(t)
	s.Masters = []string{"one.example:7400", "two.example:7400"}
	now := time.Now()
	synctest.Test(t, func(t *testing.T) {
		env := quiet
		env.Now = func() time.Time { return now }
		env.Dial = func(ctx context.Context, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		start := time.Now()
		if err := recovery.Alone(t.Context(), s, backup, env); err != nil || time.Since(start) != recovery.AnswerTimeout {
			t.Errorf("%v after %v", err, time.Since(start))
		}
	})
}
