package replica

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/flow"
	"github.com/tradepost-crm/tradepost/syncproto"
	serving "github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A Relay configures a replica to serve downstream nodes from its base. All fields except ServeKeys,
// ServeFleet, KeyFingerprint and PartSize are required.
type Relay struct {
	Listen  func() (net.Listener, error) // opens the sync port, without TLS
	Address string                       // host:port at which other nodes reach the sync port
	TLS     *tls.Config                  // server configuration for auth.ALPNSync, auth.ALPNLink, auth.ALPNKeys, and the protocols of ServeFleet
	Link    *tls.Config                  // client TLS configuration for the link that forwards requests upstream

	// ServeKeys sends the field encryption keys of the given territories to an authorized node. If it is nil,
	// this node serves no keys.
	ServeKeys func(ctx context.Context, c net.Conn, to crm.NodeID, territories []crm.TerritoryID) error
	// ServeFleet handles a downstream node's status report, network probe or blobs. If it is nil, these are ignored.
	ServeFleet func(ctx context.Context, c net.Conn, from crm.NodeID) error

	KeyFingerprint func() uint64 // as in syncserver.Config
	PartSize       int           // as in syncserver.Config
}

func (c *Relay) validate() error {
	if c != nil && (c.Listen == nil || c.Address == "" || c.TLS == nil || c.Link == nil) {
		return errors.New("config: a Relay needs Listen, Address, TLS and Link")
	}
	return nil
}

const (
	// linkTimeout is the timeout of the upstream link. It can be long, because the link also ends with the session.
	linkTimeout = time.Minute
	// reportInterval is the longest time between reports of the downstream nodes' progress.
	reportInterval = 10 * time.Second
	// reportCheckInterval is how often a relay checks whether a report is due.
	reportCheckInterval = time.Second
	// maxReportedAge is the age of a reported contact at which a newer one is reported early. Otherwise each
	// level of relays would add reportInterval, and nodes further down would appear unreachable.
	maxReportedAge = 19 * time.Second
)

// A relay is the serving half of a replica. It decides nothing: it forwards requests from downstream nodes
// over a link to its own upstream.
type relay struct {
	r           *Replica
	cfg         *Relay
	lis         net.Listener
	server      *serving.Server
	linkChanged signal // fires when the link changes

	mu      sync.Mutex // protects the fields below
	link    *serving.Link
	reports map[crm.NodeID]syncproto.Report // downstream progress that is not forwarded yet
}

func (r *Replica) openRelay() (err error) {
	if r.cfg.Relay == nil {
		return nil
	}
	l := &relay{r: r, cfg: r.cfg.Relay, reports: map[crm.NodeID]syncproto.Report{}}
	if l.lis, err = l.cfg.Listen(); err != nil {
		return fmt.Errorf("listen for replicas at %s: %w", l.cfg.Address, err)
	}
	l.server = serving.New(serving.Config{
		Cluster:        r.cfg.ID.Cluster,
		DB:             r.base,
		Protocol:       r.cfg.Protocol,
		Relay:          r.cfg.ID.Node,
		PartSize:       l.cfg.PartSize,
		Upstream:       forwarder{l},
		Ready:          l.ready,
		HeadAge:        l.headAge,
		Head:           func() crm.Rev { return r.position().rev },
		Changed:        r.stateChanged.wait,
		Leader:         func() (crm.NodeID, bool) { return 0, false },
		LeaderChanged:  l.linkChanged.wait,
		KeyFingerprint: l.cfg.KeyFingerprint,
		OnReadWaiting:  l.forwardReadWaiting,
		OnProgress:     l.recordProgress,
		OnCorruption:   func(err error) { _ = r.handleCorruption(err) },
		Now:            r.cfg.Now,
		Jitter:         r.randomDelay,
		Logger:         r.cfg.Logger,
		Observe:        r.cfg.Metrics.relayObserver(),
	})
	r.relay = l
	return nil
}

// Server returns the server for downstream nodes, or nil if this node is not a relay. Run drives it.
// Without Run, the caller must forward its sessions' submissions and requests upstream; see
// [Replica.PrepareForwardedSubmission].
func (r *Replica) Server() *serving.Server {
	if r.relay == nil {
		return nil
	}
	return r.relay.server
}

