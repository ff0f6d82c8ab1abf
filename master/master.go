package master

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/gossip"
	"github.com/tradepost-crm/tradepost/internal/tracing"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// Listener kinds that are passed to Config.Listen.
const (
	ListenSync = "sync" // for replicas, joining nodes and requests forwarded by other masters
	ListenRaft = "raft" // for Raft traffic between masters
)

// A Config configures a Master.
type Config struct {
	Dir     string         // holds master.db and raft/
	Node    *auth.NodeCert // certificate and key of this master
	CA      *auth.CA       // the cluster CA, which signs the certificates of joining nodes
	CAKey   []byte         // CA key as PKCS #8 DER, sent to joining masters; nil: no master can join through this one
	City    string         // location of the master, for its node record
	Country string         // ISO 3166 alpha-2, for the first site's record

	// Business supplies derived fields, rules and duplicate detection. It must be the same at every master.
	Business decide.MatchingBusiness

	Listen func(kind string) (net.Listener, error)                  // opens ListenSync or ListenRaft, without TLS
	Dial   func(ctx context.Context, addr string) (net.Conn, error) // connects to another master, without TLS

	SyncAddress string // advertised host:port of the sync listener
	RaftAddress string // advertised host:port of the Raft listener
	HTTPAddress string // advertised host:port of the HTTP listener; may be ""

	JoinedRaftAddress string // RaftAddress at the time this master joined; "" if unknown

	Preset    string         // Raft timeouts: "single-region" (default) or "multi-region"
	Volatile  bool           // for tests: keeps the Raft log in memory and skips fsync, so the master cannot restart
	Protocol  uint16         // highest protocol version to negotiate and activate; default syncproto.MaxVersion; only tests set a higher one
	Gossip    *gossip.Config // nil disables gossip
	AuditHead func() string  // returns the tree head of this node's audit log as SIZE:ROOT; nil: no audit log

	// MissingBuiltins returns the requests that add this release's built-in definitions to a schema that lacks
	// them. If it is nil, none are added.
	MissingBuiltins func(*crm.Schema) []crm.Request

	// SendKeys sends a node the field encryption keys for the given territories, or for all territories if the
	// slice is nil. SendKeys is nil if this master has no keys.
	SendKeys func(ctx context.Context, c net.Conn, to crm.NodeID, territories []crm.TerritoryID) error
	// KeyFingerprint is as in syncserver.Config.
	KeyFingerprint func() uint64
	// ServeJobs handles a connection that another master opened with [Master.DialJobs]. It may be nil.
	ServeJobs func(context.Context, net.Conn)
	// ServeFleet handles a node's health report or WAN probe. If it is nil, these are ignored.
	ServeFleet func(ctx context.Context, c net.Conn, from crm.NodeID) error

	// OnDemand suits a master that is closed while it is idle: it keeps its files small, at some cost in write
	// throughput.
	OnDemand bool

	KeepDeleted time.Duration // minimum time for which deleted records stay restorable; default crm.DeletedRetention

	Now     func() time.Time       // default time.Now
	Rand    io.Reader              // default crypto/rand
	Logger  *slog.Logger           // default: discards logs
	Metrics *Metrics               // default: unregistered metrics
	Tracer  *tracing.Tracer        // nil disables tracing
	tune    func(*raftnode.Config) // set only by tests, to inject faults into the Raft node
	Fatal   func(error)            // called when the master halts to protect its files, and must exit the process; if nil, Run returns the error
}

