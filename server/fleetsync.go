package server

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/server/monitor"
	"github.com/tradepost-crm/tradepost/store"
)

// The status exchange runs over auth.ALPNFleet. The client sends a replyKind, then its own status and that of
// its downstream nodes. The server responds for all nodes that it knows. Each message is a gzipped JSON array
// of status reports.

// A replyKind is the first byte of a status exchange, and selects what the response contains.
type replyKind byte

const (
	replyAges    replyKind = 'a' // only the node and the age of each report
	replyReports replyKind = 'r' // whole reports
)

// refreshTimeout is how long a client of a replica waits for the other nodes' reports.
const refreshTimeout = 2 * time.Second

// A replica fetches the other nodes' reports again after reportsRefreshAge, and relies on them until reportsMaxAge.
const (
	reportsRefreshAge = 30 * time.Second
	reportsMaxAge     = 45 * time.Second
)

// A fleetSync exchanges status reports with other nodes. A replica receives the other nodes' reports only
// when a client needs them. Otherwise its idle traffic would grow by a report for every node.
type fleetSync struct {
	node      *Node
	refreshes chan chan struct{}        // refresh → Run, which closes the inner channel when it is done
	fetchedAt atomic.Pointer[time.Time] // of the last response with whole reports

	// sent passes the last report to Run. Refreshes and rollouts send reports too, and the
	// state can change during the handshake.
	sent           atomic.Pointer[api.NodeReport]
	exchangeMillis atomic.Int64 // see monitor.Report.ExchangeMillis
}

// Run reports this node's status to the upstream node or to the other masters, until ctx ends.
func (f *fleetSync) Run(ctx context.Context) error {
	if f.node.master != nil {
		f.runAtMaster(ctx)
	} else {
		f.runAtReplica(ctx)
	}
	return nil
}

// runAtMaster reports to the other masters concurrently, so that a silent one delays no other.
func (f *fleetSync) runAtMaster(ctx context.Context) {
	n := f.node
	var exchanges sync.WaitGroup
	defer exchanges.Wait()
	var inFlight sync.Map // by address
	var reportedAt time.Time
	var reported string
	for ok := true; ok; ok = concurrency.Sleep(ctx, time.Second) {
		state := fmt.Sprint(n.commands.drainWaitReason(), n.health.own().Codes(), n.master.Leading())
		if state == reported && n.env.Now().Sub(reportedAt).Abs() < n.nodeReports.MasterInterval() {
			continue
		}
		reportedAt, reported = n.env.Now(), state
		for _, addr := range n.otherMasterAddrs(ctx) {
			if _, busy := inFlight.LoadOrStore(addr, true); busy {
				continue
			}
			exchanges.Go(func() {
				defer inFlight.Delete(addr)
				err := concurrency.CatchPanic(n.log(), func() error { return f.exchange(ctx, addr, replyReports) })
				if err != nil {
					n.log().Debug("status exchange failed", "address", addr, "error", err)
				}
			})
		}
	}
}

func (f *fleetSync) runAtReplica(ctx context.Context) {
	n := f.node
	try := func(retry *backoff, reply replyKind) (ok bool) {
		addr := n.replica.Status().Master
		if addr == "" || !retry.ready(n.env.Now()) {
			return false
		}
		err := f.exchange(ctx, addr, reply)
		if retry.record(err, n.env.Now()); err != nil {
			n.log().Debug("status exchange failed", "address", addr, "error", err)
		}
		return err == nil
	}
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	var schedule reportSchedule
	var reportRetry, refreshRetry, offlineRetry backoff
	for {
		select {
		case <-ctx.Done():
			return
		case done := <-f.refreshes:
			if !f.fetchedWithin(reportsRefreshAge) {
				try(&refreshRetry, replyReports)
			}
			close(done)
		case <-tick.C:
			if sent := f.sent.Swap(nil); sent != nil {
				schedule.reported.state, schedule.reported.problems = sent.Sync.State, problemsKey(sent.Problems)
			}
			c := f.condition()
			received, sent := n.traffic.Total()
			retry := &reportRetry
			if c.state == api.SyncOffline { // failures from before or during an outage must not delay the report after it
				retry, reportRetry, refreshRetry = &offlineRetry, backoff{}, backoff{}
			}
			if schedule.due(c, received+sent, n.env.Now()) && try(retry, replyAges) {
				schedule.record(c, received+sent, n.env.Now())
			}
		}
	}
}

// condition returns this replica's current condition.
func (f *fleetSync) condition() condition {
	n := f.node
	s, h := n.replica.Status(), n.health.own()
	return condition{
		upstream: n.keySync.source(), state: n.syncMonitor.Status().State, ready: s.Ready,
		drainBlocker: n.commands.drainWaitReason(), downstream: n.nodeReports.DownstreamStates(n.env.Now()),
		problems: problemsKey(h.Problems), storageFailed: health.RestartBlocker(h) != nil,
		latency: monitor.LatencyClass(n.health.latency.Latency()),
	}
}

func (f *fleetSync) fetchedWithin(d time.Duration) bool {
	at := f.fetchedAt.Load()
	return at != nil && time.Since(*at) < d
}

// periodicReply returns the response that this node needs when no client is waiting.
func (f *fleetSync) periodicReply() replyKind {
	if f.node.master != nil {
		return replyReports
	}
	return replyAges
}

