// Package servertest runs real nodes for tests.
//
// [NewMaster] starts an empty cluster, [Node.AddBranch] adds a replica to it, and [NewPair] does both. Nodes listen on
// the loopback interface and stop when the test ends. A test that waits for timers runs [InVirtualTime].
//
//	hq, branch := servertest.NewPair(t)
//	branch.Disconnect(t)
//	id := branch.Create(t, "account", api.Fields{"name": "Acme"})
//	branch.Reconnect(t)
//	branch.Sync(t, hq)
package servertest

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/test/testport"
)

// An Option changes the settings or the environment of a node before it starts.
type Option func(*config.Settings, *config.Env)

// WithEnv replaces the whole environment.
func WithEnv(env config.Env) Option {
	return func(_ *config.Settings, e *config.Env) { *e = env }
}

// WithURL sets a node's URL. The node still listens on loopback, as it would behind a reverse proxy.
func WithURL(url string) Option {
	return func(s *config.Settings, _ *config.Env) { s.URL = url }
}

// Env returns the default environment of a node. It discards logs, keeps files small and hashes passwords cheaply.
// In real time, it also reconnects and starts queued jobs sooner.
func Env() config.Env {
	env := config.Env{Logger: slog.New(slog.DiscardHandler), Version: "v1-test", Passwords: auth.InsecureTestPasswords()}
	env.GrowBytes = 1 << 20
	if virtualHost == nil {
		env.MaxBackoff, env.QueuePollInterval = 20*time.Millisecond, 50*time.Millisecond
	} else {
		useHost(&env, virtualHost)
	}
	env = env.WithDefaults()
	dial := env.Dial
	env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		if strings.Contains(addr, "example.com:") { // a branch falls back to its master's URL, which must not leave the machine
			return nil, &net.DNSError{Err: "no such host", Name: addr, IsNotFound: true}
		}
		return dial(ctx, addr)
	}
	return env
}

// Settings returns the default settings with a new directory, free ports and no gossip.
func Settings(t testing.TB) config.Settings {
	t.Helper()
	s := config.Default()
	s.Dir, s.TPM = filepath.Join(t.TempDir(), "node"), config.TPMOff
	s.Listen = config.Addresses{HTTP: testport.Reserve(t), Sync: testport.Reserve(t), Raft: testport.Reserve(t)}
	return s
}

func configure(s config.Settings, env config.Env, options []Option) (config.Settings, config.Env) {
	for _, option := range options {
		option(&s, &env)
	}
	return s, env.WithDefaults()
}

// NewMaster starts the only master of a new cluster at the site hq, and waits until it is ready. The cluster has
// nothing but the built-in definitions. It is a copy, so it may share its ID, keys and admin token with others.
func NewMaster(t testing.TB, options ...Option) *Node {
	t.Helper()
	s, env := configure(Settings(t), Env(), options)
	return startFromTemplate(t, s, env, nil)
}

// InitMaster is like [NewMaster], but creates a cluster with its own ID and keys, which takes longer.
func InitMaster(t testing.TB, options ...Option) *Node {
	t.Helper()
	s, env := configure(Settings(t), Env(), options)
	_, err := server.Init(t.Context(), server.InitOptions{Settings: s, Site: "hq"}, env)
	Must(t, err)
	n := Start(t, s, WithEnv(env))
	Eventually(t, func() error {
		if id, err := datadir.ReadIdentity(s.Dir); err != nil || id.Bootstrap {
			return errors.Join(err, errors.New("the cluster is not bootstrapped"))
		}
		return errors.Join(n.App().Ready(), n.Keys().CheckCanEncrypt())
	})
	return n
}

// NewPair starts a master, and a branch at the site lisbon with the territory iberia. The options apply to both.
func NewPair(t testing.TB, options ...Option) (hq, branch *Node) {
	t.Helper()
	hq = NewMaster(t, options...)
	_, err := hq.Client.Territories().Add(t.Context(), "iberia", "Iberia", 0)
	Must(t, err)
	return hq, hq.AddBranch(t, "lisbon", "iberia", options...)
}

// AddBranch creates a site with an existing territory as its home, starts a replica there, and waits until the replica
// has the records of the master n.
func (n *Node) AddBranch(t testing.TB, site, territory string, options ...Option) *Node {
	t.Helper()
	home := api.SiteSettings{HomeTerritory: &territory}
	_, err := n.Client.Sites().Add(t.Context(), api.NewSite{Name: site, Territories: []string{territory}, SiteSettings: home}, 0)
	Must(t, err)
	branch := n.Join(t, site, auth.RoleReplica, options...)
	branch.Sync(t, n)
	return branch
}

// Join adds a node at an existing site to the cluster of the master n, and starts it with the clock of n.
func (n *Node) Join(t testing.TB, site string, role auth.Role, options ...Option) *Node {
	t.Helper()
	env := Env()
	env.Now = n.Env.Now
	s, env := configure(Settings(t), env, options)
	if s.Relay {
		role = auth.RoleRelay
	}
	token, err := n.Client.Nodes().Add(t.Context(), api.NewNode{Site: site, Role: string(role), URL: s.URL})
	Must(t, err)
	_, err = server.Join(t.Context(), s, token.Token, env)
	Must(t, err)
	return Start(t, s, WithEnv(env))
}

// Must fails the test if err is not nil.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Eventually polls until check returns nil. After a minute, it fails the test with the last error.
func Eventually(t testing.TB, check func() error) {
	t.Helper()
	start := time.Now()
	for err := check(); err != nil; err = check() {
		waited := time.Since(start)
		if waited > time.Minute {
			t.Fatal(err)
		}
		<-time.After(min(time.Millisecond+waited/8, 250*time.Millisecond))
	}
}