// PrepareForwardedSubmission prepares a downstream node's Submission for forwarding. It adds this node's
// clock offset, because the downstream offset was measured against this node's clock.
func (r *Replica) PrepareForwardedSubmission(s serving.Submission) serving.Submission {
	s.OffsetMillis += r.clockOffset().Milliseconds()
	return s
}

// run serves downstream nodes until ctx ends.
func (l *relay) run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { l.reportLoop(ctx) })
	err := serving.Acceptor{TLS: l.cfg.TLS, Protocol: l.r.cfg.Protocol, Serve: l.serve, OnError: func(from net.Addr, err error) {
		l.r.cfg.Logger.Debug("handshake failed", "from", from, "error", err)
	}}.Accept(ctx, l.lis)
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// serve dispatches a connection by its negotiated protocol.
func (l *relay) serve(ctx context.Context, c *tls.Conn, conn *syncproto.Conn) {
	conn.OnSlowFrame(l.keepSession)
	state := c.ConnectionState()
	id, err := auth.PeerIdentity(state)
	switch {
	case err != nil || id.Role != auth.RoleReplica:
		l.r.cfg.Logger.Debug("rejected a peer that is not a replica", "from", c.RemoteAddr(), "peer", id, "error", err)
	case state.NegotiatedProtocol == auth.ALPNKeys:
		l.serveKeys(ctx, c, id)
	case slices.Contains([]string{auth.ALPNFleet, auth.ALPNProbe, auth.ALPNBlob}, state.NegotiatedProtocol):
		l.serveFleet(ctx, c, id)
	case state.NegotiatedProtocol == auth.ALPNLink:
		err := l.server.ServeRelay(ctx, conn, id, forwarder{l})
		l.r.cfg.Logger.Debug("downstream relay disconnected", "node", id.Node, "error", err)
	default:
		l.server.Serve(ctx, c, conn, id)
	}
}

// serveKeys sends a downstream node the field encryption keys that it is entitled to.
func (l *relay) serveKeys(ctx context.Context, c *tls.Conn, id auth.Identity) {
	if l.cfg.ServeKeys == nil {
		return
	}
	territories, err := l.server.KeyTerritories(id)
	if err == nil {
		err = l.cfg.ServeKeys(ctx, c, crm.NodeID(id.Node), territories)
	}
	if err != nil {
		l.r.cfg.Logger.Warn("failed to send field encryption keys to a downstream node", "node", id.Node, "error", err)
	}
}

// serveFleet receives a downstream node's status and replies with the status of the other nodes.
func (l *relay) serveFleet(ctx context.Context, c *tls.Conn, id auth.Identity) {
	if l.cfg.ServeFleet == nil {
		return
	}
	_, err := l.server.KeyTerritories(id)
	if err == nil {
		err = l.cfg.ServeFleet(ctx, c, crm.NodeID(id.Node))
	}
	if err != nil {
		l.r.cfg.Logger.Debug("failed to receive the status of a downstream node", "node", id.Node, "error", err)
	}
}

// openLink opens the upstream link to addr and returns a function that closes it.
func (l *relay) openLink(addr string) (closeLink func()) {
	link := &serving.Link{Name: addr, Logger: l.r.cfg.Logger, Timeout: linkTimeout, Dial: func(ctx context.Context) (*syncproto.Conn, error) {
		c, err := l.r.dial(ctx, addr, l.cfg.Link, linkTimeout)
		if err != nil {
			return nil, err
		}
		flow.Of(c).SetTimeout(0) // the Link has its own
		conn := syncproto.NewConn(c)
		conn.SetMaxVersion(l.r.cfg.Protocol)
		conn.OnSlowFrame(l.keepSession)
		return conn, nil
	}}
	l.setLink(link)
	return func() {
		l.setLink(nil)
		link.Close()
	}
}

// keepSession keeps the upstream session from timing out while a downstream node's large edit passes through.
func (l *relay) keepSession() {
	l.r.mu.Lock()
	defer l.r.mu.Unlock()
	if s := l.r.link.session; s != nil {
		s.conn.MarkActive()
	}
}

