package server

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/accounts"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/app/jobs"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/internal/gossip"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/internal/probe"
	"github.com/tradepost-crm/tradepost/internal/tracing"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

var (
	_ app.Node = (*replica.Replica)(nil)
	_ app.Node = (*master.Master)(nil)
)

// A Node is one running process: exactly one of master and replica is set.
type Node struct {
	id         datadir.Identity
	set        config.Settings
	env        config.Env
	master     *master.Master
	replica    *replica.Replica
	gossip     *gossip.Gossip // a replica's; a master runs its own
	registry   *prometheus.Registry
	tracer     *tracing.Tracer // nil: no collector is named
	tokens     *auth.Tokens
	uses       *auth.Uses
	audit      *audit.Log     // nil without HTTP
	watch      *anomaly.Watch // of what people see; nil without HTTP
	cert       *auth.Node     // shown to other nodes
	ca         *x509.Certificate
	lease      *lease // a replica's
	prober     *probe.Prober
	jobs       *jobs.Jobs
	reports    *reports.Service
	accounts   *accounts.Service
	gate       *identity.Gate   // nil without HTTP
	portal     *identity.Portal // nil without HTTP
	keys       *keyring.Keeper
	keySync    keySync
	gossipKeys gossipKeyring
	backups    *backup.Scheduler
	rollouts   rollouts
	fleet      fleet
	fleetSync  fleetSync
	orders     orders
	app        *app.App
	http       *httpapi.Server
	lis        net.Listener
}

// Open opens the node that lives in s.Dir and its ports; nothing is answered
// before Run. If it fails nothing stays open.
func Open(s config.Settings, env config.Env) (*Node, error) {
	env = env.WithDefaults()
	if err := s.Validate(); err != nil {
		return nil, err
	}
	id, release, err := datadir.Enter(s, env)
	if err != nil {
		return nil, err
	}
	defer release()
	if s.City == "" {
		s.City, s.Country = id.City, cmp.Or(s.Country, id.Country)
	}
	n := &Node{id: id, set: s, env: env, registry: prometheus.NewRegistry()}
	n.keySync.node, n.gossipKeys.node, n.fleetSync.node = n, n, n
	n.env.Logger = env.Logger.With("node", id.Node, "site", id.Site)
	n.registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	build := meter.Gauges("build_info", "Which build this is; always 1.", "version", "goversion")
	build.WithLabelValues(env.Version, runtime.Version()).Set(1)
	n.registry.MustRegister(build)
	if err := n.open(); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	readings{n}.register()
	return n, nil
}

func (n *Node) open() error {
	ca, err := auth.LoadCACert(n.set.Dir)
	if err != nil {
		return err
	}
	cert, err := auth.LoadNode(n.set.Dir, ca, n.env.Now())
	if err != nil {
		return err
	}
	if err := n.id.CheckCertificate(cert.Identity); err != nil {
		return err
	}
	n.cert, n.ca = cert, ca
	n.gossipKeys.registerMetrics()
	if err := n.openTracer(); err != nil {
		return err
	}
	if err := fscrypt.MustBeOpen(n.set.Dir); err != nil {
		return err
	}
	if n.tokens, err = auth.LoadTokens(n.set.DataPath()); err != nil {
		return err
	}
	if n.uses, err = auth.LoadUses(n.set.DataPath()); err != nil {
		return err
	}
	if !n.env.NoHTTP {
		if err := n.openAudit(cert); err != nil {
			return err
		}
		n.watch = anomaly.New(n.set.Watch)
	}
	if err := n.openKeys(cert, ca); err != nil {
		return err
	}
	if n.id.Role == auth.RoleMaster {
		if err = n.openMaster(cert); err == nil {
			err = n.openBackups()
		}
	} else {
		if err = n.openReplica(cert, ca); err == nil {
			err = n.openLease(ca)
		}
	}
	if err == nil {
		n.app = app.New(n.appConfig())
		err = n.openProber()
	}
	if err != nil || n.env.NoHTTP {
		return err
	}
	if n.jobs, err = jobs.Open(n.jobsConfig()); err != nil {
		return err
	}
	if err := n.openGate(); err != nil {
		return err
	}
	if n.lis, err = n.env.ListenHTTP(n.set.Listen.HTTP); err != nil {
		return &crm.Error{Code: crm.CodeUnavailable, Op: "listen", Item: n.set.Listen.HTTP, Message: "the HTTP address cannot be used; choose another with --http", Err: err}
	}
	if n.lis, err = n.secured(n.lis); err != nil {
		return err
	}
	n.reports = reports.New(n.app, 0)
	n.accounts = accounts.New(accounts.Service{App: n.app, Gate: n.gate, Portal: n.portal, Tokens: n.tokens, Uses: n.uses})
	api := n.apiConfig()
	api.Rollouts = n.rollouts.open(n)
	api.Sign = cert.State
	n.http, err = httpapi.New(api)
	return err
}

