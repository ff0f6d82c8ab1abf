package server

import (
	"context"
	"maps"
	"net"
	"time"

	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/tunnel"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

const (
	// forwardTimeout limits a master's attempt to pass a tunnel to another master, before it serves the tunnel itself.
	forwardTimeout = 2 * time.Second
	// masterURLInterval is how often a replica looks for changed URLs in its membership records.
	masterURLInterval = 2 * time.Second
)

// masterPorts opens the ports of a master.
type masterPorts struct{ node *Node }

// listen implements master.Config.Listen. With an HTTPS URL, the sync listener also accepts tunnels.
func (p masterPorts) listen(kind string) (net.Listener, error) {
	n := p.node
	if kind == master.ListenRaft {
		return n.env.Listen(n.settings.Listeners().Raft)
	}
	l, err := n.env.Listen(n.settings.Listeners().Sync)
	if err != nil || !tunnel.IsURL(n.settings.NodeURL()) {
		return l, err
	}
	n.tunnels = tunnel.Listen(l, p.forward)
	return n.tunnels, nil
}

// forward is a tunnel.ForwardFunc. It connects only to masters that have the same URL as this one.
func (p masterPorts) forward(ctx context.Context, addr string) net.Conn {
	n := p.node
	members, err := n.master.Membership()
	if err != nil || addr == members.Nodes[n.id.Node].SyncAddr || members.MasterURLs()[addr] != n.settings.NodeURL() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	c, err := n.env.Dial(ctx, addr)
	if err != nil {
		n.log().Debug("failed to forward a tunnel; serving it here", "to", addr, "error", err)
		return nil
	}
	return c
}

// A masterURLWatcher copies the masters' URLs from a replica's database to its dialer and to node.json, which is
// readable while the database is locked or lost.
type masterURLWatcher struct{ node *Node }

// Run returns nil when ctx ends.
func (w masterURLWatcher) Run(ctx context.Context) error {
	n, failing := w.node, false
	for saved := n.id.MasterURLs; concurrency.Sleep(ctx, masterURLInterval); {
		current, err := n.replica.MasterURLs()
		if err == nil && !maps.Equal(current, n.dialer.URLs()) {
			n.dialer.Learn(current, n.upstreamAddr())
		}
		if urls := n.dialer.URLs(); err == nil && !maps.Equal(urls, saved) {
			if err = datadir.SaveMasterURLs(n.settings.Dir, urls); err == nil {
				saved = urls
			}
		}
		if err != nil && !failing {
			n.log().Warn("failed to update the masters' URLs; will retry", "error", err)
		}
		failing = err != nil
	}
	return nil
}
