package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/probe"
	"github.com/tradepost-crm/tradepost/store"
)

func (n *Node) openProber() (err error) {
	c := probe.Config{Settings: n.set.WAN, Node: uint32(n.id.Node), Directory: n.locations, Uplinks: n.uplinks, Dial: n.dialProbe,
		File: n.set.Path("wan.json.gz"), Replace: func(path string, b []byte) error { return atomicfile.Write(path, b, 0o600) },
		Registry: n.registry, Now: n.env.Now, Logger: n.log()}
	g := n.gossip
	if n.master != nil {
		g, c.RTT = n.master.Gossip(), n.master.RoundTrips()
	} else {
		c.RTT = n.replica.RoundTrips()
	}
	if g != nil {
		c.Gossip = g
	}
	n.prober, err = probe.Open(c)
	return err
}

// Matrix returns the round trips that the node knows, by site or city: a master those of all nodes, a branch at least
// its own. It asks nobody, and is never nil.
func (n *Node) Matrix() *wan.Matrix { return n.prober.Matrix() }

// ProbeWAN measures the lines to all nodes that this one can reach, and passes the results on.
func (n *Node) ProbeWAN(ctx context.Context) error {
	_, err := n.prober.Probe(ctx, false)
	return err
}

func (n *Node) uplinks(ctx context.Context) []string {
	if n.master != nil {
		return n.otherMasters(ctx)
	}
	if above := n.above(); above != "" {
		return []string{above}
	}
	return nil
}

func (n *Node) dialProbe(ctx context.Context, addr string) (net.Conn, error) {
	raw, err := n.env.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	c := tls.Client(raw, auth.ClientTLS(n.cert, n.ca, n.env.Now, nil, auth.ALPNProbe))
	if err := c.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(err, raw.Close())
	}
	return c, nil
}

// answerPeer serves a node of the cluster that calls under auth.ALPNFleet or auth.ALPNProbe.
func (n *Node) answerPeer(ctx context.Context, c net.Conn, from crm.NodeID) error {
	if t, ok := c.(*tls.Conn); ok && t.ConnectionState().NegotiatedProtocol == auth.ALPNProbe {
		return n.prober.Answer(ctx, c, uint32(from))
	}
	return n.fleetSync.answer(ctx, c, from)
}

// locations reads where nodes and sites are. A node is in its own city, else in that of its site, else at its site.
func (n *Node) locations(ctx context.Context) (dir probe.Directory, err error) {
	_, err = n.bare().Read(ctx, crm.Demand{Level: crm.Local}, func(r *store.Reader) error {
		dir = probe.Directory{Nodes: map[uint32]probe.Peer{}, Sites: map[string]string{}}
		granted := map[string][]string{}
		for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntitySite)) {
			if err != nil {
				return err
			}
			granted[rec.Value(crm.SiteName).Str()] = rec.Value(crm.SiteTerritories).Set()
			if city := rec.Value(crm.SiteCity).Str(); city != "" {
				dir.Sites[rec.Value(crm.SiteName).Str()] = city
			}
		}
		for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return err
			}
			if site := rec.Value(crm.NodeSite).Str(); rec.Value(crm.NodeStatus).Str() != "removed" {
				peer := probe.Peer{Location: cmp.Or(rec.Value(crm.NodeCity).Str(), dir.Sites[site], site), Territories: granted[site],
					Master: rec.Value(crm.NodeRole).Str() == string(auth.RoleMaster), Sync: rec.Value(crm.NodeSync).Str()}
				dir.Nodes[uint32(rec.Value(crm.NodeNumber).Int())], dir.Sites[site] = peer, cmp.Or(dir.Sites[site], peer.Location)
			}
		}
		for site := range granted {
			dir.Sites[site] = cmp.Or(dir.Sites[site], site)
		}
		return nil
	})
	return dir, err
}
