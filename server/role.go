package server

import (
	"context"
	"crypto/x509"
	"errors"
	"io/fs"
	"net"
	"os"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/gossip"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

func (n *Node) openMaster(cert *auth.Node) error {
	ca, err := auth.LoadCA(n.set.Dir)
	if err != nil {
		return err
	}
	key, err := ca.KeyDER()
	if err != nil {
		return err
	}
	if err := n.set.CheckRaftLog(); err != nil {
		return err
	}
	g, err := n.gossipConfig()
	if err != nil {
		return err
	}
	listen := map[string]string{master.ListenSync: n.set.Listen.Sync, master.ListenRaft: n.set.Listen.Raft}
	joinedAt := ""
	if !n.id.Bootstrap { // the first master has not published an address yet
		joinedAt = config.Advertised(n.id.Network.Advertise.Raft, n.id.Network.Listen.Raft)
	}
	n.master, err = master.Open(master.Config{
		JoinedRaftAddress: joinedAt,

		Dir: n.set.Dir, Node: cert, CA: ca, CAKey: key, City: n.set.City, Country: n.set.Country,
		Listen: func(kind string) (net.Listener, error) { return n.env.Listen(listen[kind]) }, Dial: n.env.Dial,
		SyncAddress: config.Advertised(n.set.Advertise.Sync, n.set.Listen.Sync), RaftAddress: config.Advertised(n.set.Advertise.Raft, n.set.Listen.Raft),
		HTTPAddress: config.Advertised(n.set.Advertise.HTTP, n.set.Listen.HTTP),
		Preset:      n.set.Preset, LogStore: n.set.RaftLog, Protocol: n.env.Protocol, Gossip: g, Witness: n.witness(),
		Stock: catalog.Missing, Keys: n.keySync.give, Fleet: n.answerPeer, Now: n.env.Now, Rand: n.env.Rand, Logger: n.env.Logger, Metrics: master.NewMetrics(n.registry), Tracer: n.tracer, Fatal: n.env.Fatal,
	})
	if err == nil {
		n.watchAutopilot()
	}
	return err
}

// bootstrap initializes the cluster when its first master first runs, and then clears the bootstrap flag
// in node.json.
func (n *Node) bootstrap(ctx context.Context) error {
	stock := slices.Concat(catalog.Requests("cluster"), []crm.Request{catalog.Records("cluster"), catalog.PrivacyRecords("cluster")}, catalog.Dashboards("cluster"), catalog.Roles("cluster"))
	if err := n.master.Bootstrap(ctx, master.Initial{Catalogue: stock}); err != nil {
		if ctx.Err() != nil {
			return nil // the next start resumes the bootstrap
		}
		return err
	}
	n.log().Info("cluster bootstrapped", "cluster", n.id.Cluster)
	id := n.id
	id.Bootstrap = false
	return datadir.WriteIdentity(n.set.Dir, id)
}

// servesReplicas reports whether the node is a master or a relay.
func (n *Node) serves() bool { return n.id.Role == auth.RoleMaster || n.set.Relay }

// relay returns the replica's relay configuration, or nil if it is not a relay.
func (n *Node) relay(cert *auth.Node, ca *x509.Certificate) *replica.Relay {
	if !n.serves() {
		return nil
	}
	return &replica.Relay{
		Listen:  func() (net.Listener, error) { return n.env.Listen(n.set.Listen.Sync) },
		Address: config.Advertised(n.set.Advertise.Sync, n.set.Listen.Sync),
		TLS:     auth.ServerTLS(cert, ca, n.env.Now, auth.ALPNSync, auth.ALPNLink, auth.ALPNKeys, auth.ALPNFleet, auth.ALPNProbe),
		Link:    auth.ClientTLS(cert, ca, n.env.Now, nil, auth.ALPNLink),
		Keys:    n.keySync.give,
		Fleet:   n.answerPeer,
	}
}

func (n *Node) openReplica(cert *auth.Node, ca *x509.Certificate) error {
	g, err := n.gossipConfig()
	if err != nil {
		return err
	}
	if g != nil {
		if n.gossip, err = gossip.Open(*g); err != nil {
			return err
		}
	}
	n.replica, err = replica.Open(replica.Config{
		Dir: n.set.DataPath(), ID: replica.ID{Cluster: n.id.Cluster, Site: n.id.Site, Node: n.id.Node},
		TLS: auth.ClientTLS(cert, ca, n.env.Now, nil, auth.ALPNSync), Dial: n.env.Dial, Masters: n.masters, Protocol: n.env.Protocol, Relay: n.relay(cert, ca), BackoffMax: n.env.MaxBackoff,
		Now: n.env.Now, Rand: n.env.Rand, Logger: n.env.Logger, Metrics: replica.NewMetrics(n.registry), Tracer: n.tracer, Purge: n.purge, Witness: n.witness(),
	})
	return err
}

// purge removes the data of purged or erased records that is kept outside the store: job files and field
// encryption keys. A node that is not ready yet skips the keys. It removes them before it acknowledges an
// erasure, which it can only do once it is ready.
func (n *Node) purge(ctx context.Context) error {
	if n.replica != nil && n.keys.Ring().Empty() { // just started; the keys are needed to decrypt job files
		if err := n.keySync.fetch(ctx, n.above()); err != nil { // not fatal: the node may have no job files
			n.log().Debug("failed to fetch field encryption keys", "error", err)
		}
	}
	if n.keys != nil && n.bare().Ready() == nil {
		if err := n.keySync.forget(ctx); err != nil {
			return err
		}
	}
	if n.jobs == nil {
		return nil
	}
	return n.jobs.Purge(ctx)
}

// masters returns the sync addresses to try: first the masters that gossip has measured, nearest first,
// and then those from the settings and from the join response.
func (n *Node) masters() []string {
	var out []string
	if n.gossip != nil {
		live := slices.DeleteFunc(n.gossip.Members(), func(m gossip.Member) bool {
			return m.State != gossip.Alive || m.Role != string(auth.RoleMaster) || m.Sync == "" || !m.RTTKnown
		})
		slices.SortStableFunc(live, func(a, b gossip.Member) int { return int(a.RTT - b.RTT) })
		for _, m := range live {
			out = append(out, m.Sync)
		}
	}
	for _, addr := range slices.Concat(n.set.Masters, n.id.Masters) {
		if !slices.Contains(out, addr) {
			out = append(out, addr)
		}
	}
	return out
}

// gossipConfig returns the gossip configuration, or nil if gossip is disabled or the node has no gossip
// key.
func (n *Node) gossipConfig() (*gossip.Config, error) {
	if n.set.Listen.Gossip == "" {
		return nil, nil
	}
	key, err := os.ReadFile(n.set.Path("gossip.key"))
	if errors.Is(err, fs.ErrNotExist) {
		n.log().Warn("gossip is disabled: this node has no gossip key")
		return nil, nil
	}
	if err != nil {
		return nil, datadir.Errorf("open node", n.set.Path("gossip.key"), "%v", err)
	}
	n.gossipKeys.joinedWith = key
	c := &gossip.Config{
		Key: gossipKeys(n.gossipKeys.keys.Ring(), key, n.env.Now())[0], Label: n.id.Cluster, Preset: gossip.WAN, Logger: n.env.Logger, Bind: n.set.Listen.Gossip, Advertise: n.set.Advertise.Gossip, NoDrain: !n.env.Drain,
		Meta:  gossip.Meta{Node: uint32(n.id.Node), Role: string(n.id.Role), Site: n.id.Site, HTTP: config.Advertised(n.set.Advertise.HTTP, n.set.Listen.HTTP)},
		Seeds: func(context.Context) []string { return n.gossipSeeds() },
	}
	if n.serves() {
		c.Meta.Sync = config.Advertised(n.set.Advertise.Sync, n.set.Listen.Sync)
	}
	if n.env.ListenPacket == nil {
		return c, nil
	}
	return c, n.simulateGossip(c)
}

// simulateGossip routes gossip over the injected network.
func (n *Node) simulateGossip(c *gossip.Config) error {
	pc, err := n.env.ListenPacket(n.set.Listen.Gossip)
	if err != nil {
		return err
	}
	l, err := n.env.Listen(n.set.Listen.Gossip)
	if err != nil {
		return errors.Join(err, pc.Close())
	}
	c.Transport = gossip.NewPacketTransport(pc, l, n.env.Dial, config.Advertised(n.set.Advertise.Gossip, n.set.Listen.Gossip))
	return nil
}

// gossipSeeds returns the masters' hosts combined with this node's gossip port. All nodes of a cluster use
// the same gossip port.
func (n *Node) gossipSeeds() []string {
	_, port, err := net.SplitHostPort(n.set.Listen.Gossip)
	if err != nil {
		return nil
	}
	var out []string
	for _, addr := range slices.Concat(n.set.Masters, n.id.Masters) {
		if host, _, err := net.SplitHostPort(addr); err == nil {
			out = append(out, net.JoinHostPort(host, port))
		}
	}
	return out
}
