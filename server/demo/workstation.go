package demo

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/simnet"
	"github.com/tradepost-crm/tradepost/server/webcert"
)

// A Workstation is a simulated client machine in a city. It reaches the HTTP API of the node in its own
// city over loopback, and all other nodes over the simulated WAN, so request latency includes the
// distance. In virtual time all requests use the WAN, which has a round trip of 0.3 ms within a city.
type Workstation struct {
	c        *Cluster
	location wan.Site
	host     *simnet.Host
	http     *http.Client
}

// NewWorkstation returns a workstation in m's city. The caller must close it.
func (c *Cluster) NewWorkstation(m *Member) *Workstation {
	return c.workstationAt(m.Location, m.Name+"-desk")
}

func (c *Cluster) workstationAt(location wan.Site, name string) *Workstation {
	w := &Workstation{c: c, location: location, host: c.net.Host(location.Name, name)}
	transport := &http.Transport{DialContext: w.dial, DialTLSContext: w.dialTLS, MaxIdleConnsPerHost: 4, IdleConnTimeout: time.Minute}
	w.http = &http.Client{Transport: transport}
	return w
}

// Close closes idle connections. No request may be in flight.
func (w *Workstation) Close() { w.http.CloseIdleConnections() }

// Client returns a client for m's API that uses the node's admin token.
func (w *Workstation) Client(m *Member) (*client.Client, error) {
	n, err := m.Node()
	if err != nil {
		return nil, err
	}
	token, err := n.AdminToken()
	if err != nil {
		return nil, err
	}
	addr := m.Name + wanHTTPPort
	if w.location == m.Location {
		addr = n.HTTPAddr()
	}
	scheme := "http://"
	if w.c.opts.HTTPSOnly && m.Role == auth.RoleMaster {
		scheme = "https://"
	}
	return &client.Client{BaseURL: scheme + addr, Token: token, HTTP: w.http}, nil
}

// dialTLS connects to a master. It trusts that node's own certificate, because virtual time starts before the web CA.
func (w *Workstation) dialTLS(ctx context.Context, network, addr string) (net.Conn, error) {
	name := strings.TrimSuffix(addr, wanHTTPPort)
	cert, err := os.ReadFile(webcert.LocalFile(filepath.Join(w.c.dir, name)))
	if err != nil {
		return nil, err
	}
	c, err := w.dial(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return tls.Client(c, webcert.LocalTLS(cert)), nil
}

func (w *Workstation) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if m := w.c.memberAt("http://" + addr); m != nil && (w.c.opts.Virtual || m.Location != w.location) {
		addr = m.Name + wanHTTPPort
	}
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	if net.ParseIP(host) != nil {
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
	return w.host.Dial(ctx, addr)
}
