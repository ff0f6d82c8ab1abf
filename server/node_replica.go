package server

import (
	"context"
	"crypto/x509"
	"net"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/gossip"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/server/diskcrypt"
	"github.com/tradepost-crm/tradepost/server/monitor"
	"github.com/tradepost-crm/tradepost/server/nodecert"
	"github.com/tradepost-crm/tradepost/store"
)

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
		SavedAsOf:  monitor.SavedAsOf(n.settings.Dir, n.log()),
		Purge:      n.purgeOutsideStore,

		ObserveClock: clockKeeper{n}.observeUpstream,
		AuditHead:    n.auditHeadFunc(),
		Revocations:  revocationExchange{n},
	})
	return err
}

// servesReplicas reports whether the node is a master or a relay.
func (n *Node) servesReplicas() bool { return n.id.Role == auth.RoleMaster || n.settings.Relay }

// relayConfig returns the replica's relay configuration, or nil if it is not a relay.
func (n *Node) relayConfig(cert *auth.NodeCert, ca *x509.Certificate) *replica.Relay {
	if !n.servesReplicas() {
		return nil
	}
	listen := func() (net.Listener, error) {
		l, err := n.env.Listen(n.settings.Listeners().Sync)
		if err != nil {
			return nil, err
		}
		return n.traffic.Listener(l), nil
	}
	return &replica.Relay{
		Listen:  listen,
		Address: n.settings.Advertised().Sync,
		TLS: auth.ServerTLS(cert, ca, n.env.Now,
			auth.ALPNSync, auth.ALPNLink, auth.ALPNKeys, auth.ALPNFleet, auth.ALPNProbe, auth.ALPNBlob, auth.ALPNAudit,
			auth.ALPNRenewTunnel, auth.ALPNRevoke),
		Link:           auth.ClientTLS(cert, ca, n.env.Now, nil, auth.ALPNLink),
		ServeKeys:      n.keySync.serve,
		KeyFingerprint: n.keySync.fingerprint,
		ServeRenewal:   nodecert.NewRelay(n.renewer).Serve,
		ServeFleet:     n.servePeer,
	}
}

// lockDisk removes the key from the kernel after the node has closed its files. It keeps the key during a
// restart, because only masters provide it and a replica behind a relay may be unable to reach a master.
func (n *Node) lockDisk() {
	if n.commands.restarting.Load() {
		return
	}
	if err := diskcrypt.LockOnClose(n.settings.Dir); err != nil {
		n.log().Warn("failed to lock the encrypted directory", "error", err)
	}
}

func (n *Node) outbox(ctx context.Context) ([]api.OutboxEntry, error) {
	entries, err := n.replica.Outbox(ctx)
	if err != nil {
		return nil, err
	}
	var schema *crm.Schema
	_, err = n.replica.Read(ctx, crm.Consistency{Level: crm.Local}, func(r *store.Reader) error {
		schema = r.Schema()
		return nil
	})
	out := make([]api.OutboxEntry, 0, len(entries))
	for _, e := range entries {
		m := e.Mutation
		out = append(out, api.OutboxEntry{Seq: m.Seq, At: e.At, Actor: m.Actor, Intent: m.Intent, Bytes: e.Bytes, Ops: crm.FormatOps(schema, m.Ops)})
	}
	return out, err
}
