package master

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"sync"
	"sync/atomic"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/gossip"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A Master is a member of the Raft cluster that orders and commits edits. It serves replicas, joining
// nodes and other masters on its sync port, and runs Raft on a second port. It is safe for concurrent use
// once Open has returned. Methods that write require Run to be running.
type Master struct {
	*base

	// The exported methods of these parts belong to the master's API.
	*committer
	*reader
	*membership
	*liveness
	*importer

	links         *links
	upstream      *upstream
	leaderHandler *leaderHandler
	progress      *progress
	joins         *joinServer
	leases        *leaseSigner

	lis             net.Listener
	tls             *tls.Config
	changes         store.Subscribers
	catalogLock     chan struct{} // held while built-in definitions are added; receive to lock, send to unlock
	builtinsVersion crm.Rev       // schema version known to have all built-in definitions; guarded by catalogLock
	bootstrapping   atomic.Bool   // the cluster's initial records are incomplete
	opened          atomic.Bool   // set when Open completes; Raft can call back earlier
	fatalErr        chan error    // capacity 1: the error that stopped the Raft node
}

// Open opens the data files, starts Raft and listens on both ports. No requests are served until Run is
// called. On error, Open closes everything that it opened.
func Open(cfg Config) (*Master, error) {
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("open master: %w", err)
	}
	cfg = cfg.withDefaults()
	m := newMaster(cfg)
	if err := m.open(); err != nil {
		return nil, fmt.Errorf("open master: %w", errors.Join(err, m.Close()))
	}
	cfg.Metrics.scrape.SetCallback(m.updateGauges)
	m.opened.Store(true)
	return m, nil
}

// newMaster connects the parts of a master, each after those that it uses. It does no I/O.
func newMaster(cfg Config) *Master {
	b := &base{cfg: cfg, id: cfg.Node.Identity, node: crm.NodeID(cfg.Node.Identity.Node), log: cfg.Logger}
	m := &Master{base: b, catalogLock: make(chan struct{}, 1), fatalErr: make(chan error, 1)}
	m.catalogLock <- struct{}{}
	m.links = &links{base: b, byNode: map[crm.NodeID]*syncserver.Link{}}
	m.liveness = &liveness{base: b, links: m.links, openedAt: cfg.Now()}
	m.reader = &reader{base: b, liveness: m.liveness}
	m.progress = &progress{base: b, links: m.links, liveness: m.liveness}
	m.leaderHandler = newLeaderHandler(b, m.progress)
	m.upstream = &upstream{base: b, leaderHandler: m.leaderHandler, links: m.links, liveness: m.liveness, reader: m.reader}
	m.committer = newCommitter(b, m.upstream)
	m.membership = &membership{
		base: b, committer: m.committer, reader: m.reader, liveness: m.liveness, runOnLeader: m.runOnLeader,
	}
	m.importer = &importer{base: b, runOnLeader: m.runOnLeader}
	m.joins = &joinServer{base: b, committer: m.committer, reader: m.reader, slots: make(chan struct{}, maxJoins)}
	m.leases = &leaseSigner{base: b, committer: m.committer}
	return m
}

func (m *Master) open() (err error) {
	m.tls = auth.JoinServerTLS(m.cfg.Node, m.cfg.CA.Cert, m.cfg.Now, auth.ALPNSync, auth.ALPNLink, auth.ALPNKeys,
		auth.ALPNFleet, auth.ALPNProbe, auth.ALPNOffer, auth.ALPNBlob, auth.ALPNAudit, auth.ALPNAccess, auth.ALPNCall, auth.ALPNJoin,
		auth.ALPNRenew, auth.ALPNRenewTunnel, auth.ALPNRevoke)
	if m.lis, err = m.cfg.Listen(ListenSync); err != nil {
		return fmt.Errorf("listen for replicas at %s: %w", m.cfg.SyncAddress, err)
	}
	if m.cfg.Gossip != nil {
		if m.gossip, err = gossip.Open(*m.cfg.Gossip); err != nil {
			return err
		}
	}
	if err := m.openRaft(); err != nil {
		return err
	}
	m.server = syncserver.New(m.sessionConfig())
	m.leaderHandler.dryRunner, err = fsm.OpenDryRunner(m.raftNode.FSM(), m.cfg.Dir, m.server.MembershipCache(), m.raftNode.Fail)
	return err
}

