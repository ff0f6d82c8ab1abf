package server

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/bulk"
	"github.com/tradepost-crm/tradepost/app/campaign"
	"github.com/tradepost-crm/tradepost/app/channel/document"
	"github.com/tradepost-crm/tradepost/app/channel/support"
	"github.com/tradepost-crm/tradepost/app/channel/webform"
	"github.com/tradepost-crm/tradepost/app/company"
	appfleet "github.com/tradepost-crm/tradepost/app/fleet"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/app/workflow"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/server/secondcopy"
	"github.com/tradepost-crm/tradepost/web"
)

func (n *Node) appConfig() app.Config {
	validators := slices.Concat(
		records.Validators(), reports.Validators(), appfleet.Validators(), []app.Validator{webform.Validate})
	c := app.Config{Node: n.backend(), Self: n.id.Node, Site: n.id.Site, Master: n.master != nil, Validators: validators,
		Blobs: n.blobs, MaxFileBytes: int64(n.settings.FileMB) << 20, Hook: n.plugins.BeforeWrite, Keys: n.keys,
		Audit: n.audit, Anomalies: n.anomalyDetector, Mail: n.mailConfig(), Logger: n.env.Logger, Now: n.env.Now,
		Rand: n.env.Rand, Background: n.background, TempDir: n.settings.Dir, FollowUp: support.EmailReplies}
	configured := sync.OnceValue(func() string { return ownURL(n) })
	c.URL = func() string { return cmp.Or(n.commands.url.approved(), configured()) }
	c.Hosted, c.ColumnBytes = n.env.Hosted, columnLimit(n.env.Hosted)
	c.UsesWebCA = func() bool { return n.listener.UsesWebCA() }
	c.Validators = append(c.Validators, template.RenameTranslations, template.ValidateTemplates, app.ResolveLookups)
	c.Validators = append(c.Validators, campaign.Validate, company.ValidateLogo, company.ValidateColor,
		company.ValidateCurrency, workflow.ValidateTemplateNames)
	if n.master != nil {
		c.SitesBehind = n.master.SitesBehind
	}
	if n.env.Hosted {
		c.Node = app.WithQuota(n.master, n.env.Quota, n.storage.UsedBytes)
	}
	if n.env.WrapNode != nil {
		c.Node = n.env.WrapNode(c.Node)
	}
	c.EgressAllow = config.Prefixes(n.settings.EgressAllow)
	if n.replica != nil {
		c.UpstreamURL = func() string { return n.dialer.URLs()[n.replica.LastUpstream()] }
		c.CallMaster = newMasterCaller(n).call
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
		Fleet:          appfleet.Service{Members: n.members, Hints: n.discoveryHints, Clock: n.clock},
		Documents:      document.Renderer{Fonts: n.reports.Fonts},
		Status:         n.Status,
		Health:         n.health.own,
		ObserveLatency: n.health.latency.Observe,
		Authenticate:   n.authenticate,
		CheckIntegrity: n.check,
		VerifyAudit:    n.verifyAudit,
		Peering:        peering{n},
		WebCA:          webCerts{n}.ca,
		WAN:            n.env.WAN,
		Prober:         n.prober,
		Web:            web.Files(),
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
		c.CheckMember = func() error { return checkMember(n.replica) }
		c.Outbox, c.CheckUnlocked = n.outbox, func() error { return n.lease.checkAccess(auth.LeaseLocked) }
		c.Fleet.Lease = n.lease
		c.Unlocker = &n.sealedKeys
		return c
	}
	c.Fleet.CA, c.Fleet.RemoveMaster = n.master.CA(), n.master.RemoveMaster
	c.Masters = operator{n.master, n}
	c.Tunnels = n.tunnels
	c.Recovery = n.dataRecovery()
	c.Fleet.NewJoinToken, c.Thaw = n.newJoinToken, n.master.Thaw
	c.Backups = &httpapi.Backups{Write: n.WriteSnapshot, Announce: n.announceBackup, Scheduler: n.backups}
	c.Backups.Import = secondcopy.Importer{App: n.app, Master: n.master, Audit: n.auditArchive}.Import
	c.Peers = &httpapi.Peers{List: n.peers, TransferLeadership: n.master.TransferLeader}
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
	} else {
		c.Keys = n.sealedKeys.Store
	}
	return c
}
