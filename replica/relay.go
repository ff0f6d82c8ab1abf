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
// ServeRenewal, ServeFleet, KeyFingerprint and PartSize are required.
type Relay struct {
	Listen  func() (net.Listener, error) // opens the sync port, without TLS
	Address string                       // host:port at which other nodes reach the sync port
	TLS     *tls.Config                  // server configuration for auth.ALPNSync, auth.ALPNLink, auth.ALPNKeys, and the protocols of ServeFleet
	Link    *tls.Config                  // client TLS configuration for the link that forwards requests upstream

	// ServeKeys sends the field encryption keys of the given territories to an authorized node. If it is nil,
	// this node serves no keys.
	ServeKeys func(ctx context.Context, c net.Conn, to crm.NodeID, territories []crm.TerritoryID) error
	// ServeRenewal handles a connection whose protocol satisfies auth.IsRenewal. It may be nil.
	ServeRenewal func(context.Context, *tls.Conn)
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
	cfg         *Config
	state       *state
	repairer    *repairer
	dialer      *dialer
	lis         net.Listener
	server      *serving.Server
	linkChanged signal // fires when the link changes

	nonMemberRenewal sync.Mutex // held while forwarding the renewal of a removed or unknown node

	mu      sync.Mutex // protects the fields below
	link    *serving.Link
	reports map[crm.NodeID]syncproto.Report // downstream progress that is not forwarded yet
}

func (r *Replica) openRelay() (err error) {
	if r.cfg.Relay == nil {
		return nil
	}
	rl := &relay{
		cfg:      &r.cfg,
		state:    r.state,
		repairer: r.repairer,
		dialer:   r.dialer,
		reports:  map[crm.NodeID]syncproto.Report{},
	}
	if rl.lis, err = rl.cfg.Relay.Listen(); err != nil {
		return fmt.Errorf("listen for replicas at %s: %w", rl.cfg.Relay.Address, err)
	}
	rl.server = serving.New(serving.Config{
		Cluster:        r.cfg.ID.Cluster,
		DB:             r.files.base,
		Protocol:       r.cfg.Protocol,
		Relay:          r.cfg.ID.Node,
		PartSize:       rl.cfg.Relay.PartSize,
		Upstream:       forwarder{rl},
		Ready:          rl.ready,
		HeadAge:        rl.headAge,
		Head:           func() crm.Rev { return r.state.position().rev },
		Changed:        r.state.changed.wait,
		Leader:         func() (crm.NodeID, bool) { return 0, false },
		LeaderChanged:  rl.linkChanged.wait,
		KeyFingerprint: rl.cfg.Relay.KeyFingerprint,
		OnReadWaiting:  rl.forwardReadWaiting,
		OnProgress:     rl.recordProgress,
		OnCorruption:   func(err error) { _ = r.repairer.handleCorruption(err) },
		Now:            r.cfg.Now,
		Jitter:         r.cfg.randomDelay,
		Logger:         r.cfg.Logger,
		Observe:        r.cfg.Metrics.relayObserver(),
	})
	r.relay, r.connector.relay = rl, rl
	return nil
}

// run serves downstream nodes until ctx ends.
func (rl *relay) run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { rl.reportLoop(ctx) })
	err := serving.Acceptor{TLS: rl.cfg.Relay.TLS, Protocol: rl.cfg.Protocol, Serve: rl.serve, OnError: func(from net.Addr, err error) {
		rl.cfg.Logger.Debug("handshake failed", "from", from, "error", err)
	}}.Accept(ctx, rl.lis)
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// serve dispatches a connection by its negotiated protocol.
func (rl *relay) serve(ctx context.Context, c *tls.Conn, conn *syncproto.Conn) {
	conn.OnSlowFrame(rl.keepSession)
	state := c.ConnectionState()
	id, err := auth.PeerIdentity(state)
	switch {
	case err != nil || id.Role != auth.RoleReplica:
		rl.cfg.Logger.Debug("rejected a peer that is not a replica", "from", c.RemoteAddr(), "peer", id, "error", err)
	case auth.IsRenewal(state.NegotiatedProtocol): // the peer's certificate may have expired
		rl.serveRenewal(ctx, c, id)
	case state.NegotiatedProtocol == auth.ALPNKeys:
		rl.serveKeys(ctx, c, id)
	case slices.Contains([]string{auth.ALPNRevoke, auth.ALPNFleet, auth.ALPNProbe, auth.ALPNBlob, auth.ALPNAudit}, state.NegotiatedProtocol):
		rl.serveFleet(ctx, c, id)
	case state.NegotiatedProtocol == auth.ALPNLink:
		err := rl.server.ServeRelay(ctx, conn, id, forwarder{rl})
		rl.cfg.Logger.Debug("downstream relay disconnected", "peer", id.Node, "error", err)
	default:
		rl.server.Serve(ctx, c, conn, id)
	}
}

