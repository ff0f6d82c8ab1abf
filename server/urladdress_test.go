package server_test

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/reload"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// withAddress gives the machine the address 192.168.1.last, and the node a URL with 192.168.1.10.
func withAddress(last *atomic.Uint32) servertest.Option {
	ip := func() net.IP { return net.IPv4(192, 168, 1, byte(last.Load())) }
	return func(s *config.Settings, env *config.Env) {
		servertest.WithHTTPS("192.168.1.10")(s, env)
		env.LANAddress = func() (net.IP, error) { return ip(), nil }
		env.InterfaceAddrs = func() ([]net.Addr, error) { return []net.Addr{&net.IPNet{IP: ip()}}, nil }
	}
}

// awaitListed waits until hq lists a replica with the state and the requested URL.
func awaitListed(t *testing.T, hq *servertest.Node, state api.HealthState, requested string) (branch api.Node) {
	t.Helper()
	servertest.Eventually(t, func() error {
		nodes, err := hq.Client.Nodes().List(t.Context())
		must(t, err)
		for _, branch = range nodes {
			if !branch.Self && branch.Health.State == state && branch.RequestedURL == requested {
				return nil
			}
		}
		return fmt.Errorf("got %+v and a request for %q", branch.Health, branch.RequestedURL)
	})
	return branch
}

func TestURL_FollowsTheAddressOfABranch(t *testing.T) {
	t.Parallel()
	var last atomic.Uint32
	last.Store(10)
	hq := servertest.NewMaster(t, servertest.WithHTTPS("hq.internal"))
	branch := joinWithHTTPS(t, hq, "lisbon", withAddress(&last))()
	addr, roots := branch.HTTPAddr(), webRoots(t, hq)
	branch.Stop()

	last.Store(11)
	cfg := reload.Config{Settings: branch.Settings, Env: branch.Env, Level: new(slog.LevelVar)}
	cfg.Load = func() (config.Settings, error) { return config.Load(branch.Settings.Dir, "") }
	sv, err := reload.Open(cfg, func(env config.Env) (reload.Service, error) {
		n, err := server.Open(branch.Settings, env)
		return &server.Reloadable{Node: n}, err
	})
	must(t, err)
	done := make(chan error)
	go func() { done <- sv.Run(t.Context()) }()
	t.Cleanup(func() { must(t, <-done) })

	moved := strings.Replace(branch.Settings.URL, "1.10", "1.11", 1)
	seen := awaitListed(t, hq, api.Degraded, moved)
	if saved, err := cfg.Load(); saved.URL != branch.Settings.URL {
		t.Errorf("got the URL %s before the approval: %v", saved.URL, err)
	}
	must(t, hq.Client.Nodes().Approve(t.Context(), seen.Node, api.NodeApproval{URL: moved}))
	servertest.Eventually(t, func() error {
		_, err := servertest.Handshake(addr, &tls.Config{RootCAs: roots, ServerName: "192.168.1.11", Time: hq.Env.Now})
		return err
	})
	awaitListed(t, hq, api.Healthy, "")
}

func TestURL_WithAForwardedAddressIsHealthy(t *testing.T) {
	t.Parallel()
	var last atomic.Uint32
	last.Store(20)
	hq := servertest.NewMaster(t, servertest.WithHTTPS("hq.internal"))
	start := joinWithHTTPS(t, hq, "lisbon", withAddress(&last))
	last.Store(21)
	start()
	awaitListed(t, hq, api.Healthy, "")
}