func (c Config) withDefaults() Config {
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Rand == nil {
		c.Rand = rand.Reader
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	c.KeepDeleted = cmp.Or(c.KeepDeleted, crm.DeletedRetention)
	c.Protocol = cmp.Or(c.Protocol, syncproto.MaxVersion)
	if c.Metrics == nil {
		c.Metrics = NewMetrics(nil)
	}
	return c
}

func (c Config) validate() error {
	switch {
	case c.Dir == "":
		return errors.New("config: Dir is empty")
	case c.Node == nil || c.CA == nil:
		return errors.New("config: Node and CA must be set")
	case c.Node.Identity.Role != auth.RoleMaster:
		return fmt.Errorf("config: the certificate has role %s, want master", c.Node.Identity.Role)
	case c.Business == nil:
		return errors.New("config: Business must be set")
	case c.Listen == nil || c.Dial == nil:
		return errors.New("config: Listen and Dial must be set")
	case c.SyncAddress == "" || c.RaftAddress == "":
		return errors.New("config: SyncAddress and RaftAddress must be set")
	case c.Protocol != 0 && c.Protocol < syncproto.MinVersion:
		return fmt.Errorf("config: protocol %d is older than %d, the oldest supported version", c.Protocol, syncproto.MinVersion)
	}
	return nil
}

// A Master is a member of the Raft cluster that orders and commits edits. It serves replicas, joining
// nodes and other masters on its sync port, and runs Raft on a second port. It is safe for concurrent use
// once Open has returned. Methods that write require Run to be running.
type Master struct {
	cfg             Config
	id              auth.Identity
	node            crm.NodeID
	log             *slog.Logger
	raftNode        *raftnode.Node
	lis             net.Listener
	tls             *tls.Config
	gossip          *gossip.Gossip // nil if gossip is disabled
	clock           *syncproto.Clock
	committer       *committer
	catalogLock     chan struct{} // held while built-in definitions are added; receive to lock, send to unlock
	builtinsVersion crm.Rev       // schema version known to have all built-in definitions; guarded by catalogLock
	bootstrapping   atomic.Bool   // the cluster's initial records are incomplete
	links           *links
	server          *syncserver.Server
	dryRunner       *fsm.DryRunner
	helloLocks      [helloShards]chan struct{} // locks, sharded by node, that are held while a Hello is validated
	inFlightBytes   atomic.Int64               // bytes of mutations that are in flight through the Raft log
	reports         reports
	changes         store.Subscribers
	lag             lag
	lastContacts    syncserver.Contacts
	openedAt        time.Time
	assessment      assessment
	opened          atomic.Bool   // set when Open completes; Raft can call back earlier
	joinSlots       chan struct{} // semaphore with one slot per open join connection
	fatalErr        chan error    // capacity 1: the error that stopped the Raft node
	signedLease     auth.Lease    // the last lease that this master signed; owned by memberLoop
	randMu          sync.Mutex    // guards cfg.Rand
}

// Open opens the data files, starts Raft and listens on both ports. No requests are served until Run is
// called. On error, Open closes everything that it opened.
func Open(cfg Config) (*Master, error) {
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("open master: %w", err)
	}
	cfg = cfg.withDefaults()
	m := &Master{cfg: cfg, id: cfg.Node.Identity, node: crm.NodeID(cfg.Node.Identity.Node), log: cfg.Logger, openedAt: cfg.Now(),
		clock: &syncproto.Clock{Now: cfg.Now}, catalogLock: make(chan struct{}, 1), joinSlots: make(chan struct{}, maxJoins), fatalErr: make(chan error, 1)}
	m.catalogLock <- struct{}{}
	for i := range m.helloLocks {
		m.helloLocks[i] = make(chan struct{}, 1)
	}
	m.committer, m.links = newCommitter(m), newLinks(m)
	if err := m.open(); err != nil {
		return nil, fmt.Errorf("open master: %w", errors.Join(err, m.Close()))
	}
	cfg.Metrics.scrape.SetCallback(m.updateGauges)
	m.opened.Store(true)
	return m, nil
}

func (m *Master) open() (err error) {
	m.tls = auth.JoinServerTLS(m.cfg.Node, m.cfg.CA.Cert, m.cfg.Now, auth.ALPNSync, auth.ALPNLink, auth.ALPNKeys,
		auth.ALPNFleet, auth.ALPNProbe, auth.ALPNOffer, auth.ALPNBlob, auth.ALPNAccess, auth.ALPNJoin)
	if m.lis, err = m.cfg.Listen(ListenSync); err != nil {
		return fmt.Errorf("listen for replicas at %s: %w", m.cfg.SyncAddress, err)
	}
	if m.cfg.Gossip != nil {
		if m.gossip, err = gossip.Open(*m.cfg.Gossip); err != nil {
			return err
		}
	}
	if m.raftNode, err = raftnode.Open(m.raftNodeConfig()); err != nil {
		return err
	}
	if err := m.raftNode.CheckAddress(m.cfg.JoinedRaftAddress); err != nil {
		return err
	}
	m.server = syncserver.New(m.sessionConfig())
	m.dryRunner, err = fsm.OpenDryRunner(m.raftNode.FSM(), m.cfg.Dir, m.server.MembershipCache(), m.raftNode.Fail)
	return err
}

