package syncserver

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// Config configures a Server. Relay, Ready, HeadAge, Protocol, PartSize, OnCorruption, Logger and Observe
// are optional; the other fields are required. The functions must be safe for concurrent use.
type Config struct {
	Cluster  string     // the cluster's ID
	DB       *store.DB  // the committed records
	Protocol uint16     // the newest version that this node supports; default syncproto.MaxVersion
	Relay    crm.NodeID // this node's ID if it is a relay; 0 on a master
	PartSize int        // largest size in bytes of one part of a catch-up, at most 256 KiB (the default); a part holds at least one record
	Upstream Upstream
	Ready    func() error         // relays only: returns an error while the relay cannot serve
	HeadAge  func() time.Duration // time since Head was known to match the leader's: 0 on the leader, at least 1 ms elsewhere; nil means always 0

	Head          func() crm.Rev                        // the last revision committed to DB
	Changed       func() <-chan struct{}                // returns a channel that is closed at the next commit; call it before Head
	Leader        func() (leader crm.NodeID, self bool) // the leader (0 if unknown), and whether it is this node
	LeaderChanged func() <-chan struct{}                // returns a channel that is closed when the leader changes; call it before sending a request

	// OnProgress receives a replica's progress: its applied cursor, the lowest revision that its pending edits
	// refer to, and the time of last contact in Unix milliseconds.
	OnProgress func(n crm.NodeID, cursor, minPendingSeenRev crm.Rev, seenMillis int64)

	// KeyFingerprint returns a value that changes with this node's encryption keys. If it is nil, heartbeats
	// have no key version.
	KeyFingerprint func() uint64

	// OnReadWaiting, if not nil, is called when a read at a replica waits for a revision. It must not block.
	OnReadWaiting func()

	// OnCorruption, if not nil, is called when the feed finds corruption in DB.
	OnCorruption func(error)

	// OnPanic is called when a goroutine of a session or link has panicked. It must stop the Server, whose state may be
	// inconsistent. If it is nil, the panic ends the process.
	OnPanic func(error)

	// ObserveClock, if set, receives the time in each Hello. It reports whether it has changed the time of Now.
	ObserveClock func(time.Time) (changed bool)

	Now     func() time.Time
	Jitter  func(bound time.Duration) time.Duration // a random duration below bound
	Logger  *slog.Logger                            // default: silent
	Observe Observer
}

// An Observer receives a Server's metrics. Each function may be nil.
type Observer struct {
	Handshake func(answer syncproto.Kind)
	Batch     func(*syncproto.Batch) // a batch was sent
	Refused   func(crm.Code)         // a replica or one of its frames was rejected
	RTT       func(site string, rtt time.Duration)
	Bytes     func(site string, in, out int64) // bytes received and sent since the last call
	Repair    func(event string)               // RepairRequested, RepairAnswered or RepairRefused
}

// Repair events. A Repair means that either the replica's data or this node's is corrupt.
const (
	RepairRequested = "requested"
	RepairAnswered  = "answered"
	RepairRefused   = "refused" // once per requested territory that is not granted
)

func (o Observer) withDefaults() Observer {
	if o.Handshake == nil {
		o.Handshake = func(syncproto.Kind) {}
	}
	if o.Batch == nil {
		o.Batch = func(*syncproto.Batch) {}
	}
	if o.Refused == nil {
		o.Refused = func(crm.Code) {}
	}
	if o.RTT == nil {
		o.RTT = func(string, time.Duration) {}
	}
	if o.Bytes == nil {
		o.Bytes = func(string, int64, int64) {}
	}
	if o.Repair == nil {
		o.Repair = func(string) {}
	}
	return o
}

// A Server serves replicas from one store. It is safe for concurrent use.
type Server struct {
	cfg          Config
	memberships  MembershipCache
	backlog      backlog
	handshakes   handshakeLimiter
	inboundLinks inboundLinks
	slots        concurrency.Semaphore

	hellos helloCache

	mu        sync.Mutex // protects what follows
	sessions  map[crm.NodeID]*session
	unknown   map[crm.NodeID]string // see UnknownReplicas
	endCount  int                   // number of EndAll calls
	endReason error                 // reason given in the last one
}

