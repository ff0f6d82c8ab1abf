package server

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/bulk"
	"github.com/tradepost-crm/tradepost/app/campaign"
	"github.com/tradepost-crm/tradepost/app/channel/document"
	"github.com/tradepost-crm/tradepost/app/channel/webform"
	"github.com/tradepost-crm/tradepost/app/company"
	appfleet "github.com/tradepost-crm/tradepost/app/fleet"
	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/web"
)

func (n *Node) appConfig() app.Config {
	validators := slices.Concat(
		records.Validators(), reports.Validators(), appfleet.Validators(), []app.Validator{webform.Validate})
	c := app.Config{Node: n.backend(), Self: n.id.Node, Site: n.id.Site, Master: n.master != nil, Validators: validators,
		Blobs: n.blobs, MaxFileBytes: int64(n.settings.FileMB) << 20, Hook: n.plugins.BeforeWrite, Keys: n.keys,
		Audit: n.audit, Anomalies: n.anomalyDetector, Mail: n.mailConfig(), Logger: n.env.Logger, Now: n.env.Now,
		Rand: n.env.Rand, Background: n.background, TempDir: n.settings.Dir}
	c.Validators = append(c.Validators, template.RenameTranslations, template.ValidateTemplates, app.ResolveLookups)
	c.Validators = append(c.Validators, campaign.Validate, company.ValidateLogo, company.ValidateCurrency)
	if n.env.Hosted {
		c.Node = app.WithQuota(n.master, n.env.Quota, n.storage.UsedBytes)
	}
	if n.env.WrapNode != nil {
		c.Node = n.env.WrapNode(c.Node)
	}
	c.EgressAllow = config.Prefixes(n.settings.EgressAllow)
	if n.replica != nil {
		c.CheckActor = func(actor string) error { return n.lease.checkActor(actor) }
		c.CheckLease = func() error { return n.lease.checkAccess(auth.LeaseReadOnly) }
	}
	return c
}

// apiConfig returns the configuration of this node's HTTP server.
func (n *Node) apiConfig() httpapi.Config {
	c := httpapi.Config{
		App:            n.app,
		Reports:        n.reports,
		Analytics:      n.analytics,
		Accounts:       n.accounts,
		Jobs:           n.jobs,
		Workflows:      &n.workflows,
		Fleet:          appfleet.Service{Members: n.members, Hints: n.discoveryHints},
		Documents:      document.Renderer{Fonts: n.reports.Fonts},
		Status:         n.Status,
		Authenticate:   n.authenticate,
		CheckIntegrity: n.check,
		VerifyAudit:    n.verifyAudit,
		Peering:        peering{n},
		WAN:            n.env.WAN,
		Prober:         n.prober,
		Web:            web.Files(),
		PortalColor:    n.settings.Company.Color,
		Registry:       n.registry,
		Tracer:         n.tracer,
		RateLimit:      n.settings.RateLimit,
		TrustedProxies: config.Prefixes(n.settings.TrustedProxies),
		PublicMetrics:  n.settings.PublicMetrics,
		Hosted:         n.env.Hosted,
		Quota:          n.env.Quota,
		Demo:           n.env.Demo,
		CookieSuffix:   n.cookieSuffix(),
		Version:        n.env.Version,
		MCPWriters:     n.settings.MCPWriters,
		Plugins:        n.plugins,
		Mirror:         n.mirror,
	}
	if n.replica != nil {
		c.Outbox, c.CheckUnlocked = n.outbox, func() error { return n.lease.checkAccess(auth.LeaseLocked) }
		c.Fleet.Lease = n.lease
		return c
	}
	c.Fleet.CA = n.master.CA()
	c.Masters = operator{n.master, n}
	c.Recovery = n.dataRecovery()
	c.CreateJoinToken, c.Thaw = n.createToken, n.master.Thaw
	c.Backups = &httpapi.Backups{Write: n.WriteSnapshot, Announce: n.announceBackup, Scheduler: n.backups}
	c.Peers = &httpapi.Peers{List: n.peers, Remove: n.master.RemovePeer, TransferLeadership: n.master.TransferLeader}
	return c
}

// cookieSuffix distinguishes this node's cookies from those of every other node, in any cluster.
func (n *Node) cookieSuffix() string {
	return fmt.Sprintf("-%.4x", sha256.Sum256(fmt.Appendf(nil, "%s/%d", n.id.Cluster, n.id.Node)))
}

func (n *Node) jobsConfig() bulk.Config {
	c := bulk.Config{Dir: n.settings.DataPath("jobs"), App: n.app, Site: n.id.Site, Keys: n.keys, Now: n.env.Now, Logger: n.log(),
		CheckEncryption: n.keys.CheckCanEncrypt, FetchKeys: n.keySync.fetchMissing,
		MaxTotalJobs: n.env.Quota.Jobs, MaxTotalBytes: n.env.Quota.StorageBytes(),
		MediaType:       records.Files{DetectType: http.DetectContentType}.MediaType,
		WriteFileAtomic: func(path string, b []byte) error { return atomicfile.Write(path, b, 0o600) }}
	if n.master != nil {
		c.Masters = n.master
	}
	return c
}

func (n *Node) purger() *privacy.Purger {
	return &privacy.Purger{Node: n.API(), Self: n.id.Node, Purge: n.purgeOutsideStore, Compact: n.master.CompactAndScrub, Logger: n.log()}
}

func (n *Node) authenticate(header string) (string, error) {
	t, err := n.tokens.Find(header)
	if err == nil {
		err = n.checkNotRevoked(t)
	}
	if err == nil {
		err = n.checkTokenSite(t)
	}
	return t.Actor, err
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

func (n *Node) createToken(ctx context.Context, site, role string, ttl time.Duration) (api.JoinToken, error) {
	if n.env.Hosted && auth.Role(role).AssignedRole() == auth.RoleMaster { // its edits would bypass the quotas
		const message = "only your provider can add a master to a hosted organization; " +
			"add a replica, or ask to move to your own server"
		return api.JoinToken{}, &crm.Error{Code: crm.CodeForbidden, Item: "role", Message: message}
	}
	joinString, err := n.master.CreateToken(ctx, "admin", site, auth.Role(role), ttl)
	if err != nil {
		return api.JoinToken{}, err
	}
	text, err := joinString.Encode()
	return api.JoinToken{ID: joinString.Token.ID, Token: text, Site: site, Role: role, ExpiresAt: n.env.Now().Add(ttl).UTC()}, err
}

func (n *Node) peers(ctx context.Context) ([]api.Peer, error) {
	list, err := n.master.ListPeers(ctx)
	out := make([]api.Peer, 0, len(list))
	for _, p := range list {
		out = append(out, api.Peer{ID: p.ID, Address: p.Address, Suffrage: p.Suffrage, Leader: p.Leader, Stale: p.Stale})
	}
	return out, err
}
