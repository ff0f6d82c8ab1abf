package server

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/accounts"
	"github.com/tradepost-crm/tradepost/app/analytics"
	"github.com/tradepost-crm/tradepost/app/bulk"
	"github.com/tradepost-crm/tradepost/app/campaign"
	"github.com/tradepost-crm/tradepost/app/channel/email"
	"github.com/tradepost-crm/tradepost/app/channel/support"
	"github.com/tradepost-crm/tradepost/app/channel/webform"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/app/mirror"
	"github.com/tradepost-crm/tradepost/app/notifications"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/plugin"
	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/app/sales"
	"github.com/tradepost-crm/tradepost/app/webhook"
	"github.com/tradepost-crm/tradepost/app/workflow"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/crashloop"
	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/internal/gossip"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/internal/nodeclock"
	"github.com/tradepost-crm/tradepost/internal/pdf"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/internal/probe"
	"github.com/tradepost-crm/tradepost/internal/tracing"
	"github.com/tradepost-crm/tradepost/internal/traffic"
	"github.com/tradepost-crm/tradepost/internal/tunnel"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/server/integrity"
	"github.com/tradepost-crm/tradepost/server/monitor"
	"github.com/tradepost-crm/tradepost/server/nodecert"
	"github.com/tradepost-crm/tradepost/server/secondcopy"
	"github.com/tradepost-crm/tradepost/server/webcert"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

var (
	_ app.Node = (*replica.Replica)(nil)
	_ app.Node = (*master.Master)(nil)
)

// A Node is a running master or replica. Exactly one of master and replica is set.
type Node struct {
	id                 datadir.Identity
	settings           config.Settings
	env                config.Env
	master             *master.Master
	replica            *replica.Replica
	gossip             *gossip.Gossip // replicas only; a master runs its own
	registry           *prometheus.Registry
	tracer             *tracing.Tracer // nil if no collector is configured
	tokens             *auth.Tokens
	serviceAccountUses *auth.UsageLog
	audit              *audit.Log     // nil without HTTP
	auditArchive       *audit.Archive // masters only
	auditSync          auditSync
	anomalyDetector    *anomaly.Detector // access anomaly detection; nil without HTTP
	firstHour          time.Time         // the start of the first hour that anomalyDetector counts
	cert               *auth.NodeCert    // this node's certificate and key, for connections with other nodes
	ca                 *x509.Certificate
	renewer            *nodecert.Renewer
	lease              *lease // replicas only
	blobs              *blobsync.Replicator
	storage            *storageMeter // masters only
	prober             *probe.Prober
	jobs               *bulk.Jobs
	jobsLoaded         atomic.Bool
	background         *crashloop.Guard
	workflows          workflow.Engine
	queue              *queue.Runner   // masters only
	mirror             *mirror.Service // masters only
	reports            *reports.Service
	analytics          *analytics.Service
	accounts           *accounts.Service
	authenticator      *identity.Authenticator // nil without HTTP
	portal             *identity.Portal        // nil without HTTP
	keys               *keyring.Keeper
	keySync            keySync
	sealedKeys         sealedKeys // replicas only
	keyChecker         keyChecker
	gossipKeys         gossipKeyring
	backups            *backup.Scheduler
	backupWatch        backupWatch
	secondCopy         *secondcopy.Writer // nil unless the node is a replica with a backup target
	rollouts           rolloutAgent
	nodeReports        monitor.ReportCache
	fleetSync          fleetSync
	syncMonitor        *monitor.Replica // replicas only
	traffic            *traffic.Counter // with other nodes; replicas only
	dialer             *tunnel.Dialer   // replicas only
	tunnels            *tunnel.Listener // masters with an HTTPS URL only
	siteMonitor        *monitor.Master  // masters only
	streams            peer.Server      // of the exchanges on the sync port
	offers             offerStore       // masters only
	commands           commandRunner
	clock              *nodeclock.Clock
	problems           problemChecks
	health             healthMonitor
	app                *app.App
	plugins            *plugin.Host
	http               *httpapi.Server
	httpLoop           *stoppableLoop
	rebuiltFiles       []string // see integrity.Rebuild
	listener           *webcert.Listener
}

