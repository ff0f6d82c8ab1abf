package demo

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/simnet"
)

// A Workstation is a simulated client machine in a city. It reaches the HTTP API of the node in its own
// city over loopback, and all other nodes over the simulated WAN, so request latency includes the
// distance. In virtual time all requests use the WAN, which has a round trip of 0.3 ms within a city.
type Desk struct {
	c    *Cluster
	at   wan.Site
	host *simnet.Host
	http *http.Client
}

// NewWorkstation returns a workstation in m's city. The caller must close it.
func (c *Cluster) Desk(m *Member) *Desk { return c.deskAt(m.Place, m.Name+"-desk") }

func (c *Cluster) deskAt(place wan.Site, name string) *Desk {
	d := &Desk{c: c, at: place, host: c.net.Host(place.Name, name)}
	d.http = &http.Client{Transport: &http.Transport{DialContext: d.dial, MaxIdleConnsPerHost: 4, IdleConnTimeout: time.Minute}}
	return d
}

// Close closes idle connections. No request may be in flight.
func (d *Desk) Close() { d.http.CloseIdleConnections() }

// Client returns a client for m's API that uses the node's admin token.
func (d *Desk) To(m *Member) (*client.Client, error) {
	n, err := m.Node()
	if err != nil {
		return nil, err
	}
	token, err := n.AdminToken()
	if err != nil {
		return nil, err
	}
	addr := m.Name + wanHTTP
	if d.at == m.Place {
		addr = n.HTTPAddr()
	}
	return &client.Client{BaseURL: "http://" + addr, Token: token, HTTP: d.http}, nil
}

func (d *Desk) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if m := d.c.memberAt("http://" + addr); m != nil && (d.c.opts.Virtual || m.Place != d.at) {
		addr = m.Name + wanHTTP
	}
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	if net.ParseIP(host) != nil {
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
	return d.host.Dial(ctx, addr)
}