// Run serves until ctx ends or a part fails, and returns when all have ended.
// The HTTP server stops taking requests first, so that no request meets a
// closed store.
func (n *Node) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if n.http != nil {
		n.orders.begin(ctx, n)
	}
	loops := n.loops()
	n.announce()
	stopped := context.AfterFunc(ctx, func() { n.log().Info("the node is stopping") })
	defer stopped()
	done := make(chan error, len(loops))
	for _, loop := range loops {
		go func() {
			err := loop(ctx)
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
	return errors.Join(errs...)
}

// loops lists what runs in the background, each in a goroutine of its own.
func (n *Node) loops() (loops []func(context.Context) error) {
	if n.master != nil {
		loops = append(loops, n.master.Run, n.retention().Run, n.resealer().Run)
		if n.id.Bootstrap {
			loops = append(loops, n.bootstrap)
		}
	} else {
		loops = append(loops, n.replica.Run, n.lease.Run)
	}
	loops = append(loops, n.certRenewer().Run, n.keySync.Run, n.gossipKeys.Run)
	loops = append(loops, n.scrubbers()...)
	if n.gossip != nil {
		loops = append(loops, n.gossip.Run)
	}
	if n.tracer != nil {
		loops = append(loops, n.tracer.Run)
	}
	if n.backups != nil {
		loops = append(loops, n.backups.Run)
	}
	if n.jobs != nil {
		loops = append(loops, n.jobs.Run)
	}
	if n.http != nil {
		loops = append(loops, n.orders.Run, n.rollouts.Run, n.app.Run, n.accounts.Run, n.reports.Run)
		loops = append(loops, func(ctx context.Context) error { return n.http.Run(ctx, n.lis) }, n.recall, n.fleetSync.Run, n.prober.Run)
	}
	return loops
}

// announce logs where the node can be reached.
func (n *Node) announce() {
	at := []any{"role", n.id.Role, "cluster", n.id.Cluster, "version", n.env.Version, "dir", n.set.Dir, "http", n.HTTPAddr()}
	if n.master != nil {
		at = append(at, "sync", n.set.Listen.Sync, "raft", n.set.Listen.Raft)
	}
	if n.serves() && n.master == nil {
		at = append(at, "sync", n.set.Listen.Sync)
	}
	if n.gossip != nil || n.master != nil && n.set.Listen.Gossip != "" {
		at = append(at, "gossip", n.set.Listen.Gossip)
	}
	n.log().Info("the node runs", at...)
}

// Close closes the files and ports. Call it after Run has returned.
func (n *Node) Close() error {
	var errs []error
	if n.lis != nil {
		if err := n.lis.Close(); !errors.Is(err, net.ErrClosed) {
			errs = append(errs, err)
		}
	}
	if n.audit != nil {
		errs = append(errs, n.audit.Close())
	}
	if n.gossip != nil {
		errs = append(errs, n.gossip.Close())
	}
	if n.replica != nil {
		errs = append(errs, n.replica.Close())
		n.shutVault()
	}
	if n.master != nil {
		errs = append(errs, n.master.Close())
	}
	return errors.Join(errs...)
}

// Identity says who the node is.
func (n *Node) Identity() datadir.Identity { return n.id }

// API returns the node for callers in this process. Edits pass every check of [app.App.Write].
func (n *Node) API() app.Node { return n.app.Trusted(app.System) }

func (n *Node) bare() app.Node {
	if n.master != nil {
		return n.master
	}
	return n.replica
}

// Master returns the master, nil at a replica.
func (n *Node) Master() *master.Master { return n.master }

// Replica returns the replica, nil at a master.
func (n *Node) Replica() *replica.Replica { return n.replica }

// Registry holds the node's metrics.
func (n *Node) Registry() *prometheus.Registry { return n.registry }

// HTTPAddr returns the address of the HTTP port, "" without one.
func (n *Node) HTTPAddr() string {
	if n.lis == nil {
		return ""
	}
	return n.lis.Addr().String()
}

// AdminToken returns the node's first bearer token.
func (n *Node) AdminToken() (string, error) { return ReadAdminToken(n.set.Dir) }

// ReadAdminToken reads the first bearer token of the node in dir.
func ReadAdminToken(dir string) (string, error) {
	b, err := os.ReadFile(filepath.Join(dir, "admin.token"))
	if err != nil {
		return "", datadir.Errorf("read token", dir, "%v", err)
	}
	return strings.TrimSpace(string(b)), nil
}

func (n *Node) log() *slog.Logger { return n.env.Logger }
