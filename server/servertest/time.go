package servertest

import (
	"context"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/simnet"
	"github.com/tradepost-crm/tradepost/server/config"
)

// A Clock runs like [time.Now], at an offset that a test can change. It does not affect timers. The zero Clock has no
// offset. A Clock is safe for concurrent use.
type Clock struct{ offset atomic.Int64 }

// NewClock returns a clock that starts at the given time.
func NewClock(start time.Time) *Clock {
	c := &Clock{}
	c.Advance(time.Until(start))
	return c
}

// Now returns the clock's time.
func (c *Clock) Now() time.Time { return time.Now().Add(time.Duration(c.offset.Load())) }

// Advance moves the clock forward by d.
func (c *Clock) Advance(d time.Duration) { c.offset.Add(int64(d)) }

// WithClock makes a node read the time from c.
func WithClock(c *Clock) Option {
	return func(_ *config.Settings, env *config.Env) { env.Now = c.Now }
}

// ConfirmClock confirms the node's system clock, as a user does after a long downtime.
func (n *Node) ConfirmClock(t testing.TB) {
	t.Helper()
	Eventually(t, n.App().Ready)
	Must(t, n.Client.Diagnostics().ConfirmClock(t.Context(), n.Env.Now()))
}

// virtualHost is the simulated loopback interface of the test that runs in virtual time, or nil.
var virtualHost *simnet.Host

// InVirtualTime runs test in a synctest bubble, where timers take no real time and no deadline depends on the machine's
// load. Nodes, and HTTP clients that use the default transport, share a simulated loopback interface. Because it
// replaces [http.DefaultTransport], the test must not be parallel.
func InVirtualTime(t *testing.T, test func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(simnet.Config{Matrix: wan.Uniform(0, "local"), LocalRTT: time.Millisecond})
		host, realTransport := network.Host("local", "127.0.0.1"), http.DefaultTransport
		t.Cleanup(func() {
			virtualHost, http.DefaultTransport = nil, realTransport
			Must(t, network.Close())
		})
		dial := func(ctx context.Context, _, addr string) (net.Conn, error) { return host.Dial(ctx, addr) }
		virtualHost, http.DefaultTransport = host, &http.Transport{DialContext: dial}
		test(t)
	})
}

// PassTime lets virtual time pass. It panics outside [InVirtualTime].
func PassTime(d time.Duration) {
	if virtualHost == nil {
		panic("servertest: PassTime called in real time")
	}
	<-time.After(d)
}

// newHTTPClient returns a client that shares no connections with parallel tests.
func newHTTPClient() *http.Client {
	if virtualHost != nil {
		return http.DefaultClient
	}
	return &http.Client{Transport: &http.Transport{}}
}

func useHost(env *config.Env, host *simnet.Host) {
	port := func(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }
	env.Dial, env.WaitForGossipTimers = host.Dial, true
	env.Listen = func(addr string) (net.Listener, error) { return host.Listen(port(addr)) }
	env.ListenHTTP = env.Listen
	env.ListenPacket = func(addr string) (net.PacketConn, error) { return host.ListenPacket(port(addr)) }
}