// openRaft starts Raft at the address that the cluster has for this master. With any other, the leader would keep
// dialing the old address, and the master could never announce the new one.
func (m *Master) openRaft() (err error) {
	if m.raftNode, err = raftnode.Open(m.raftNodeConfig()); err != nil {
		return err
	}
	known, err := m.raftNode.KnownAddress(m.cfg.JoinedRaftAddress)
	if err != nil || known == "" || known == m.cfg.RaftAddress {
		return err
	}
	_, knownPort, _ := net.SplitHostPort(known)
	if _, port, _ := net.SplitHostPort(m.cfg.RaftAddress); !m.cfg.RaftHostDerived || port != knownPort {
		message := fmt.Sprintf("the cluster knows this master at %s, not %s; "+
			"start it with --raft %[1]s (or --advertise-raft %[1]s if it listens on another address). "+
			"To change the address, run `tradepost node remove %[3]d` and join again with a new data directory",
			known, m.cfg.RaftAddress, m.node)
		return &crm.Error{Code: crm.CodeInvalid, Op: "open master", Item: "raft address", Message: message}
	}
	m.log.Info("keeping the Raft address that the other masters know; it must still lead to this machine", "address", known)
	// Raft fixes its own address before it reads its configuration, so it must start again.
	if err := m.raftNode.Close(); err != nil {
		return err
	}
	m.cfg.RaftAddress = known
	m.raftNode, err = raftnode.Open(m.raftNodeConfig())
	return err
}

func (m *Master) sessionConfig() syncserver.Config {
	return syncserver.Config{
		Cluster:  m.id.Cluster,
		DB:       m.raftNode.DB(),
		Protocol: m.cfg.Protocol,
		Upstream: m.upstream,
		Head:     m.raftNode.Head,
		Changed:  m.raftNode.Changed,
		Leader: func() (crm.NodeID, bool) {
			id, _, self := m.raftNode.Leader()
			return raftnode.NodeOf(id), self
		},
		LeaderChanged:  m.raftNode.LeaderChanged,
		HeadAge:        m.reader.staleness,
		OnProgress:     m.progress.receiveReport,
		OnCorruption:   func(err error) { _ = m.raftNode.CheckCorruption(err) },
		Now:            m.cfg.Now,
		ObserveClock:   m.cfg.ObserveClock,
		Jitter:         m.jitter,
		Logger:         m.log,
		KeyFingerprint: m.cfg.KeyFingerprint,
		OnPanic:        m.fatal,
		Observe:        m.cfg.Metrics.sessionObserver(),
	}
}

func (m *Master) raftNodeConfig() raftnode.Config {
	cfg := raftnode.Config{
		Business:  m.cfg.Business,
		Dir:       m.cfg.Dir,
		ID:        raftnode.ServerID(m.node),
		Site:      m.id.Site,
		Address:   m.cfg.RaftAddress,
		Listen:    func() (net.Listener, error) { return m.cfg.Listen(ListenRaft) },
		Dial:      m.cfg.Dial,
		ServerTLS: auth.ServerTLS(m.cfg.Node, m.cfg.CA.Cert, m.cfg.Now, auth.ALPNRaft),
		ClientTLS: auth.ClientTLS(m.cfg.Node, m.cfg.CA.Cert, m.cfg.Now, auth.ExpectMaster, auth.ALPNRaft),
		Volatile:  m.cfg.Volatile,
		Protocol:  m.cfg.Protocol,
		Now:       m.cfg.Now,
		Logger:    m.log,
		Fatal:     m.fatal,
		ServeCall: m.serveOperation,
		ServeJobs: m.cfg.ServeJobs,
		Observe:   m.cfg.Metrics.observer(),
	}
	cfg.Observe.Outcome = traceDecisions(m.cfg.Tracer)
	cfg.GrowBytes = m.cfg.GrowBytes
	if m.cfg.OnDemand {
		cfg.GrowBytes, cfg.TrailingLogs, cfg.SnapshotThreshold = 1<<20, 4096, 1024
		// Large write buffers in many masters make garbage collection slow. The size varies by cluster, so that masters
		// with the same load do not all checkpoint at once.
		cfg.CheckpointBytes = 256<<10 + int(crc32.ChecksumIEEE([]byte(m.id.Cluster))%(512<<10))
	}
	if m.cfg.tune != nil {
		m.cfg.tune(&cfg)
	}
	return cfg
}

