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
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/gossip"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/diskcrypt"
)

func (n *Node) openMaster(cert *auth.NodeCert) error {
	ca, err := auth.LoadCA(n.settings.Dir)
	if err != nil {
		return err
	}
	key, err := ca.KeyDER()
	if err != nil {
		return err
	}
	g, err := n.gossipConfig()
	if err != nil {
		return err
	}
	listen := map[string]string{master.ListenSync: n.settings.Listen.Sync, master.ListenRaft: n.settings.Listen.Raft}
	joinedAddr := ""
	if !n.id.Bootstrap { // the first master has not published an address yet
		joinedAddr = config.Advertised(n.id.Network.Advertise.Raft, n.id.Network.Listen.Raft)
	}
	n.master, err = master.Open(master.Config{
		Business:          rule.Business{},
		JoinedRaftAddress: joinedAddr, OnDemand: n.env.Hosted, GrowBytes: n.env.GrowBytes,

		Dir: n.settings.Dir, Node: cert, CA: ca, CAKey: key, City: n.settings.City, Country: n.settings.Country,
		Listen: func(kind string) (net.Listener, error) { return n.env.Listen(listen[kind]) }, Dial: n.env.Dial,

		SyncAddress: config.Advertised(n.settings.Advertise.Sync, n.settings.Listen.Sync),
		RaftAddress: config.Advertised(n.settings.Advertise.Raft, n.settings.Listen.Raft),
		HTTPAddress: config.Advertised(n.settings.Advertise.HTTP, n.settings.Listen.HTTP),
		Preset:      n.settings.RaftTiming,
		Protocol:    n.env.Protocol,
		Gossip:      g,

		AuditHead:       n.auditHeadFunc(),
		MissingBuiltins: catalog.UpgradeRequests,
		SendKeys:        n.keySync.serve,
		KeyFingerprint:  n.keySync.fingerprint,
		ServeFleet:      n.servePeer,
		ServeJobs:       n.serveJobs,

		Now:     n.env.Now,
		Rand:    n.env.Rand,
		Logger:  n.env.Logger,
		Metrics: master.NewMetrics(n.registry),
		Tracer:  n.tracer,
		Fatal:   n.env.Fatal,
	})
	if err == nil {
		n.registerAutopilotMetrics()
	}
	return err
}

// serveJobs serves another master. The Raft port accepts connections before the jobs are loaded.
func (n *Node) serveJobs(ctx context.Context, c net.Conn) {
	if n.jobsLoaded.Load() {
		n.jobs.ServeMaster(ctx, c)
	}
}

// bootstrap initializes the cluster when its first master first runs, and then clears the bootstrap flag
// in node.json.
func (n *Node) bootstrap(ctx context.Context) error {
	builtin := slices.Concat(catalog.Requests("cluster"),
		[]crm.Request{catalog.PipelineRequest("cluster"), catalog.PrivacyRequest("cluster"), catalog.PaymentTermsRequest("cluster")},
		catalog.DashboardRequests("cluster"), catalog.RoleRequests("cluster"))
	if err := n.master.Bootstrap(ctx, master.Initial{Catalog: builtin}); err != nil {
		if ctx.Err() != nil {
			return nil // the next start resumes the bootstrap
		}
		return err
	}
	n.keySync.fetchMissing(ctx)
	n.log().Info("cluster bootstrapped", "cluster", n.id.Cluster)
	id := n.id
	id.Bootstrap = false
	return datadir.WriteIdentity(n.settings.Dir, id)
}

// servesReplicas reports whether the node is a master or a relay.
func (n *Node) servesReplicas() bool { return n.id.Role == auth.RoleMaster || n.settings.Relay }

