package server

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	appfleet "github.com/tradepost-crm/tradepost/app/fleet"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/jobs"
	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/gossip"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/web"
)

func (n *Node) appConfig() app.Config {
	c := app.Config{Node: n.bare(), Self: n.id.Node, Site: n.id.Site, Master: n.master != nil, Validators: slices.Concat(records.Validators(), reports.Validators(), appfleet.Validators()),
		Keys: n.keys, Audit: n.audit, Watch: n.watch, Mail: n.mailer(), Logger: n.env.Logger, Now: n.env.Now, Rand: n.env.Rand}
	if n.replica != nil {
		c.Lease = func() error { return n.lease.allow(auth.ReadOnly) }
	}
	return c
}

// apiConfig returns the configuration of this node's HTTP server.
func (n *Node) apiConfig() httpapi.Config {
	c := httpapi.Config{
		App: n.app, Reports: n.reports, Accounts: n.accounts, Jobs: n.jobs, Fleet: appfleet.Service{Members: n.members, Hints: n.hints},
		Status: n.Status, Authenticate: n.authenticate, Check: n.check, VerifyAudit: n.verifyAudit, Peering: peering{n}, Wan: n.env.Wan, Prober: n.prober,
		Web: web.Files(), Colour: n.set.Company.Colour, Registry: n.registry, Tracer: n.tracer, Load: n.set.Load, MaxFile: int64(n.set.FileMB) << 20, Proxies: config.Prefixes(n.set.WebProxies), OpenMetrics: n.set.OpenMetrics,
		Demo: n.env.Demo, CookieSuffix: n.cookieSuffix(),
	}
	if n.replica != nil {
		c.Outbox, c.Locked = n.outbox, func() error { return n.lease.allow(auth.Locked) }
		return c
	}
	c.Masters = operator{n.master, n}
	c.CreateToken, c.Thaw = n.createToken, n.master.Thaw
	c.Backups = &httpapi.Backups{Write: n.writeBackup, Announce: n.announceBackup, Scheduler: n.backups}
	c.Peers = &httpapi.Peers{List: n.peers, Remove: n.master.RemovePeer, Transfer: n.master.TransferLeader}
	return c
}

// cookieSuffix distinguishes this node's cookies from those of every other node, in any cluster.
func (n *Node) cookieSuffix() string {
	return fmt.Sprintf("-%.4x", sha256.Sum256(fmt.Appendf(nil, "%s/%d", n.id.Cluster, n.id.Node)))
}

func (n *Node) jobsConfig() jobs.Config {
	return jobs.Config{Dir: n.set.DataPath("jobs"), App: n.app, Site: n.id.Site, Keys: n.keys, Sealing: n.keys.Sealing, Now: n.env.Now, Logger: n.log(),
		Replace: func(path string, b []byte) error { return atomicfile.Write(path, b, 0o600) }}
}

func (n *Node) retention() *privacy.Retention {
	return &privacy.Retention{Node: n.API(), Self: n.id.Node, Leading: n.master.Leading, Purge: n.purge, Forget: n.master.Forget, Now: n.env.Now, Rand: n.env.Rand, Logger: n.log()}
}

func (n *Node) resealer() *privacy.Resealer {
	return &privacy.Resealer{Node: n.API(), Site: n.id.Site, Keys: n.keys, Leading: func() bool { return n.master.Status().Leads }, Now: n.env.Now, Logger: n.log()}
}

func (n *Node) authenticate(header string) (string, error) {
	t, err := n.tokens.Find(header)
	if err == nil {
		err = n.standing(t)
	}
	return t.Actor, err
}

// members returns this node's view of the cluster. It combines gossip and health reports with the Raft log
// and sessions at a master, or with the node's own sessions at a replica.
func (n *Node) members(ctx context.Context) ([]appfleet.Member, error) {
	others := n.inSession
	if n.master != nil {
		others = n.byMaster
	}
	list, err := others(ctx)
	known := withGossip(list, n.gossiped())
	now := n.env.Now()
	for _, t := range n.fleet.known(now, false) {
		m := known[t.Node]
		m.Node, m.Vitals, m.Told = t.Node, &t.Vitals, t.heard
		if m.Told.After(m.Heard) {
			m.Heard = m.Told
		}
		m.Silent = now.Sub(m.Heard) > n.fleet.silence(n.master == nil || t.Vitals.Above != "" || t.Vitals.Trouble != "")
		known[t.Node] = m
	}
	own, failed := n.vitals(ctx)
	self := known[n.id.Node]
	self.Node, self.Vitals, self.Told = n.id.Node, &own, now
	known[n.id.Node] = self
	return slices.Collect(maps.Values(known)), errors.Join(err, failed)
}