// fatal makes Run return err and calls Config.Fatal.
func (m *Master) fatal(err error) {
	select {
	case m.fatalErr <- err:
	default:
	}
	if m.cfg.Fatal != nil {
		m.cfg.Fatal(err)
	}
}

// Run serves until ctx is done or the Raft node fails, in which case it returns the error. It waits for
// every goroutine that it started.
func (m *Master) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	loops := []func(context.Context) error{
		m.raftNode.Run, m.accept, m.committer.run, m.progress.reportLoop, m.progress.trimLoop,
		m.reconcileLoop, m.reader.lagLoop, m.liveness.contactLoop, m.changeLoop, m.awaitFailure,
	}
	if m.gossip != nil {
		loops = append(loops, m.gossip.Run)
	}
	var wg sync.WaitGroup
	for _, loop := range loops {
		wg.Go(func() {
			defer concurrency.Recover(m.log, m.fatal)
			if err := loop(ctx); err != nil && ctx.Err() == nil {
				cancel(err)
			}
		})
	}
	wg.Wait()
	m.links.close()
	if err := context.Cause(ctx); !errors.Is(err, context.Canceled) && !errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("run master: %w", err)
	}
	return nil
}

func (m *Master) awaitFailure(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case err := <-m.fatalErr:
		return err
	}
}

// Close shuts down Raft and closes the listeners and files. Call it after Run has returned.
func (m *Master) Close() error {
	m.cfg.Metrics.scrape.SetCallback(nil)
	var errs []error
	if m.lis != nil {
		if err := m.lis.Close(); !errors.Is(err, net.ErrClosed) {
			errs = append(errs, err)
		}
	}
	if m.gossip != nil {
		errs = append(errs, m.gossip.Close())
	}
	if m.leaderHandler.dryRunner != nil {
		errs = append(errs, m.leaderHandler.dryRunner.Close())
	}
	if m.raftNode != nil {
		errs = append(errs, m.raftNode.Close())
	}
	return errors.Join(errs...)
}

// reconcileLoop keeps this master's node record current. On the leader, it also reconciles the Raft configuration,
// the cluster version, the built-in catalog and the lease. Each step is derived from the current state, so it does
// not matter which master was the leader before.
func (m *Master) reconcileLoop(ctx context.Context) error {
	return runEvery(ctx, reconcileInterval, func() {
		if err := m.membership.updateOwnNodeRecord(ctx); err != nil {
			m.log.Debug("failed to update this master's node record", "error", err)
		}
		if _, _, self := m.raftNode.Leader(); !self {
			return
		}
		ctx, cancel := context.WithTimeout(ctx, memberTimeout)
		defer cancel()
		if err := m.membership.reconcileMembers(ctx); err != nil {
			m.log.Debug("failed to reconcile the Raft configuration", "error", err)
		}
		if err := m.reconcileClusterVersion(ctx); err != nil {
			m.log.Debug("failed to raise the cluster version", "error", err)
		}
		if err := m.reconcileBuiltins(ctx); err != nil {
			m.log.Debug("failed to update the built-in catalog", "error", err)
		}
		if err := m.leases.reconcileLease(ctx); err != nil {
			m.log.Debug("failed to sign a lease", "error", err)
		}
	})
}