// Open opens the node in s.Dir and its ports. The node serves no requests until Run is called. On error,
// nothing is left open.
func Open(s config.Settings, env config.Env) (*Node, error) {
	return openInheriting(s, env, inherited{})
}

func openInheriting(s config.Settings, env config.Env, from inherited) (*Node, error) {
	env = env.WithDefaults()
	if err := s.Validate(); err != nil {
		return nil, err
	}
	id, release, err := datadir.Acquire(s, env)
	if err != nil {
		return nil, err
	}
	defer release()
	s.City = cmp.Or(s.City, id.City)
	n := &Node{id: id, settings: s, env: env, registry: prometheus.NewRegistry()}
	n.keySync.node, n.keyChecker.node, n.gossipKeys.node, n.fleetSync.node = n, n, n, n
	n.sealedKeys.Store = from.keys
	n.problems.add(n.commands.url.problem.Load)
	if env.ConfigProblem != nil && !env.Hosted {
		n.problems.add(env.ConfigProblem)
	}

	n.health.node, n.health.disk = n, monitor.NewDisk(s.Dir, env.ProbeDisk)
	n.health.proxy = monitor.Proxy{URL: s.ReverseProxyURL(), Backend: s.Listeners().HTTP, Dial: env.DialOwnURL}
	n.problems.add(n.health.proxy.Problem)
	n.health.wanted = make(chan struct{}, 1)
	n.fleetSync.refreshes = make(chan chan struct{})
	n.env.Logger = env.Logger.With("node", id.Node, "site", id.Site)
	n.rebuiltFiles = integrity.Rebuild(s, id, n.env)
	if err := (clockKeeper{n}).open(); err != nil {
		return nil, err
	}
	n.offers.now, n.offers.offers = n.env.Now, map[crm.NodeID]offer{}
	if id.Role != auth.RoleMaster {
		n.traffic = new(traffic.Counter)
		n.dialer = id.Dialer(s, n.traffic.Dialer(env.Dial))
		n.env.Dial = n.dialer.Dial
	}
	if !env.Hosted {
		n.registry.MustRegister(ProcessMetrics(s.Dir)...)
	}
	build := meter.Gauges("build_info", "Build information; always 1.", "version", "goversion")
	build.WithLabelValues(env.Version, runtime.Version()).Set(1)
	n.registry.MustRegister(build)
	if err := n.open(); err != nil {
		n.commands.restarting.Store(from.keepUnlocked)
		return nil, errors.Join(err, n.Close())
	}
	nodeMetrics{n}.register()
	return n, nil
}

