package server

import (
	"context"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/simnet"
)

// inVirtualTime runs test in a synctest bubble, where elections and timers take no real time and no
// deadline depends on the machine's load. Nodes that use testEnv, and HTTP clients that use the default
// transport, share a simulated loopback interface. Because it replaces testEnv and http.DefaultTransport
// for the duration of the test, the test must not be parallel.
func inVirtualTime(t *testing.T, test func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(simnet.Config{Matrix: wan.Uniform(0, "local"), LocalRTT: time.Millisecond})
		host := network.Host("local", "127.0.0.1")
		port := func(addr string) string {
			_, port, err := net.SplitHostPort(addr)
			must(t, err)
			return port
		}
		realEnv, realTransport := testEnv, http.DefaultTransport
		t.Cleanup(func() {
			testEnv, http.DefaultTransport = realEnv, realTransport
			network.Close()
		})
		testEnv.Dial, testEnv.WaitForGossipTimers = host.Dial, true
		testEnv.Listen = func(addr string) (net.Listener, error) { return host.Listen(port(addr)) }
		testEnv.ListenHTTP = testEnv.Listen
		testEnv.ListenPacket = func(addr string) (net.PacketConn, error) { return host.ListenPacket(port(addr)) }
		http.DefaultTransport = &http.Transport{DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return host.Dial(ctx, addr) }}
		test(t)
	})
}
