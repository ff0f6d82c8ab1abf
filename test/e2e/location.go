package e2e

import (
	"context"
	"net"
	"net/http"
	"os/exec"
	"slices"
	"time"
)

// A Location says where a process runs. The zero value is this machine's loopback interface.
type Location struct {
	ParentDir string   // parent of its data directory; "" means the cluster's directory
	Host      string   // dedicated IP address; "" means free ports on loopback
	Prefix    []string // prepended to each of its commands, such as "ip netns exec NAME"
	// Dial connects from this location. If it is nil, connections are made from the test process.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
}

// listenAddrs returns n addresses for a process to listen on.
func (l Location) listenAddrs(n int) ([]string, error) {
	if l.Host == "" {
		return freePorts(n)
	}
	var out []string
	for _, port := range []string{"8400", "7400", "7401"}[:n] {
		out = append(out, net.JoinHostPort(l.Host, port))
	}
	return out, nil
}

// idleConnTimeout is how long a client keeps an unused connection. A node closes a connection that sends
// no request in its first 10 s, and a write sent at that moment fails.
const idleConnTimeout = 4 * time.Second

// client returns an HTTP client that connects from this location.
func (l Location) client(timeout time.Duration) *http.Client {
	return &http.Client{Timeout: timeout, Transport: &http.Transport{DialContext: l.Dial, MaxIdleConnsPerHost: 16, IdleConnTimeout: idleConnTimeout}}
}

// command returns a command that runs the binary at the process's location.
func (p *Process) command(ctx context.Context, args ...string) *exec.Cmd {
	argv := slices.Concat(p.location.Prefix, []string{p.bin}, args)
	return exec.CommandContext(ctx, argv[0], argv[1:]...)
}