// relayConfig returns the replica's relay configuration, or nil if it is not a relay.
func (n *Node) relayConfig(cert *auth.NodeCert, ca *x509.Certificate) *replica.Relay {
	if !n.servesReplicas() {
		return nil
	}
	listen := func() (net.Listener, error) {
		l, err := n.env.Listen(n.settings.Listen.Sync)
		if err != nil {
			return nil, err
		}
		return n.traffic.Listener(l), nil
	}
	return &replica.Relay{
		Listen:         listen,
		Address:        config.Advertised(n.settings.Advertise.Sync, n.settings.Listen.Sync),
		TLS:            auth.ServerTLS(cert, ca, n.env.Now, auth.ALPNSync, auth.ALPNLink, auth.ALPNKeys, auth.ALPNFleet, auth.ALPNProbe, auth.ALPNBlob),
		Link:           auth.ClientTLS(cert, ca, n.env.Now, nil, auth.ALPNLink),
		ServeKeys:      n.keySync.serve,
		KeyFingerprint: n.keySync.fingerprint,
		ServeFleet:     n.servePeer,
	}
}

func (n *Node) openReplica(cert *auth.NodeCert, ca *x509.Certificate) error {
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
		Business:   rule.Business{},
		Dir:        n.settings.DataPath(),
		ID:         replica.ID{Cluster: n.id.Cluster, Site: n.id.Site, Node: n.id.Node},
		TLS:        auth.ClientTLS(cert, ca, n.env.Now, nil, auth.ALPNSync),
		Dial:       n.env.Dial,
		Masters:    n.masterAddrs,
		Protocol:   n.env.Protocol,
		Relay:      n.relayConfig(cert, ca),
		BackoffMax: n.env.MaxBackoff,
		Now:        n.env.Now,
		Rand:       n.env.Rand,
		Logger:     n.env.Logger,
		Metrics:    replica.NewMetrics(n.registry),
		Tracer:     n.tracer,
		Purge:      n.purgeOutsideStore,
		AuditHead:  n.auditHeadFunc(),
	})
	return err
}

// purgeOutsideStore removes the data of purged or erased records that is kept outside the store: blobs, job files,
// field encryption keys and portal credentials. A node that is not ready yet skips the keys and credentials. That is
// safe, because only a ready node acknowledges an erasure, and it removes them first.
func (n *Node) purgeOutsideStore(ctx context.Context) error {
	if n.replica != nil && n.keys.Ring().Empty() { // the replica has just started, and needs the keys to decrypt job files
		if err := n.keySync.fetch(ctx, n.upstreamAddr()); err != nil { // not fatal: the node may have no job files
			n.log().Debug("failed to fetch field encryption keys", "error", err)
		}
	}
	if n.keys != nil && n.backend().Ready() == nil {
		if err := n.keySync.applyErasures(ctx); err != nil {
			return err
		}
	}
	if n.portal != nil && n.backend().Ready() == nil {
		if err := n.portal.RevokeFormerCustomers(ctx); err != nil {
			return err
		}
	}
	if err := n.blobs.Collect(ctx); err != nil || n.jobs == nil {
		return err
	}
	return n.jobs.Purge(ctx)
}

// masterAddrs returns the sync addresses to try: first the masters whose round-trip time gossip has
// measured, nearest first, and then those from the settings and from the join response.
func (n *Node) masterAddrs() []string {
	var out []string
	if n.gossip != nil {
		live := slices.DeleteFunc(n.gossip.Members(), func(m gossip.Member) bool {
			return m.State != gossip.Alive || m.Role != string(auth.RoleMaster) || m.SyncAddr == "" || !m.RTTKnown
		})
		slices.SortStableFunc(live, func(a, b gossip.Member) int { return int(a.RTT - b.RTT) })
		for _, m := range live {
			out = append(out, m.SyncAddr)
		}
	}
	for _, addr := range slices.Concat(n.settings.Masters, n.id.Masters) {
		if !slices.Contains(out, addr) {
			out = append(out, addr)
		}
	}
	return out
}

