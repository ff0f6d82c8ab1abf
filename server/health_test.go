package server_test

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestHealth_SlowLinkDoesNotFlap(t *testing.T) {
	withSlowLink(t, func(t *testing.T, l *slowLink) {
		l.join(auth.RoleReplica)
		ship := l.startReplica()
		l.await("first report", time.Minute, func() bool { return branchAt(t, l.hq).Health.State == api.Healthy })
		l.slowDown(64_000, true)
		l.addBacklog(900_000)
		for i := range 200 {
			time.Sleep(2 * time.Second) // virtual time
			own, err := ship.Status(t.Context())
			must(t, err)
			if seen := branchAt(t, l.hq).Health; own.Health != api.Healthy || seen.State != api.Healthy {
				t.Fatalf("after %d s, the branch has the problems %v, and the master sees %v", 2*i, own.Problems, seen)
			}
		}
	})
}

func TestHealth_BranchCannotReportOnAnother(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, lisbon := servertest.NewPair(t)
		stolen := hq.AddBranch(t, "porto", "iberia")
		servertest.PassTime(time.Minute)
		stolen.ForgeReport(lisbon.Identity().Node, api.NodeReport{Problems: []api.NodeProblem{{Code: crm.CodeDiskFull}}})
		must(t, stolen.ExchangeReports(t.Context(), hq.Settings.Listen.Sync))
		if h := branchAt(t, hq).Health; h.State != api.Healthy {
			t.Errorf("the master believes the forged report: %v", h)
		}
	})
}

func TestHealth_ReverseProxy(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		var dialErr atomic.Pointer[error]
		dialErr.Store(new(error(syscall.ECONNREFUSED)))
		hq := servertest.NewMaster(t, func(s *config.Settings, env *config.Env) {
			s.URL, s.BehindProxy = "https://crm.example", true
			env.DialOwnURL = func(context.Context, string) (net.Conn, error) {
				conn, _ := net.Pipe()
				return conn, *dialErr.Load()
			}
		})
		for _, step := range []struct {
			name string
			err  error
			down bool
		}{
			{"no hairpin NAT", syscall.ECONNREFUSED, false},
			{"working", nil, false},
			{"no DNS", &net.DNSError{IsNotFound: true}, false},
			{"offline", context.DeadlineExceeded, false},
			{"stopped", syscall.ECONNREFUSED, true},
			{"started", nil, false},
		} {
			dialErr.Store(&step.err)
			servertest.PassTime(time.Minute)
			s, err := hq.Status(t.Context())
			must(t, err)
			if avoided := health.ClientBlocker(health.Of(s.Problems...)) != nil; avoided != step.down || !s.Ready {
				t.Errorf("%s: ready is %t, with the problems %v", step.name, s.Ready, s.Problems)
			}
		}
	})
}