// New returns a Server. It starts nothing.
func New(cfg Config) *Server {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	cfg.Protocol = cmp.Or(cfg.Protocol, syncproto.MaxVersion)
	cfg.PartSize = cmp.Or(cfg.PartSize, defaultPartSize)
	cfg.Observe = cfg.Observe.withDefaults()
	return &Server{cfg: cfg, sessions: map[crm.NodeID]*session{}, unknown: map[crm.NodeID]string{},
		slots: concurrency.Semaphore{Size: maxCatchUps}}
}

// MembershipCache returns the server's cache of the cluster membership.
func (s *Server) MembershipCache() *MembershipCache { return &s.memberships }

// NodeStatus reads a node's membership and replication state.
func (s *Server) NodeStatus(n crm.NodeID) (st NodeStatus, err error) {
	err = s.cfg.DB.View(func(tx *store.Tx) (err error) {
		st, err = s.memberships.NodeStatus(tx, n)
		return err
	})
	return st, err
}

// NodeStatusFor is like NodeStatus, but also compares the histories of h and this node.
func (s *Server) NodeStatusFor(h *syncproto.Hello) (st NodeStatus, err error) {
	err = s.cfg.DB.View(func(tx *store.Tx) (err error) {
		if st, err = s.memberships.NodeStatus(tx, h.Node); err != nil {
			return err
		}
		if st.unknownRevs, err = readUnknownRevs(tx, st, h); err != nil {
			return err
		}
		st.ChainHistory, err = readChainHistory(tx, st, h)
		return err
	})
	return st, err
}

const (
	// handshakeTimeout bounds how long a handshake waits for the leader and for this node to catch up.
	handshakeTimeout = 10 * time.Second
	// firstFrameTimeout is the idle timeout from the end of the TLS handshake to the first frame.
	firstFrameTimeout = 10 * time.Second
	// relayCatchUpTimeout bounds how long a relay waits to catch up with a connecting node. It is short,
	// because another server may be further ahead.
	relayCatchUpTimeout = time.Second
	// busyRetryDelay is the mean retry delay in a Busy frame. The jitter is ±50%.
	busyRetryDelay = time.Second
)

// ReceiveFirstFrame receives a connection's first frame, with a timeout.
func ReceiveFirstFrame(c net.Conn, conn *syncproto.Conn) (syncproto.Frame, error) {
	idle := conn.NewIdleTimer(firstFrameTimeout, func() {}, func() { _ = c.SetReadDeadline(time.Now()) })
	idle.Start()
	defer idle.Stop()
	return conn.Receive()
}

// handshake returns the reply to a replica's Hello, which the Upstream evaluates. Without a leader the
// replica still gets its feed, unless it needs admission.
func (s *Server) handshake(ctx context.Context, h *syncproto.Hello, id auth.Identity) syncproto.Frame {
	received := s.cfg.Now()
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	if f := s.Precheck(h, id); f != nil {
		return f
	}
	if f := s.verifyIdentity(ctx, h.Node, id); f != nil {
		return f
	}
	if s.cfg.ObserveClock != nil && s.cfg.ObserveClock(time.UnixMilli(h.Sent)) {
		received = s.cfg.Now()
	}
	f, err := s.cfg.Upstream.Handshake(ctx, h)
	if err != nil {
		s.cfg.Logger.Debug("leader did not evaluate a replica's Hello", "peer", h.Node, "error", err)
		if f, err = s.EvaluateLocally(h); err != nil {
			return s.Busy(err)
		}
	}
	w, ok := f.(*syncproto.Welcome)
	if !ok {
		return f
	}
	if err := s.waitForRev(ctx, s.RequiredRev(h, w)); err != nil {
		return s.Busy(err)
	}
	return s.CompleteWelcome(h, w, id, received)
}