func (l *relay) setLink(link *serving.Link) {
	l.mu.Lock()
	l.link = link
	l.mu.Unlock()
	l.linkChanged.fire()
}

// upstreamLink returns the link to the upstream, or an error with code no_leader.
func (l *relay) upstreamLink(op string) (*serving.Link, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.link == nil {
		return nil, &crm.Error{Code: crm.CodeNoLeader, Op: op, Message: "this relay has no upstream session; retry, or connect to a master"}
	}
	return l.link, nil
}

func (l *relay) forwardReadWaiting() {
	l.r.mu.Lock()
	defer l.r.mu.Unlock()
	l.r.link.requestPromptReports()
}

// recordProgress stores a downstream node's progress, converting seenMillis to the masters' clock.
func (l *relay) recordProgress(n crm.NodeID, cursor, minPendingSeenRev crm.Rev, seenMillis int64) {
	seenMillis += l.r.clockOffset().Milliseconds()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reports[n].SeenMillis <= seenMillis {
		l.reports[n] = syncproto.Report{Node: n, Cursor: cursor, MinPendingSeenRev: minPendingSeenRev, SeenMillis: seenMillis}
	}
}

// reportLoop forwards the progress of the downstream nodes every reportInterval, and earlier if the masters
// would otherwise consider a connected node silent.
func (l *relay) reportLoop(ctx context.Context) {
	tick := time.NewTicker(reportCheckInterval)
	defer tick.Stop()
	var (
		link   *serving.Link
		sent   = map[crm.NodeID]syncproto.Report{} // the last report on each node over link
		waited time.Duration
	)
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		nowMillis := l.r.cfg.Now().Add(l.r.clockOffset()).UnixMilli()
		if current, _ := l.upstreamLink("report"); current != link { // the old upstream may have failed before it passed the reports on
			l.requeue(sent, nowMillis)
			link, sent = current, map[crm.NodeID]syncproto.Report{}
		}
		if waited += reportCheckInterval; waited < reportInterval && !l.hasUrgentReport(sent, nowMillis) {
			continue
		}
		waited = 0
		list := l.r.DownstreamReports()
		for _, report := range list {
			sent[report.Node] = report
		}
		if err := l.report(ctx, list); err != nil {
			l.r.cfg.Logger.Debug("failed to forward progress reports", "error", err)
		}
	}
}

// hasUrgentReport reports whether there is a newer contact with a node whose reported contact has reached
// maxReportedAge. nowMillis is by the masters' clock.
func (l *relay) hasUrgentReport(sent map[crm.NodeID]syncproto.Report, nowMillis int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for n, report := range l.reports {
		if reported := sent[n].SeenMillis; report.SeenMillis > reported && nowMillis-reported >= maxReportedAge.Milliseconds() {
			return true
		}
	}
	return false
}

// requeue queues again those of the sent reports that show a node as reachable and have no newer report.
func (l *relay) requeue(sent map[crm.NodeID]syncproto.Report, nowMillis int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for n, report := range sent {
		if _, queued := l.reports[n]; !queued && nowMillis-report.SeenMillis < serving.UnreachableAfter.Milliseconds() {
			l.reports[n] = report
		}
	}
}

// maxReports is the maximum number of nodes in one report frame. The rest go in the next frame.
const maxReports = 4096

// DownstreamReports returns the progress of the downstream nodes, including idle ones, for forwarding
// upstream. Each report is returned once, and none while there is no upstream session. If the relay has
// been disconnected for too long, it also ends the downstream sessions. Run calls it at least every
// reportInterval.
func (r *Replica) DownstreamReports() (list []syncproto.Report) {
	l := r.relay
	if l == nil {
		return nil
	}
	if l.disconnectedTooLong() {
		l.server.EndAll(errNoUpstream)
	}
	for _, s := range l.server.Sessions() {
		l.recordProgress(s.Node, s.Applied, s.MinPendingSeenRev, s.LastSeen.UnixMilli())
	}
	if !r.connected() {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, n := range slices.Sorted(maps.Keys(l.reports)) {
		if len(list) == maxReports {
			break
		}
		list = append(list, l.reports[n])
		delete(l.reports, n)
	}
	return list
}

func (r *Replica) connected() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.link.state != nil
}

