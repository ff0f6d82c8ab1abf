package server

import (
	"cmp"
	"context"
	"net"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/internal/probe"
	"github.com/tradepost-crm/tradepost/store"
)

func (n *Node) openProber() (err error) {
	c := probe.Config{Settings: n.settings.WAN, Node: uint32(n.id.Node), LoadDirectory: n.locations, Uplinks: n.uplinkAddrs, Dial: n.dialProbe,
		StateFile: n.settings.Path("wan.json.gz"), WriteFileAtomic: func(path string, b []byte) error { return atomicfile.Write(path, b, 0o600) },
		Registry: n.registry, Now: n.env.Now, Logger: n.log()}
	g := n.gossip
	if n.master != nil {
		g, c.RTTHistogram = n.master.Gossip(), n.master.RoundTrips()
	} else {
		c.RTTHistogram = n.replica.RoundTrips()
		c.Busy = func() bool { return n.syncMonitor.Status().State == api.SyncCatchingUp }
	}
	if g != nil {
		c.Gossip = g
	}
	n.prober, err = probe.Open(c)
	return err
}

// Matrix returns the known round-trip times by site or city. A master knows those of all nodes, and a
// replica at least its own. Matrix uses only local information and never returns nil.
func (n *Node) Matrix() *wan.Matrix { return n.prober.Matrix() }

// ProbeWAN measures the links to all nodes that this one can reach, and shares the results.
func (n *Node) ProbeWAN(ctx context.Context) error {
	_, err := n.prober.Probe(ctx, false)
	return err
}

// probeTimeout is how long a probe waits for a connection, or for more bytes on it.
const probeTimeout = 15 * time.Second

func (n *Node) dialProbe(ctx context.Context, addr string) (net.Conn, error) {
	return peer.Connect(ctx, n.env.Dial, addr, auth.ClientTLS(n.cert, n.ca, n.env.Now, nil, auth.ALPNProbe), probeTimeout)
}

// locations returns the locations of nodes and sites. A node's location is its own city, or else its
// site's city, or else its site's name.
func (n *Node) locations(ctx context.Context) (dir probe.Directory, err error) {
	_, err = n.backend().Read(ctx, crm.Consistency{Level: crm.Local}, func(r *store.Reader) error {
		dir = probe.Directory{Nodes: map[uint32]probe.Peer{}, Sites: map[string]string{}}
		territoriesBySite := map[string][]string{}
		for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntitySite)) {
			if err != nil {
				return err
			}
			territoriesBySite[rec.Value(crm.SiteName).Str()] = rec.Value(crm.SiteTerritories).Set()
			if city := rec.Value(crm.SiteCity).Str(); city != "" {
				dir.Sites[rec.Value(crm.SiteName).Str()] = city
			}
		}
		for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return err
			}
			if site := rec.Value(crm.NodeSite).Str(); rec.Value(crm.NodeStatus).Str() != "removed" {
				peer := probe.Peer{Location: cmp.Or(rec.Value(crm.NodeCity).Str(), dir.Sites[site], site), Territories: territoriesBySite[site],
					Master: rec.Value(crm.NodeRole).Str() == string(auth.RoleMaster), SyncAddr: rec.Value(crm.NodeSyncAddr).Str()}
				dir.Nodes[uint32(rec.Value(crm.NodeNumber).Int())], dir.Sites[site] = peer, cmp.Or(dir.Sites[site], peer.Location)
			}
		}
		for site := range territoriesBySite {
			dir.Sites[site] = cmp.Or(dir.Sites[site], site)
		}
		return nil
	})
	return dir, err
}