// open opens the node's parts, each after those that it uses.
func (n *Node) open() error {
	for _, step := range []func() error{n.openSecurity, n.openStorage, n.openApp, n.openServices, n.openHTTP} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// openSecurity opens the certificates, tokens, audit log and keys, and the tracer, which later parts log through.
func (n *Node) openSecurity() error {
	ca, err := auth.LoadCACert(n.settings.Dir)
	if err != nil {
		return err
	}
	cert, err := auth.LoadNodeCert(n.settings.Dir, ca)
	if err != nil {
		return err
	}
	if err := n.id.CheckCertificate(cert.Identity); err != nil {
		return err
	}
	n.cert, n.ca = cert, ca
	openCertRenewal(n)
	n.gossipKeys.registerMetrics()
	if err := n.openTracer(); err != nil {
		return err
	}
	if err := fscrypt.CheckUnlocked(n.settings.Dir); err != nil {
		return err
	}
	if n.tokens, err = auth.LoadTokens(n.settings.DataPath()); err != nil {
		return err
	}
	if n.serviceAccountUses, err = auth.LoadUsageLog(n.settings.DataPath()); err != nil {
		return err
	}
	if err := n.auditSync.open(n); err != nil {
		return err
	}
	if !n.env.NoHTTP {
		if err := n.openAudit(cert); err != nil {
			return err
		}
		n.resumeAnomalyDetection()
	}
	return n.keySync.open(cert, ca)
}

// openStorage opens the master or replica, its file content and its backups.
func (n *Node) openStorage() (err error) {
	if n.id.Role == auth.RoleMaster {
		err = n.openMaster(n.cert)
	} else {
		if err = n.openReplica(n.cert, n.ca); err == nil {
			n.lease, err = openLease(n)
		}
	}
	if err == nil {
		err = blobNode{n}.open()
	}
	if err == nil && n.master != nil {
		n.storage = &storageMeter{master: n.master, now: n.env.Now}
		err = n.openBackups()
	} else if err == nil {
		err = openSecondCopy(n)
	}
	return err
}

// openApp creates the application layer with its plug-ins, then the sync monitor, the prober and the bulk jobs.
func (n *Node) openApp() (err error) {
	var versions *plugin.Versions
	if n.replica != nil {
		if versions, err = plugin.OpenVersions(n.settings.DataPath("plugins.json")); err != nil {
			return err
		}
	}
	n.background = crashloop.Open(crashloop.Config{Path: n.settings.Path("crashes"), Trials: n.env.Trials, Now: n.env.Now,
		Logger: n.log(), Alert: func(code crm.Code, message string) { n.app.RaiseAlert(code, message) }})
	n.plugins = plugin.NewHost(plugin.Config{Node: n.backend(), Blobs: n.blobs, Versions: versions,
		Interpret: n.env.InterpretPlugins, Hosted: n.env.Hosted, Logger: n.log(), Now: n.env.Now, Rand: n.env.Rand})
	n.workflows.Plugins = n.plugins
	n.registry.MustRegister(n.plugins.Metrics())
	n.app = app.New(n.appConfig())
	n.openMonitor()
	err = n.openProber()
	if err == nil && !n.env.NoHTTP {
		n.jobs, err = bulk.Open(n.jobsConfig())
		n.jobsLoaded.Store(err == nil)
	}
	return err
}

// openServices creates the reports and analyses, and a master's job queue.
func (n *Node) openServices() (err error) {
	n.reports = reports.New(n.app)
	n.analytics = analytics.New(n.app, n.app.Columns())
	n.app.SetSegmentResolver(n.analytics.ResolveSegment)
	if len(n.settings.PDFFonts) == 0 {
		n.reports.Fonts = pdf.SystemFonts(n.env.Logger)
	} else if n.reports.Fonts, err = pdf.LoadFonts(n.settings.PDFFonts); err != nil {
		return config.Invalid("pdf_fonts", "%v", err)
	}
	if n.master != nil {
		n.workflows.App = n.app
		webhooks := webhook.Sender{App: n.app, Transport: egress.Transport(config.Prefixes(n.settings.EgressAllow))}
		n.queue = queue.NewRunner(n.app, n.master, &n.workflows, webhooks)
		n.queue.MaxRunning, n.queue.PollInterval = n.env.Quota.Jobs, n.env.QueuePollInterval
		n.queue.AddTasks(outgoing.SentCopyTask())
		n.queue.AddTasks(n.reports.MailTask(), privacy.RetentionTask(), privacy.ErasureTask(), webform.ConsentTask(),
			privacy.ReencryptTask(n.app, n.id.Site), sales.DeadlinesTask(), sales.StageDefaultsTask(),
			outgoing.Task(support.Links(), workflow.EmailIsNeeded), campaign.Task(), n.analytics.FitTask())
		receiver := email.Receiver{Files: records.Files{DetectType: http.DetectContentType}, Health: &email.Health{},
			Campaigns: campaign.Responses{App: n.app}.Record}
		n.queue.AddService(receiver.Run)
		n.problems.add(receiver.Health.Problem)
		n.queue.AddTasks(notifications.EmailTask())
		n.mirror = mirror.New(n.companyNetworks())
		n.queue.AddService(n.mirror.Run)
		n.registry.MustRegister(n.queue.Metrics(), n.mirror.Metrics())
	}
	return nil
}

func (n *Node) openHTTP() (err error) {
	if n.env.NoHTTP {
		return nil
	}
	if err := n.openSignIn(); err != nil {
		return err
	}
	if err := (webCerts{n}).listen(); err != nil {
		return err
	}
	n.accounts = accounts.New(accounts.Service{
		App:                n.app,
		Authenticator:      n.authenticator,
		Portal:             n.portal,
		Tokens:             n.tokens,
		ServiceAccountUses: n.serviceAccountUses,
	})
	if n.master != nil {
		n.accounts.Setup = &accounts.Setup{App: n.app, Authenticator: n.authenticator, Site: n.id.Site}
	}
	api := n.apiConfig()
	api.Rollouts = n.rollouts.open(n)
	api.Sign = n.cert.SignStatement
	n.httpLoop = newStoppableLoop(func(ctx context.Context) error { return n.http.Run(ctx, n.listener) })
	n.http, err = httpapi.New(api)
	return err
}

// Run serves until ctx ends or a component fails, and returns when all components have stopped. The HTTP
// server stops accepting requests first, so that no request reaches a closed store.
func (n *Node) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if n.http != nil {
		n.commands.prepare(ctx, n)
	}
	loops := n.loops()
	n.logStartup()
	stopLogging := context.AfterFunc(ctx, func() { n.log().Info("node stopping") })
	defer stopLogging()
	done := make(chan error, len(loops))
	for _, loop := range loops {
		go func() {
			err := n.runLoop(ctx, loop)
			if err != nil {
				cancel(err)
			}
			done <- err
		}()
	}
	var errs []error
	for range loops {
		if err := <-done; err != nil && !errors.Is(err, context.Canceled) {
			errs = append(errs, err)
		}
	}
	if n.backups != nil && len(errs) == 0 {
		backupKeys{n}.flush(ctx)
	}
	return errors.Join(errs...)
}

