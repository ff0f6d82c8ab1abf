package server

import (
	"context"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/simnet"
)

// inVirtualTime runs test in a synctest bubble, where elections and timers take no real time
// and no deadline depends on the machine's load. Nodes that use quiet, and HTTP clients that
// use the default transport, share a simulated loopback interface. It replaces both for the
// duration of the test, which therefore must not be parallel.
func inVirtualTime(t *testing.T, test func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(simnet.Config{Matrix: wan.Uniform(0, "here"), LocalRTT: time.Millisecond})
		host := network.Host("here", "127.0.0.1")
		port := func(addr string) string {
			_, port, err := net.SplitHostPort(addr)
			must(t, err)
			return port
		}
		realEnv, realTransport := quiet, http.DefaultTransport
		t.Cleanup(func() {
			quiet, http.DefaultTransport = realEnv, realTransport
			network.Close()
		})
		quiet.Dial, quiet.Drain = host.Dial, true
		quiet.Listen = func(addr string) (net.Listener, error) { return host.Listen(port(addr)) }
		quiet.ListenHTTP = quiet.Listen
		quiet.ListenPacket = func(addr string) (net.PacketConn, error) { return host.ListenPacket(port(addr)) }
		http.DefaultTransport = &http.Transport{DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return host.Dial(ctx, addr) }}
		test(t)
	})
}