// gossipConfig returns the gossip configuration, or nil if gossip is disabled or the node has no gossip
// key.
func (n *Node) gossipConfig() (*gossip.Config, error) {
	if n.settings.Listen.Gossip == "" {
		return nil, nil
	}
	key, err := os.ReadFile(n.settings.Path("gossip.key"))
	if errors.Is(err, fs.ErrNotExist) {
		n.log().Warn("gossip is disabled: this node has no gossip key")
		return nil, nil
	}
	if err != nil {
		return nil, datadir.Errorf("open node", n.settings.Path("gossip.key"), "%v", err)
	}
	n.gossipKeys.joinKey = key
	c := &gossip.Config{
		Key:           gossipKeys(n.gossipKeys.keys.Ring(), key, n.env.Now())[0],
		Label:         n.id.Cluster,
		Preset:        gossip.WAN,
		Logger:        n.env.Logger,
		Bind:          n.settings.Listen.Gossip,
		Advertise:     n.settings.Advertise.Gossip,
		Traffic:       n.traffic,
		SkipProbeWait: !n.env.WaitForGossipTimers,
		Meta: gossip.Meta{
			Node:     uint32(n.id.Node),
			Role:     string(n.id.Role),
			Site:     n.id.Site,
			HTTPAddr: config.Advertised(n.settings.Advertise.HTTP, n.settings.Listen.HTTP),
		},
		Seeds: func(context.Context) []string { return n.gossipSeeds() },
	}
	if n.servesReplicas() {
		c.Meta.SyncAddr = config.Advertised(n.settings.Advertise.Sync, n.settings.Listen.Sync)
	}
	if n.env.ListenPacket == nil {
		return c, nil
	}
	return c, n.useInjectedGossipTransport(c)
}

// useInjectedGossipTransport routes gossip over the network functions in the node's Env, such as those of
// a simulated WAN.
func (n *Node) useInjectedGossipTransport(c *gossip.Config) error {
	pc, err := n.env.ListenPacket(n.settings.Listen.Gossip)
	if err != nil {
		return err
	}
	l, err := n.env.Listen(n.settings.Listen.Gossip)
	if err != nil {
		return errors.Join(err, pc.Close())
	}
	if c.Traffic != nil { // env.Dial is already counted
		pc, l = c.Traffic.PacketConn(pc), c.Traffic.Listener(l)
	}
	c.Transport = gossip.NewPacketTransport(pc, l, n.env.Dial, config.Advertised(n.settings.Advertise.Gossip, n.settings.Listen.Gossip))
	return nil
}

// gossipSeeds returns the masters' hosts combined with this node's gossip port. All nodes of a cluster use
// the same gossip port.
func (n *Node) gossipSeeds() []string {
	_, port, err := net.SplitHostPort(n.settings.Listen.Gossip)
	if err != nil {
		return nil
	}
	var out []string
	for _, addr := range slices.Concat(n.settings.Masters, n.id.Masters) {
		if host, _, err := net.SplitHostPort(addr); err == nil {
			out = append(out, net.JoinHostPort(host, port))
		}
	}
	return out
}

// expectUpstream returns the check of a node with which n exchanges keys, blobs or reports. Any node of the cluster, even
// a removed one, has a certificate with which it could answer at the upstream's address.
func expectUpstream(n *Node) func(auth.Identity) error {
	return func(id auth.Identity) error {
		if n.replica == nil {
			return auth.ExpectMaster(id)
		}
		return n.replica.VerifyUpstream(id, n.upstreamAddr())
	}
}

// lockDisk removes the key from the kernel after the node has closed its files. It keeps the key during a
// restart, because only masters provide it and a replica behind a relay may be unable to reach a master.
func (n *Node) lockDisk() {
	if n.commands.restarting {
		return
	}
	if err := diskcrypt.LockOnClose(n.settings.Dir); err != nil {
		n.log().Warn("failed to lock the encrypted directory", "error", err)
	}
}