// withGossip merges gossip state into the members. Gossip does not update the last-seen time: it uses a
// separate port and may work while sync traffic is blocked.
func withGossip(list []appfleet.Member, gossiped []gossip.Member) map[crm.NodeID]appfleet.Member {
	known := map[crm.NodeID]appfleet.Member{}
	for _, m := range list {
		known[m.Node] = m
	}
	for _, g := range gossiped {
		m := known[crm.NodeID(g.Node)]
		m.Node, m.State, m.Since = crm.NodeID(g.Node), g.State.String(), g.Since
		if g.RTTKnown {
			m.RTT = cmp.Or(g.RTT, m.RTT)
		}
		known[m.Node] = m
	}
	return known
}

func (n *Node) gossiped() []gossip.Member {
	if n.gossip != nil {
		return n.gossip.Members()
	}
	if n.master != nil {
		return n.master.GossipMembers()
	}
	return nil
}

// membersFromMaster returns the members as the masters see them.
func (n *Node) byMaster(ctx context.Context) (out []appfleet.Member, err error) {
	list, err := n.master.Members(ctx)
	for _, m := range list {
		out = append(out, appfleet.Member{Node: m.Node, RTT: m.RTT, Heard: m.Seen, Frozen: m.Frozen, FrozenSince: m.FrozenSince, Thawed: m.Thawed})
	}
	return out, err
}

// connectedMembers returns this replica's downstream nodes, if it is a relay, and its upstream master or
// relay.
func (n *Node) inSession(ctx context.Context) (out []appfleet.Member, err error) {
	for _, below := range n.replica.Served() {
		out = append(out, appfleet.Member{Node: below.Node, RTT: below.RTT, Heard: below.Heard})
	}
	s, served := n.replica.Status(), len(out)
	if !s.Connected {
		return out, nil
	}
	_, err = n.replica.Read(ctx, crm.Demand{Level: crm.Local}, func(r *store.Reader) error {
		out = out[:served]
		for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return err
			}
			if rec.Value(crm.NodeSync).Str() == s.Master {
				out = append(out, appfleet.Member{Node: crm.NodeID(rec.Value(crm.NodeNumber).Int()), RTT: s.RTT, Heard: n.env.Now()})
			}
		}
		return nil
	})
	return out, err
}

func (n *Node) check(ctx context.Context) ([]api.Finding, error) {
	if n.master != nil {
		found, err := n.master.Check(ctx)
		return masterFindings(found), err
	}
	found, err := n.replica.Check(ctx)
	return replicaFindings(found), err
}

func (n *Node) outbox(ctx context.Context) ([]api.OutboxEntry, error) {
	entries, err := n.replica.Outbox(ctx)
	if err != nil {
		return nil, err
	}
	var schema *crm.Schema
	_, err = n.replica.Read(ctx, crm.Demand{Level: crm.Local}, func(r *store.Reader) error {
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

func (n *Node) createToken(ctx context.Context, site, role string, ttl time.Duration) (api.JoinToken, error) {
	js, err := n.master.CreateToken(ctx, "admin", site, auth.Role(role), ttl)
	if err != nil {
		return api.JoinToken{}, err
	}
	text, err := js.Encode()
	return api.JoinToken{ID: js.Token.ID, Token: text, Site: site, Role: role, Expires: n.env.Now().Add(ttl).UTC()}, err
}

func (n *Node) peers(ctx context.Context) ([]api.Peer, error) {
	list, err := n.master.ListPeers(ctx)
	out := make([]api.Peer, 0, len(list))
	for _, p := range list {
		out = append(out, api.Peer{ID: p.ID, Address: p.Address, Suffrage: p.Suffrage, Leader: p.Leader, Stale: p.Stale})
	}
	return out, err
}