// runLoop runs a background task. In a hosted node, a panic of the task stops only that organization.
func (n *Node) runLoop(ctx context.Context, loop func(context.Context) error) error {
	if !n.env.Hosted {
		return loop(ctx)
	}
	return concurrency.CatchPanic(n.log(), func() error { return loop(ctx) })
}

// loops returns the background tasks. Run starts a goroutine for each.
func (n *Node) loops() (loops []func(context.Context) error) {
	if n.master != nil {
		loops = append(loops, n.master.Run, n.purger().Run, n.siteMonitor.Run)
		loops = append(loops, blobNode{n}.moveToBucket, blobNode{n}.markMissing)
		if n.id.Bootstrap {
			loops = append(loops, n.bootstrap)
		}
	} else {
		loops = append(loops, n.replica.Run, n.lease.Run, accessChecker{n}.Run, n.syncMonitor.Run, offerSender{n}.Run, n.reports.RunAtBranch)
		loops = append(loops, clockKeeper{n}.followMasters, masterURLWatcher{n}.Run, n.health.RunAtReplica)
	}
	loops = append(loops, n.renewer.Run, n.keySync.Run, n.keyChecker.Run, n.gossipKeys.Run, n.plugins.Run, n.blobs.Run)
	loops = append(loops, n.scrubbers()...)
	loops = append(loops, func(ctx context.Context) error { return reportRebuiltFiles(ctx, n) })
	loops = append(loops, clockKeeper{n}.Run, n.health.disk.Run)
	if n.replica != nil {
		loops = append(loops, n.sealedKeys.Run, n.keySync.RunDiskKeys)
	}
	if n.gossip != nil {
		loops = append(loops, n.gossip.Run)
	}
	if n.tracer != nil {
		loops = append(loops, n.tracer.Run)
	}
	if n.backups != nil {
		loops = append(loops, n.runBackups)
	}
	if n.secondCopy != nil {
		loops = append(loops, n.secondCopy.Run)
	}
	if n.queue != nil {
		loops = append(loops, n.queue.Run)
	}
	if n.jobs != nil {
		loops = append(loops, n.jobs.Run)
	}
	if n.http != nil {
		loops = append(loops, n.commands.Run, n.rollouts.Run, n.app.Run, n.accounts.Run, n.auditSync.Run)
		loops = append(loops, func(ctx context.Context) error { return n.reports.KeepWarm(ctx, n.settings.Path("columns.json")) })
		loops = append(loops, n.httpLoop.run, n.loadAccessHistory, n.fleetSync.Run, n.prober.Run)
	}
	if n.http != nil && !n.env.Hosted {
		loops = append(loops, n.listener.Run, webCerts{n}.Run, n.health.proxy.Run)
	}
	return loops
}