// serveRenewal forwards a renewal. The upstream limits this relay's connections, so removed and unknown nodes share one.
// They are not refused, because only a master can tell them that they were removed.
func (rl *relay) serveRenewal(ctx context.Context, c *tls.Conn, id auth.Identity) {
	if st, err := rl.server.NodeStatus(crm.NodeID(id.Node)); err != nil || st.CheckMember(id) != nil {
		if !rl.nonMemberRenewal.TryLock() {
			return
		}
		defer rl.nonMemberRenewal.Unlock()
	}
	if rl.cfg.Relay.ServeRenewal != nil {
		rl.cfg.Relay.ServeRenewal(ctx, c)
	}
}

// serveKeys sends a downstream node the field encryption keys that it is entitled to.
func (rl *relay) serveKeys(ctx context.Context, c *tls.Conn, id auth.Identity) {
	if rl.cfg.Relay.ServeKeys == nil {
		return
	}
	territories, err := rl.server.KeyTerritories(id)
	if err == nil {
		err = rl.cfg.Relay.ServeKeys(ctx, c, crm.NodeID(id.Node), territories)
	}
	if err != nil {
		rl.cfg.Logger.Warn("failed to send field encryption keys to a downstream node", "peer", id.Node, "error", err)
	}
}

// serveFleet receives a downstream node's status and replies with the status of the other nodes.
func (rl *relay) serveFleet(ctx context.Context, c *tls.Conn, id auth.Identity) {
	if rl.cfg.Relay.ServeFleet == nil {
		return
	}
	_, err := rl.server.KeyTerritories(id)
	if err == nil {
		err = rl.cfg.Relay.ServeFleet(ctx, c, crm.NodeID(id.Node))
	}
	if err != nil {
		rl.cfg.Logger.Debug("failed to receive the status of a downstream node", "peer", id.Node, "error", err)
	}
}

// openLink opens the upstream link to addr and returns a function that closes it.
func (rl *relay) openLink(addr string) (closeLink func()) {
	link := &serving.Link{Name: addr, Logger: rl.cfg.Logger, Timeout: linkTimeout, Dial: func(ctx context.Context) (*syncproto.Conn, error) {
		c, err := rl.dialer.dial(ctx, addr, rl.cfg.Relay.Link, linkTimeout)
		if err != nil {
			return nil, err
		}
		flow.Of(c).SetTimeout(0) // the Link has its own
		conn := syncproto.NewConn(c)
		conn.SetMaxVersion(rl.cfg.Protocol)
		conn.OnSlowFrame(rl.keepSession)
		return conn, nil
	}}
	rl.setLink(link)
	return func() {
		rl.setLink(nil)
		link.Close()
	}
}

// keepSession keeps the upstream session from timing out while a downstream node's large edit passes through.
func (rl *relay) keepSession() {
	rl.state.view(func(_ position, up *link) {
		if up.session != nil {
			up.session.conn.MarkActive()
		}
	})
}

func (rl *relay) setLink(link *serving.Link) {
	rl.mu.Lock()
	rl.link = link
	rl.mu.Unlock()
	rl.linkChanged.fire()
}

// upstreamLink returns the link to the upstream, or an error with code no_leader.
func (rl *relay) upstreamLink(op string) (*serving.Link, error) {
	rl.mu.Lock()
	defer rl.mu.Unlock()
	if rl.link == nil {
		return nil, &crm.Error{Code: crm.CodeNoLeader, Op: op, Message: "this relay has no upstream session; retry, or connect to a master"}
	}
	return rl.link, nil
}

func (rl *relay) forwardReadWaiting() {
	rl.state.view(func(_ position, up *link) { up.requestPromptReports() })
}

// recordProgress stores a downstream node's progress, converting seenMillis to the masters' clock.
func (rl *relay) recordProgress(n crm.NodeID, cursor, minPendingSeenRev crm.Rev, seenMillis int64) {
	seenMillis += rl.state.clockOffset().Milliseconds()
	rl.mu.Lock()
	defer rl.mu.Unlock()
	if rl.reports[n].SeenMillis <= seenMillis {
		rl.reports[n] = syncproto.Report{Node: n, Cursor: cursor, MinPendingSeenRev: minPendingSeenRev, SeenMillis: seenMillis}
	}
}