func (m *Master) sessionConfig() syncserver.Config {
	return syncserver.Config{
		Cluster: m.id.Cluster, DB: m.raftNode.DB(), Protocol: m.cfg.Protocol, Upstream: upstream{m}, Head: m.raftNode.Head, Changed: m.raftNode.Changed,
		Leader: func() (crm.NodeID, bool) {
			id, _, self := m.raftNode.Leader()
			return raftnode.NodeOf(id), self
		},
		LeaderChanged:  m.raftNode.LeaderChanged,
		HeadAge:        m.staleness,
		OnProgress:     m.receiveReport,
		OnCorruption:   func(err error) { m.raftNode.CheckCorruption(err) },
		Now:            m.cfg.Now,
		Jitter:         m.jitter,
		Logger:         m.log,
		KeyFingerprint: m.cfg.KeyFingerprint,
		OnPanic:        m.fatal,
		Observe:        m.cfg.Metrics.sessionObserver(),
	}
}

func (m *Master) raftNodeConfig() raftnode.Config {
	cfg := raftnode.Config{
		Business: m.cfg.Business,
		Dir:      m.cfg.Dir, ID: raftnode.ServerID(m.node), Site: m.id.Site, Address: m.cfg.RaftAddress,
		Listen: func() (net.Listener, error) { return m.cfg.Listen(ListenRaft) }, Dial: m.cfg.Dial,
		ServerTLS: auth.ServerTLS(m.cfg.Node, m.cfg.CA.Cert, m.cfg.Now, auth.ALPNRaft),
		ClientTLS: auth.ClientTLS(m.cfg.Node, m.cfg.CA.Cert, m.cfg.Now, auth.ExpectMaster, auth.ALPNRaft),
		Preset:    raftnode.TimingPreset(m.cfg.Preset), Volatile: m.cfg.Volatile, Protocol: m.cfg.Protocol, Now: m.cfg.Now, Logger: m.log,
		Fatal: m.fatal, ServeCall: m.serveOperation, ServeJobs: m.cfg.ServeJobs, Observe: m.cfg.Metrics.observer(),
	}
	cfg.Observe.Outcome = traceDecisions(m.cfg.Tracer)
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
	loops := []func(context.Context) error{m.raftNode.Run, m.accept, m.committer.run, m.reportLoop, m.trimLoop,
		m.memberLoop, m.lagLoop, m.contactLoop, m.changeLoop, m.awaitFailure}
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
	if m.dryRunner != nil {
		errs = append(errs, m.dryRunner.Close())
	}
	if m.raftNode != nil {
		errs = append(errs, m.raftNode.Close())
	}
	return errors.Join(errs...)
}

// accept serves connections to the sync port until ctx is done, and then waits for their handlers.
func (m *Master) accept(ctx context.Context) error {
	return syncserver.Acceptor{TLS: m.tls, Protocol: m.cfg.Protocol, Serve: m.serve, OnError: func(from net.Addr, err error) {
		m.cfg.Metrics.handshakes.WithLabelValues("failed").Inc()
		m.log.Debug("handshake failed", "from", from, "error", err)
	}}.Accept(ctx, m.lis)
}

