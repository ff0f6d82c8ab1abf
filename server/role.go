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
	n.master, err = master.Open(master.Config{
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

// bootstrap starts the cluster the first time its first master runs, and then
// forgets that there was something to start.
func (n *Node) bootstrap(ctx context.Context) error {
	stock := slices.Concat(catalog.Requests("cluster"), []crm.Request{catalog.Records("cluster"), catalog.PrivacyRecords("cluster")}, catalog.Dashboards("cluster"), catalog.Roles("cluster"))
	if err := n.master.Bootstrap(ctx, master.Initial{Catalogue: stock}); err != nil {
		if ctx.Err() != nil {
			return nil // the next run goes on with it
		}
		return err
	}
	n.log().Info("the cluster has begun", "cluster", n.id.Cluster)
	id := n.id
	id.Bootstrap = false
	return datadir.WriteIdentity(n.set.Dir, id)
}

// serves reports whether the node serves replicas.
func (n *Node) serves() bool { return n.id.Role == auth.RoleMaster || n.set.Relay }

// relay says how a replica serves others, nil if it does not.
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
		TLS: auth.ClientTLS(cert, ca, n.env.Now, nil, auth.ALPNSync), Dial: n.env.Dial, Masters: n.masters, Protocol: n.env.Protocol, Relay: n.relay(cert, ca),
		Now: n.env.Now, Rand: n.env.Rand, Logger: n.env.Logger, Metrics: replica.NewMetrics(n.registry), Tracer: n.tracer, Purge: n.purge, Witness: n.witness(),
	})
	return err
}

// purge removes what this node keeps beside its records of those that are purged or erased: the
// files of jobs, and the keys of sealed fields. A node that does not serve yet does so before it
// acknowledges an erasure, for which it has to serve.
func (n *Node) purge(ctx context.Context) error {
	if n.replica != nil && n.keys.Ring().Empty() { // it has just started; files of jobs open by keys
		if err := n.keySync.fetch(ctx, n.above()); err != nil { // not every node has such files
			n.log().Debug("no keys of sealed fields were fetched", "error", err)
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

// masters returns the sync addresses to try: those gossip has measured, nearest
// first, then those known from settings and joining.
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

// gossipConfig returns nil where gossip is off or the node was given no key.
func (n *Node) gossipConfig() (*gossip.Config, error) {
	if n.set.Listen.Gossip == "" {
		return nil, nil
	}
	key, err := os.ReadFile(n.set.Path("gossip.key"))
	if errors.Is(err, fs.ErrNotExist) {
		n.log().Warn("gossip is off: this node was given no gossip key")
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

// simulateGossip carries gossip over the injected network.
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

// gossipSeeds are the masters' hosts at this node's own gossip port: gossip
// uses one port throughout a cluster.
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