// refresh makes a connected replica fetch the other nodes' reports, unless it has recent ones.
// If that takes longer than timeout, refresh returns and the exchange continues.
func (f *fleetSync) refresh(ctx context.Context, timeout time.Duration) {
	if f.fetchedWithin(reportsRefreshAge) || f.node.upstreamAddr() == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	done := make(chan struct{})
	select {
	case f.refreshes <- done:
	case <-ctx.Done():
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// exchange runs the client side of a status exchange with the node at addr.
func (f *fleetSync) exchange(ctx context.Context, addr string, reply replyKind) error {
	n := f.node
	config, start := auth.ClientTLS(n.cert, n.ca, n.env.Now, expectUpstream(n), auth.ALPNFleet), time.Now()
	return peer.Exchange(ctx, n.env.Dial, addr, config, func(c *peer.Stream) error {
		id, err := auth.PeerIdentity(c.ConnectionState())
		if err != nil {
			return err
		}
		if _, err := c.Write([]byte{byte(reply)}); err != nil {
			return err
		}
		sent, err := f.reports(ctx, true)
		if err != nil {
			return err
		}
		if err := monitor.WriteReports(c, sent); err != nil {
			return err
		}
		list, err := f.receive(ctx, c, crm.NodeID(id.Node))
		if err != nil {
			return err
		}
		if reply == replyAges {
			n.nodeReports.MergeAges(list, n.id.Node, n.env.Now())
		} else {
			n.nodeReports.Merge(list, crm.NodeID(id.Node), n.id.Node, false, n.env.Now())
			f.fetchedAt.Store(new(time.Now()))
			for _, r := range list {
				if n.master != nil && r.Node == crm.NodeID(id.Node) && r.Health.SystemClock.IsZero() {
					n.clock.Observe(time.UnixMilli(r.AtMillis).Sub(n.env.Now()), time.Since(start))
				}
			}
		}
		f.sent.Store(&sent[len(sent)-1].Health)
		f.exchangeMillis.Store(time.Since(start).Milliseconds())
		return nil
	})
}

// serve runs the server side of a status exchange.
func (f *fleetSync) serve(ctx context.Context, c net.Conn, from crm.NodeID) error {
	var reply [1]byte
	if _, err := io.ReadFull(c, reply[:]); err != nil {
		return err
	}
	list, err := f.receive(ctx, c, from)
	if err != nil {
		return err
	}
	n := f.node
	if list, err = f.withoutForged(list, from); err != nil {
		return err
	}
	for _, r := range list { // both nodes may have been switched off
		n.clock.Corroborate(r.Health.SystemClock.Add(r.Age()))
	}
	n.nodeReports.Merge(list, from, n.id.Node, true, n.env.Now())
	switch replyKind(reply[0]) {
	case replyAges:
		return monitor.WriteReports(c, append(n.nodeReports.Ages(n.env.Now()), monitor.Report{Node: n.id.Node}))
	case replyReports:
		f.refresh(ctx, peer.Timeout/2) // a relay may have only the ages
		return f.sendAll(ctx, c, from)
	}
	return fmt.Errorf("read status reports: reply kind %q is unknown", reply[0])
}

// withoutForged drops the reports that a replica sends about nodes that it may not serve. Otherwise a stolen branch could
// turn clients away from any node.
func (f *fleetSync) withoutForged(list []monitor.Report, from crm.NodeID) ([]monitor.Report, error) {
	if !slices.ContainsFunc(list, func(r monitor.Report) bool { return r.Node != from }) {
		return list, nil
	}
	readMembership := f.node.replica.Membership
	if f.node.master != nil {
		readMembership = f.node.master.Membership
	}
	m, err := readMembership()
	if err != nil || m.Nodes[from].Role == auth.RoleMaster {
		return list, err
	}
	return slices.DeleteFunc(list, func(r monitor.Report) bool { return r.Node != from && !m.MayServe(from, r.Node) }), nil
}

// reports returns the reports of all other nodes or only of downstream nodes, and last that of this node.
func (f *fleetSync) reports(ctx context.Context, onlyDownstream bool) ([]monitor.Report, error) {
	n := f.node
	own, err := n.report(ctx)
	now := n.env.Now()
	return append(n.nodeReports.List(now, onlyDownstream), monitor.Report{Node: n.id.Node, AtMillis: now.UnixMilli(),
		ExchangeMillis: f.exchangeMillis.Load(), Health: own}), err
}

// sendAll sends all reports to a node. Only masters get the traffic history, which is most of a report's size.
func (f *fleetSync) sendAll(ctx context.Context, c io.Writer, to crm.NodeID) error {
	list, err := f.reports(ctx, false)
	if err != nil {
		return err
	}
	if isReplica := f.node.nodeReports.Health(to).Upstream != ""; isReplica {
		for i := range list {
			list[i].Health.Traffic = nil
		}
	}
	return monitor.WriteReports(c, list)
}

func (f *fleetSync) receive(ctx context.Context, c io.Reader, from crm.NodeID) ([]monitor.Report, error) {
	known, err := f.knownNodes(ctx)
	if err != nil {
		return nil, err
	}
	known[from] = true
	list, err := monitor.ReadReports(c, known)
	if err != nil {
		return nil, fmt.Errorf("read status reports: %w", err)
	}
	return list, nil
}

// knownNodes returns the nodes that have a record in the local store.
func (f *fleetSync) knownNodes(ctx context.Context) (map[crm.NodeID]bool, error) {
	known := map[crm.NodeID]bool{}
	if err := f.node.backend().Ready(); err != nil && crm.CodeOf(err) != crm.CodeNoLeader {
		return known, nil
	}
	_, err := f.node.backend().Read(ctx, crm.Consistency{Level: crm.Local}, func(r *store.Reader) error {
		for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return err
			}
			known[crm.NodeID(rec.Value(crm.NodeNumber).Int())] = true
		}
		return nil
	})
	return known, err
}