// verifyIdentity checks the certificate against the node's record in the latest committed state. It returns
// nil if they match, and otherwise the frame that rejects the Hello. The check is made here because the node
// that evaluates the Hello does not see the certificate. After a restore, a node ID may have been reassigned,
// and a Hello from its former owner would freeze the new one. A removed node passes this check, and is
// rejected when its Hello is evaluated.
func (s *Server) verifyIdentity(ctx context.Context, n crm.NodeID, id auth.Identity) syncproto.Frame {
	st, err := s.NodeStatus(n)
	if err != nil {
		return Refusal(err)
	}
	if err := st.CheckMember(id); err == nil || crm.CodeOf(err) == crm.CodeRemoved {
		return nil
	}
	a, err := s.cfg.Upstream.Ask(ctx, syncproto.AskLeader)
	if err == nil && a.Code != "" {
		err = &crm.Error{Code: a.Code, Op: "connect", Message: a.Message}
	}
	if err == nil {
		err = s.waitForRev(ctx, a.Rev)
	}
	if err != nil {
		return s.Busy(err)
	}
	if st, err = s.NodeStatus(n); err == nil {
		err = st.CheckMember(id)
	}
	if code := crm.CodeOf(err); (code == crm.CodeNodeUnknown || code == crm.CodeForbidden) && id.Role == auth.RoleReplica {
		s.recordUnknown(id)
	}
	if err != nil {
		return Refusal(err)
	}
	return nil
}

// RequiredRev is like the function [RequiredRev], except that a relay need not reach the leader's revision.
// The relay immediately forwards the node's state as the leader reported it, and sends the outcomes after it
// has caught up.
func (s *Server) RequiredRev(h *syncproto.Hello, w *syncproto.Welcome) crm.Rev {
	if s.cfg.Relay == 0 {
		return RequiredRev(h, w)
	}
	local := *w
	local.Head = 0
	return RequiredRev(h, &local)
}

// Precheck returns the frame that rejects a Hello before evaluation, or nil.
func (s *Server) Precheck(h *syncproto.Hello, id auth.Identity) syncproto.Frame {
	if err := s.CheckHello(h, id); err != nil {
		return Refusal(err)
	}
	if s.cfg.Relay == 0 {
		return nil
	}
	if err := s.cfg.Ready(); err != nil {
		return s.Busy(err)
	}
	// A lagging relay may know less about the node than its upstream does.
	st, err := s.NodeStatus(h.Node)
	if err == nil && st.InMembership {
		err = st.checkServableBy(s.cfg.Relay)
	}
	if crm.CodeOf(err) == CodeNotServed {
		return Refusal(err)
	}
	return nil
}

// CheckHello performs the stateless checks of a Hello: cluster, node ID and protocol version.
func (s *Server) CheckHello(h *syncproto.Hello, id auth.Identity) error {
	if h.Cluster != s.cfg.Cluster {
		return &crm.Error{Code: CodeWrongCluster, Op: "connect", Item: h.Cluster,
			Message: fmt.Sprintf("this master belongs to cluster %s; check the address", s.cfg.Cluster)}
	}
	if h.Node != crm.NodeID(id.Node) {
		return &crm.Error{Code: CodeWrongNode, Op: "connect", Item: fmt.Sprintf("node %d", h.Node),
			Message: fmt.Sprintf("the certificate belongs to node %d; each node needs its own data directory", id.Node)}
	}
	_, err := syncproto.Negotiate(syncproto.MinVersion, s.cfg.Protocol, h.ProtoMin, h.ProtoMax)
	return err
}

// EvaluateLocally evaluates a Hello against this node's state. See [NodeStatus.EvaluateLocally].
func (s *Server) EvaluateLocally(h *syncproto.Hello) (syncproto.Frame, error) {
	st, err := s.NodeStatusFor(h)
	if err != nil {
		return nil, err
	}
	return st.EvaluateLocally(h)
}

// RequiredRev returns the revision that a serving node must reach before it sends the Welcome. This is the
// later of the evaluating node's revision and the replica's, because a replica never moves backward. That
// includes the revision at which its staged data was read.
func RequiredRev(h *syncproto.Hello, w *syncproto.Welcome) crm.Rev {
	required := w.Head
	if h.Timeline == w.Timeline {
		required = max(required, h.Cursor, h.Staged.AsOf)
	}
	return required
}

