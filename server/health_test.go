package server_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"sync"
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
	"github.com/tradepost-crm/tradepost/test/certtest"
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

// A proxyState is how a reverse proxy behaves. The zero value accepts connections and never responds.
type proxyState struct {
	dialErr error
	status  int
}

func serveAsProxy(conn net.Conn, cert tls.Certificate, state *atomic.Pointer[proxyState]) {
	defer conn.Close()
	stream := tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{cert}, SessionTicketsDisabled: true})
	for r := bufio.NewReader(stream); ; {
		_, err := http.ReadRequest(r)
		if s := state.Load(); err != nil || s.dialErr != nil {
			return
		} else if s.status != 0 {
			_, _ = fmt.Fprintf(stream, "HTTP/1.1 %d %s\r\n\r\n", s.status, http.StatusText(s.status))
		}
	}
}

func TestHealth_ReverseProxy(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		dir := t.TempDir()
		certtest.WriteWebCert(t, dir, 1)
		cert, err := tls.LoadX509KeyPair(filepath.Join(dir, "web.crt"), filepath.Join(dir, "web.key"))
		must(t, err)
		var conns sync.WaitGroup
		t.Cleanup(conns.Wait)
		var state atomic.Pointer[proxyState]
		state.Store(&proxyState{dialErr: syscall.ECONNREFUSED})
		hq := servertest.NewMaster(t, func(s *config.Settings, env *config.Env) {
			s.URL, s.BehindProxy = "https://crm.example", true
			env.DialOwnURL = func(context.Context, string) (net.Conn, error) {
				if err := state.Load().dialErr; err != nil {
					return nil, err
				}
				near, far := net.Pipe()
				conns.Go(func() { serveAsProxy(far, cert, &state) })
				return near, nil
			}
		})
		for _, step := range []struct {
			name  string
			proxy proxyState
			down  bool
		}{
			{"no hairpin NAT", proxyState{dialErr: syscall.ECONNREFUSED}, false},
			{"a firewall that only accepts", proxyState{}, false},
			{"working", proxyState{status: 200}, false},
			{"no DNS", proxyState{dialErr: &net.DNSError{IsNotFound: true}}, false},
			{"offline", proxyState{dialErr: context.DeadlineExceeded}, false},
			{"stopped", proxyState{dialErr: syscall.ECONNREFUSED}, true},
			{"started", proxyState{status: 200}, false},
			{"hanging", proxyState{}, true},
			{"requiring a sign-in", proxyState{status: 401}, false},
			{"wrong backend", proxyState{status: 502}, true},
			{"corrected", proxyState{status: 200}, false},
		} {
			state.Store(&step.proxy)
			servertest.PassTime(time.Minute)
			s, err := hq.Status(t.Context())
			must(t, err)
			if avoided := health.ClientBlocker(health.Of(s.Problems...)) != nil; avoided != step.down || !s.Ready {
				t.Errorf("%s: ready is %t, with the problems %v", step.name, s.Ready, s.Problems)
			}
		}
	})
}