// reportLoop forwards the progress of the downstream nodes every reportInterval, and earlier if the masters
// would otherwise consider a connected node silent.
func (rl *relay) reportLoop(ctx context.Context) {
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
		nowMillis := rl.cfg.Now().Add(rl.state.clockOffset()).UnixMilli()
		if current, _ := rl.upstreamLink("report"); current != link { // the old upstream may have failed before it passed the reports on
			rl.requeue(sent, nowMillis)
			link, sent = current, map[crm.NodeID]syncproto.Report{}
		}
		if waited += reportCheckInterval; waited < reportInterval && !rl.hasUrgentReport(sent, nowMillis) {
			continue
		}
		waited = 0
		list := rl.takeReports()
		for _, report := range list {
			sent[report.Node] = report
		}
		if err := rl.report(ctx, list); err != nil {
			rl.cfg.Logger.Debug("failed to forward progress reports", "error", err)
		}
	}
}

// hasUrgentReport reports whether there is a newer contact with a node whose reported contact has reached
// maxReportedAge. nowMillis is by the masters' clock.
func (rl *relay) hasUrgentReport(sent map[crm.NodeID]syncproto.Report, nowMillis int64) bool {
	rl.mu.Lock()
	defer rl.mu.Unlock()
	for n, report := range rl.reports {
		if reported := sent[n].SeenMillis; report.SeenMillis > reported && nowMillis-reported >= maxReportedAge.Milliseconds() {
			return true
		}
	}
	return false
}

// requeue queues again those of the sent reports that show a node as reachable and have no newer report.
func (rl *relay) requeue(sent map[crm.NodeID]syncproto.Report, nowMillis int64) {
	rl.mu.Lock()
	defer rl.mu.Unlock()
	for n, report := range sent {
		if _, queued := rl.reports[n]; !queued && nowMillis-report.SeenMillis < serving.UnreachableAfter.Milliseconds() {
			rl.reports[n] = report
		}
	}
}

// maxReports is the maximum number of nodes in one report frame. The rest go in the next frame.
const maxReports = 4096

// takeReports implements [Replica.DownstreamReports].
func (rl *relay) takeReports() (list []syncproto.Report) {
	if rl.disconnectedTooLong() {
		rl.server.EndAll(errNoUpstream)
	}
	for _, s := range rl.server.Sessions() {
		rl.recordProgress(s.Node, s.Applied, s.MinPendingSeenRev, s.LastSeen.UnixMilli())
	}
	if !rl.state.connected() {
		return nil
	}
	rl.mu.Lock()
	defer rl.mu.Unlock()
	for _, n := range slices.Sorted(maps.Keys(rl.reports)) {
		if len(list) == maxReports {
			break
		}
		list = append(list, rl.reports[n])
		delete(rl.reports, n)
	}
	return list
}

func (rl *relay) report(ctx context.Context, list []syncproto.Report) error {
	if len(list) == 0 {
		return nil
	}
	link, err := rl.upstreamLink("report")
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
	return link.Submit(ctx, f.state.addClockOffset(s))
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
func (rl *relay) ready() error {
	if err := rl.state.checkBootstrapped(); err != nil {
		return err
	}
	if len(rl.repairer.currentRepairs()) > 0 || rl.repairer.baseCorruption() != "" {
		return notReadyError("this relay's base differs from the masters' and is being repaired")
	}
	if rl.state.position().isSwitching() {
		return notReadyError("this relay is switching to the restored masters' timeline")
	}
	if rl.disconnectedTooLong() {
		return errNoUpstream
	}
	return nil
}

func (rl *relay) disconnectedTooLong() bool {
	up := rl.state.currentLink()
	return up.sessionState == nil && rl.cfg.Now().Sub(up.endedAt) > maxTimeWithoutUpstream
}

// headAge returns the time since the base was last known to be up to date. It is at least a millisecond,
// because an age of zero identifies the leader.
func (rl *relay) headAge() time.Duration {
	return max(time.Millisecond, rl.cfg.Now().Sub(rl.state.currentLink().asOf))
}

// disconnectDownstream ends all downstream sessions, because the data sent on them may no longer match the
// base. The nodes compare digests when they reconnect.
func (r *Replica) disconnectDownstream(reason string) {
	if r.relay != nil {
		r.relay.server.EndAll(&crm.Error{Code: crm.CodeStale, Op: "serve", Message: reason})
	}
}