// waitForRev waits until this node reaches rev. The error has code stale.
func (s *Server) waitForRev(ctx context.Context, rev crm.Rev) error {
	if s.cfg.Relay != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, relayCatchUpTimeout)
		defer cancel()
	}
	for {
		changed, head := s.cfg.Changed(), s.cfg.Head()
		if head >= rev {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return &crm.Error{Code: crm.CodeStale, Op: fmt.Sprintf("wait for rev %d", rev),
				Message: fmt.Sprintf("this node is at rev %d", head), Err: ctx.Err()}
		}
	}
}

// CompleteWelcome fills in this node's fields of a Welcome, or returns a rejection if the certificate does
// not belong to a cluster member. The result holds timestamps, so send it immediately.
func (s *Server) CompleteWelcome(h *syncproto.Hello, w *syncproto.Welcome, id auth.Identity, received time.Time) syncproto.Frame {
	st, err := s.NodeStatus(h.Node)
	if err == nil && s.cfg.Relay != 0 {
		err = s.checkRelay(st, w)
	}
	if err == nil {
		err = st.CheckMember(id)
	}
	if crm.CodeOf(err) == crm.CodeStale {
		return s.Busy(err)
	}
	if err != nil {
		return Refusal(err)
	}
	leader, self := s.cfg.Leader()
	w.Proto = min(w.Proto, h.ProtoMax, s.cfg.Protocol)
	w.Head, w.IsLeader, w.Masters = st.Head, self, st.Membership.CandidateAddresses(leader, h.Node)
	w.AgeMillis = s.headAgeMillis()
	w.HelloSent, w.Received, w.Sent = h.Sent, received.UnixMilli(), s.cfg.Now().UnixMilli()
	return w
}

// Busy returns a frame that asks a replica to retry after a jittered delay.
func (s *Server) Busy(reason error) *syncproto.Busy {
	wait := busyRetryDelay/2 + s.cfg.Jitter(busyRetryDelay)
	return &syncproto.Busy{RetryAfterMillis: uint32(wait.Milliseconds()), Reason: reason.Error()}
}

// register makes c the node's session and replaces the previous one, whose connection may have failed
// unnoticed.
func (s *Server) register(c *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if old := s.sessions[c.node]; old != nil {
		old.replace(c)
	}
	s.sessions[c.node] = c
}

func (s *Server) unregister(c *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sessions[c.node] == c {
		delete(s.sessions, c.node)
	}
}

// EndAll ends every session and SessionMachine. Call it when the store no longer matches what they have
// sent.
func (s *Server) EndAll(reason error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.endCount, s.endReason = s.endCount+1, reason
	for _, sess := range s.sessions {
		sess.end(reason)
	}
}

// endState returns the number of EndAll calls and the last reason.
func (s *Server) endState() (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.endCount, s.endReason
}

// A SessionStatus is a snapshot of one session.
type SessionStatus struct {
	Node              crm.NodeID
	Site              string
	Since             time.Time
	LastSeen          time.Time
	Applied           crm.Rev // cursor that the replica reported
	MinPendingSeenRev crm.Rev
	Quiet             bool          // no revision after Applied affects the replica, so they travel with the heartbeats
	RecordsLeft       int           // estimate of the records that a catch-up has still to send
	RTT               time.Duration // round-trip time of the fastest recent heartbeat; 0 before the first reply
	Offset            time.Duration // how far this node's clock is ahead of the replica's, as measured by that heartbeat
}

// Sessions returns the status of each session, sorted by node ID.
func (s *Server) Sessions() []SessionStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []SessionStatus
	for _, id := range sortedKeys(s.sessions) {
		out = append(out, s.sessions[id].status())
	}
	return out
}

// spawn runs fn in a goroutine of wg, and reports a panic to Config.OnPanic.
func (s *Server) spawn(wg *sync.WaitGroup, fn func()) {
	wg.Go(func() {
		defer concurrency.Recover(s.cfg.Logger, s.cfg.OnPanic)
		fn()
	})
}