func (l *relay) report(ctx context.Context, list []syncproto.Report) error {
	if len(list) == 0 {
		return nil
	}
	link, err := l.upstreamLink("report")
	if err != nil {
		return err
	}
	return link.Report(ctx, list)
}

// forwarder is the Upstream of the downstream nodes. It forwards their requests over the link.
type forwarder struct{ *relay }

func (f forwarder) Handshake(ctx context.Context, h *syncproto.Hello) (syncproto.Frame, error) {
	link, err := f.upstreamLink("connect")
	if err != nil {
		return nil, err
	}
	return link.Handshake(ctx, h)
}

func (f forwarder) Submit(ctx context.Context, s serving.Submission) (serving.Reply, error) {
	link, err := f.upstreamLink("submit edits")
	if err != nil {
		return serving.Reply{}, err
	}
	return link.Submit(ctx, f.r.PrepareForwardedSubmission(s))
}

func (f forwarder) Ask(ctx context.Context, kind syncproto.AskKind) (*syncproto.Answer, error) {
	link, err := f.upstreamLink("ask the leader")
	if err != nil {
		return nil, err
	}
	return link.Ask(ctx, kind)
}

// maxTimeWithoutUpstream is how long a relay without an upstream keeps its downstream sessions. After that
// it ends them, because those nodes may have another route.
const maxTimeWithoutUpstream = 30 * time.Second

var errNoUpstream = &crm.Error{Code: crm.CodeUnavailable, Op: "serve", Message: "this relay has no upstream session"}

// ready returns nil if downstream nodes can be served: the base is believed to match the masters', and the
// relay has an upstream or had one recently.
func (l *relay) ready() error {
	if err := l.r.checkBootstrapped(); err != nil {
		return err
	}
	if len(l.r.currentRepairs()) > 0 || l.r.baseCorruption() != "" {
		return notReadyError("this relay's base differs from the masters' and is being repaired")
	}
	if l.r.position().isSwitching() {
		return notReadyError("this relay is switching to the restored masters' timeline")
	}
	if l.disconnectedTooLong() {
		return errNoUpstream
	}
	return nil
}

func (l *relay) disconnectedTooLong() bool {
	l.r.mu.Lock()
	defer l.r.mu.Unlock()
	return l.r.link.state == nil && l.r.cfg.Now().Sub(l.r.link.endedAt) > maxTimeWithoutUpstream
}

// headAge returns the time since the base was last known to be up to date. It is at least a millisecond,
// because an age of zero identifies the leader.
func (l *relay) headAge() time.Duration {
	l.r.mu.Lock()
	defer l.r.mu.Unlock()
	return max(time.Millisecond, l.r.cfg.Now().Sub(l.r.link.asOf))
}

// A RelayStatus describes the state of a relay.
type RelayStatus struct {
	Address   string `json:"address"`
	Nodes     int    `json:"nodes"`                // connected downstream nodes
	LastError string `json:"last_error,omitempty"` // why the relay cannot serve
}

// DownstreamSessions returns the relay's downstream sessions, or nil if this node is not a relay.
func (r *Replica) DownstreamSessions() []serving.SessionStatus {
	if r.relay == nil {
		return nil
	}
	return r.relay.server.Sessions()
}

func (r *Replica) relayStatus() *RelayStatus {
	if r.relay == nil {
		return nil
	}
	s := &RelayStatus{Address: r.relay.cfg.Address, Nodes: len(r.relay.server.Sessions())}
	if err := r.relay.ready(); err != nil {
		s.LastError = err.Error()
	}
	return s
}

// disconnectDownstream ends all downstream sessions, because the data sent on them may no longer match the
// base. The nodes compare digests when they reconnect.
func (r *Replica) disconnectDownstream(reason string) {
	if r.relay != nil {
		r.relay.server.EndAll(&crm.Error{Code: crm.CodeStale, Op: "serve", Message: reason})
	}
}

func (r *Replica) clockOffset() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.link.clockOffset
}