// serve dispatches a connection based on its ALPN protocol and the peer's certificate.
func (m *Master) serve(ctx context.Context, c *tls.Conn, conn *syncproto.Conn) {
	defer concurrency.Recover(m.log, m.fatal)
	state := c.ConnectionState()
	if state.NegotiatedProtocol == auth.ALPNJoin {
		m.serveJoin(ctx, c, conn)
		return
	}
	id, err := auth.PeerIdentity(state)
	switch {
	case err != nil:
		m.log.Debug("peer has no valid identity", "from", c.RemoteAddr(), "error", err)
	case state.NegotiatedProtocol == auth.ALPNKeys:
		m.serveKeys(ctx, c, id)
	case slices.Contains([]string{auth.ALPNFleet, auth.ALPNProbe, auth.ALPNOffer, auth.ALPNBlob, auth.ALPNAccess}, state.NegotiatedProtocol):
		m.serveFleet(ctx, c, id)
	case id.Role == auth.RoleMaster:
		err := m.server.ServeLink(ctx, conn, id, peerHandler{leaderHandler{m}, crm.NodeID(id.Node)})
		m.log.Debug("master disconnected", "node", id.Node, "error", err)
	case state.NegotiatedProtocol == auth.ALPNLink:
		err := m.server.ServeRelay(ctx, conn, id, upstream{m})
		m.log.Debug("relay disconnected", "node", id.Node, "error", err)
	default:
		m.server.Serve(ctx, c, conn, id)
	}
}

// serveKeys sends a node the field encryption keys that it is entitled to.
func (m *Master) serveKeys(ctx context.Context, c *tls.Conn, id auth.Identity) {
	if m.cfg.SendKeys == nil {
		return
	}
	territories, err := m.server.KeyTerritories(id)
	if err == nil {
		err = m.cfg.SendKeys(ctx, c, crm.NodeID(id.Node), territories)
	}
	if err != nil {
		m.log.Warn("failed to send field encryption keys", "node", id.Node, "error", err)
	}
}

// serveFleet exchanges health reports or blobs with a cluster member, answers its WAN probe or access check, or receives
// its offer of lost records.
func (m *Master) serveFleet(ctx context.Context, c *tls.Conn, id auth.Identity) {
	if m.cfg.ServeFleet == nil {
		return
	}
	_, err := m.server.KeyTerritories(id)
	if err == nil {
		err = m.cfg.ServeFleet(ctx, c, crm.NodeID(id.Node))
	}
	if err != nil {
		m.log.Debug("health report or probe failed", "node", id.Node, "error", err)
	}
}

// newConn returns a Conn that is limited to this master's highest protocol version.
func (m *Master) newConn(c net.Conn) *syncproto.Conn {
	conn := syncproto.NewConn(c)
	conn.SetMaxVersion(m.cfg.Protocol)
	return conn
}

// nodeStatus returns the membership status of node n.
func (m *Master) nodeStatus(n crm.NodeID) (syncserver.NodeStatus, error) {
	return m.server.NodeStatus(n)
}

// nodeInfo returns this master's copy of a node's record, and whether it exists.
func (m *Master) nodeInfo(n crm.NodeID) (syncserver.NodeInfo, bool) {
	s, err := m.nodeStatus(n)
	return s.Info, err == nil && s.InMembership
}

// sendRefusal sends the peer a final error. Delivery is best effort.
func (m *Master) sendRefusal(conn *syncproto.Conn, reason error) {
	m.log.Info("rejected peer", "error", reason)
	conn.Send(syncserver.Refusal(reason))
}

// jitter returns a random duration below bound.
func (m *Master) jitter(bound time.Duration) time.Duration {
	var b [8]byte
	m.fillRandom(b[:])
	return time.Duration(binary.BigEndian.Uint64(b[:]) % uint64(bound))
}

// fillRandom fills b with random bytes. It panics on failure, because a master cannot run safely without
// randomness.
func (m *Master) fillRandom(b []byte) {
	m.randMu.Lock()
	defer m.randMu.Unlock()
	if _, err := io.ReadFull(m.cfg.Rand, b); err != nil {
		panic("master: read random bytes: " + err.Error())
	}
}

func (m *Master) newRecordID() crm.RecordID {
	m.randMu.Lock()
	defer m.randMu.Unlock()
	return crm.NewRecordID(m.now(), m.cfg.Rand)
}

func (m *Master) now() time.Time { return m.cfg.Now() }

func (m *Master) nowMillis() int64 { return m.cfg.Now().UnixMilli() }
