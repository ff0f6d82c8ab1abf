package server

import (
	"context"
	"net"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/fleet/atlas"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/store"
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
	revocationKey, err := ca.RevocationKey()
	if err != nil {
		return err
	}
	g, err := n.gossipConfig()
	if err != nil {
		return err
	}
	n.master, err = master.Open(master.Config{
		Business:          rule.Business{SigningKey: revocationKey},
		RaftHostDerived:   n.settings.RaftHostFromURL(),
		JoinedRaftAddress: n.id.RaftAddress, OnDemand: n.env.Hosted, GrowBytes: n.env.GrowBytes,

		Dir: n.settings.Dir, Node: cert, CA: ca, CAKey: key, City: n.settings.City, Country: n.id.Country,
		Listen: masterPorts{n}.listen, Dial: n.env.Dial,

		SyncAddress: n.settings.Advertised().Sync,
		RaftAddress: n.settings.Advertised().Raft,
		URL:         n.settings.NodeURL(),
		Protocol:    n.env.Protocol,
		Gossip:      g,

		AuditHead:       n.auditHeadFunc(),
		MissingBuiltins: catalog.UpgradeRequests,
		SendKeys:        n.keySync.serve,
		KeyFingerprint:  n.keySync.fingerprint,
		ServeFleet:      n.servePeer,
		ServeRenewal:    newCertIssuer(n, ca).Serve,
		ServeJobs:       n.serveJobs,

		Now:          n.env.Now,
		ObserveClock: n.clock.Corroborate,
		Rand:         n.env.Rand,
		Logger:       n.env.Logger,
		Metrics:      master.NewMetrics(n.registry),
		Tracer:       n.tracer,
		Fatal:        n.env.Fatal,
	})
	if err == nil {
		nodeMetrics{n}.registerAutopilot()
		n.problems.add(func() *api.NodeProblem { return rollbackProblem(n.master) })
		n.problems.add(n.masterRecoveryProblem)
	}
	return err
}

func rollbackProblem(m *master.Master) (problem *api.NodeProblem) {
	_, _ = m.Read(context.Background(), app.Local, func(r *store.Reader) error { // a failed database is a problem of its own
		open, err := fsm.HasOpenRollback(r)
		if open {
			problem = new(health.RolledBack())
		}
		return err
	})
	return problem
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
	initial := master.Initial{Catalog: builtin}
	if city, _, err := atlas.Find(n.settings.City, ""); err == nil { // otherwise the admin chooses the time zone during setup
		initial.TimeZone = city.TimeZone()
	}
	if err := n.master.Bootstrap(ctx, initial); err != nil {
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

func (n *Node) purger() *privacy.Purger {
	return &privacy.Purger{Node: n.API(), Self: n.id.Node, Purge: n.purgeOutsideStore, Compact: n.master.CompactAndScrub, Logger: n.log()}
}

func (n *Node) newJoinToken(g auth.JoinGrant) (auth.JoinString, crm.Op, error) {
	if n.env.Hosted && g.Role.AssignedRole() == auth.RoleMaster { // its edits would bypass the quotas
		const message = "only your provider can add a master to a hosted organization; " +
			"add a replica, or ask to move to your own server"
		return auth.JoinString{}, crm.Op{}, &crm.Error{Code: crm.CodeForbidden, Item: "role", Message: message}
	}
	token, op, err := n.master.NewToken(g)
	if !n.env.Hosted && n.settings.ACME.Directory != config.Default().ACME.Directory {
		token.ACMEDirectory = n.settings.ACME.Directory
	}
	return token, op, err
}

func (n *Node) peers(ctx context.Context) ([]api.Peer, error) {
	list, err := n.master.ListPeers(ctx)
	out := make([]api.Peer, 0, len(list))
	for _, p := range list {
		out = append(out, api.Peer{ID: p.ID, Address: p.Address, Suffrage: p.Suffrage, Leader: p.Leader, Stale: p.Stale})
	}
	return out, err
}

func (n *Node) dataRecovery() *records.Recovery {
	erased := func() (subjects []string, err error) {
		persons, err := datadir.ReadErased(n.settings)
		for _, person := range persons {
			subjects = append(subjects, strings.Split(person, ",")...)
		}
		return subjects, err
	}
	hasCopies := func(node crm.NodeID) bool {
		return api.Health{Problems: n.nodeReports.Health(node).Problems}.Has(health.CodeRecoveryPending)
	}
	return &records.Recovery{Offers: n.offers.copies, HasCopies: hasCopies, Erased: erased,
		Refused: func() map[crm.NodeID]string { return n.master.UnknownReplicas() },
		Mask:    privacy.Mask, RecordImport: privacy.RecordImport}
}