// logStartup logs the node's role, version and addresses.
func (n *Node) logStartup() {
	attrs := []any{"role", n.id.Role, "cluster", n.id.Cluster, "version", n.env.Version, "dir", n.settings.Dir, "http", n.HTTPAddr()}
	if n.master != nil {
		attrs = append(attrs, "sync", n.settings.Listeners().Sync, "raft", n.settings.Listeners().Raft)
	}
	if n.servesReplicas() && n.master == nil {
		attrs = append(attrs, "sync", n.settings.Listeners().Sync)
	}
	if n.gossip != nil || n.master != nil && n.settings.Listen.Gossip != "" {
		attrs = append(attrs, "gossip", n.settings.Listen.Gossip)
	}
	n.log().Info("node started", attrs...)
}

// Close closes the files and ports. Call it after Run has returned.
func (n *Node) Close() error {
	var errs []error
	if n.listener != nil {
		if err := n.listener.Close(); !errors.Is(err, net.ErrClosed) {
			errs = append(errs, err)
		}
	}
	n.background.Close()
	if n.plugins != nil {
		n.plugins.Close()
	}
	if n.audit != nil {
		errs = append(errs, n.audit.Close())
	}
	if n.gossip != nil {
		errs = append(errs, n.gossip.Close())
	}
	if n.replica != nil {
		errs = append(errs, n.replica.Close())
		n.lockDisk()
	}
	if n.master != nil {
		errs = append(errs, n.master.Close())
	}
	return errors.Join(errs...)
}

// Identity returns the node's identity.
func (n *Node) Identity() datadir.Identity { return n.id }

// API returns the interface through which callers in this process read and write records. Edits pass every
// check of [app.App.Write].
func (n *Node) API() app.Node { return n.app.TrustedNode(app.System) }

func (n *Node) backend() app.Node {
	if n.master != nil {
		return n.master
	}
	return n.replica
}

// App returns the node's use cases.
func (n *Node) App() *app.App { return n.app }

// Jobs returns the runner of imports and mass updates, or nil without HTTP.
func (n *Node) Jobs() *bulk.Jobs { return n.jobs }

// Queue returns the runner of queued jobs, or nil on a replica.
func (n *Node) Queue() *queue.Runner { return n.queue }

// HTTP returns the handler of the API and the web app, or nil without HTTP.
func (n *Node) HTTP() *httpapi.Server { return n.http }

// Master returns the master, or nil on a replica.
func (n *Node) Master() *master.Master { return n.master }

// Replica returns the replica, or nil on a master.
func (n *Node) Replica() *replica.Replica { return n.replica }

// Blobs returns the replicator of the node's file content.
func (n *Node) Blobs() *blobsync.Replicator { return n.blobs }

// Registry returns the registry of the node's metrics.
func (n *Node) Registry() *prometheus.Registry { return n.registry }

// HTTPAddr returns the address of the HTTP listener, or "" if there is none.
func (n *Node) HTTPAddr() string {
	if n.listener == nil {
		return ""
	}
	return n.listener.Addr().String()
}

// AdminToken returns the bearer token in admin.token, which was created with the node.
func (n *Node) AdminToken() (string, error) { return ReadAdminToken(n.settings.Dir) }

// ReadAdminToken reads the bearer token in admin.token of the node in dir.
func ReadAdminToken(dir string) (string, error) {
	b, err := os.ReadFile(filepath.Join(dir, "admin.token"))
	if err != nil {
		return "", datadir.Errorf("read token", dir, "%v", err)
	}
	return strings.TrimSpace(string(b)), nil
}

func (n *Node) log() *slog.Logger { return n.env.Logger }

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
	if n.replica != nil {
		if err := n.sealedKeys.purge(ctx); err != nil {
			return err
		}
	}
	if n.portal != nil && n.backend().Ready() == nil {
		damagedSessions := n.settings.DataPath(datadir.PortalDir, "sessions.json"+integrity.DamagedSuffix)
		if err := errors.Join(n.portal.RevokeFormerCustomers(ctx), datadir.RemoveIfExists(damagedSessions)); err != nil {
			return err
		}
	}
	if err := n.blobs.Collect(ctx); err != nil || n.jobs == nil {
		return err
	}
	return n.jobs.Purge(ctx)
}
