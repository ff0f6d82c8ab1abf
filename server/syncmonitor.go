package server

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/syncstate"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/replica"
)

const (
	// maxLag is how old a connected replica's data may be before it counts as behind. That happens without a backlog
	// if its upstream has no contact with the leader.
	maxLag = time.Minute
	// siteSampleInterval is how often a master observes the replicas.
	siteSampleInterval = 5 * time.Second
	// stallAlertAfter is how long a stall must last to raise an alert. stallAlertInterval is the minimum time
	// between two alerts about one node.
	stallAlertAfter    = 5 * time.Minute
	stallAlertInterval = 24 * time.Hour
)

const codeSyncStalled crm.Code = "sync_stalled"

// A syncMonitor tracks a replica's own sync status and traffic.
type syncMonitor struct {
	node    *Node
	traffic trafficLog
	file    statsFile[api.TrafficDay]

	asOfFile  statsFile[time.Time]
	savedAsOf time.Time // when the data was last current before this start; for display only

	mu      sync.Mutex // protects history, and keeps the samples in order
	history syncstate.History
}

func newSyncMonitor(n *Node) *syncMonitor {
	m := &syncMonitor{node: n, file: statsFile[api.TrafficDay]{n.settings.Path("traffic.json"), n.log()}}
	m.traffic.days = m.file.load()
	m.asOfFile = statsFile[time.Time]{n.settings.Path("synced.json"), n.log()}
	if saved := m.asOfFile.load(); len(saved) > 0 {
		m.savedAsOf = saved[0]
	}
	return m
}

// status takes a sample and returns the current status.
func (m *syncMonitor) status() (status api.SyncStatus) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.node.replica.Status()
	s := syncstate.Sample{
		At: m.node.env.Now(), Connected: r.Connected, RTT: r.RTT, Cursor: r.Cursor,
		Failed: slices.Contains([]crm.Code{replica.CodeSilent, crm.CodeFrozen, crm.CodeFenced, crm.CodeRemoved}, r.Code),
		Behind: r.Cursor < r.Revision || r.SwitchingTimeline || len(r.Diverged) > 0 || r.AsOf.IsZero() || r.LagSeconds > maxLag.Seconds(),
	}
	t, files := r.Transfer, m.node.blobs.Status()
	s.Behind = s.Behind || r.Outbox.Entries > t.EditsLeft // the outcomes of acknowledged edits have not arrived
	s.Records = syncstate.Queue{Left: int64(t.RecordsLeft), Done: t.RecordsReceived}
	s.Edits = syncstate.Queue{Left: int64(t.EditsLeft), Done: t.EditsSent}
	s.Downloads, s.Uploads = api.FileBacklog(files.Download), api.FileBacklog(files.Upload)
	s.ProgressAt, s.BytesIn, s.BytesOut = t.ProgressAt, t.BytesIn+files.Received, t.BytesOut+files.Sent
	status, m.history = syncstate.Next(m.history, s)
	return status
}

func (m *syncMonitor) trafficDays() []api.TrafficDay { return m.traffic.update(m.node.env.Now()) }

func (m *syncMonitor) save() {
	m.file.save(m.trafficDays())
	if asOf := m.node.replica.Status().AsOf; !asOf.IsZero() {
		m.asOfFile.save([]time.Time{asOf})
	}
}

// Run takes a sample every second until ctx ends.
func (m *syncMonitor) Run(ctx context.Context) error {
	n := m.node
	defer m.save()
	var alert stallAlert
	for savedAt, wasOffline, wasCurrent := time.Now(), true, false; concurrency.Sleep(ctx, time.Second); {
		m.trafficDays()
		status := m.status()
		// A power cut often follows the loss of the link.
		offline, current := status.State == api.SyncOffline, wasCurrent || status.State == api.SyncUpToDate
		if offline != wasOffline || current != wasCurrent || time.Since(savedAt) >= statsSaveInterval {
			m.save()
			savedAt, wasOffline, wasCurrent = time.Now(), offline, current
		}
		if stalled := status.Stalled; alert.due(len(stalled) > 0, n.env.Now()) {
			raiseStallAlert(n, n.id.Node, n.id.Site, stalled)
			if err := n.blobs.Status().LastError; err != nil {
				n.log().Warn("the last file transfer failed", "error", err)
			}
		}
	}
	return nil
}

// A siteMonitor tracks the sync status and traffic of all replicas, at a master.
type siteMonitor struct {
	node *Node
	file statsFile[savedReport]

	mu       sync.Mutex // protects replicas and its values
	replicas map[crm.NodeID]*observedReplica
}

// An observedReplica is what a master concludes from its own sessions with a replica.
type observedReplica struct {
	site        string
	session     time.Time // start of the last observed session
	recordsLeft int       // as that session last counted them
	sample      syncstate.Sample
	history     syncstate.History
	status      api.SyncStatus
	alert       stallAlert
}

func (r *observedReplica) observe(m master.Member, now time.Time) {
	s := &r.sample
	s.At, s.Connected = now, m.Session
	if m.Session {
		switch left := int64(m.RecordsLeft); {
		case m.Cursor != s.Cursor || s.Records.Left == 0 || m.LagRevs == 0:
			s.Records.Left = left
		case left == 0: // the session has not sent a part yet, or has sent the last one
		case left < s.Records.Left:
			s.Records = syncstate.Queue{Left: left, Done: s.Records.Done + s.Records.Left - left}
		case r.status.State == api.SyncOffline || m.Since.Equal(r.session) && m.RecordsLeft > r.recordsLeft:
			s.Records.Left = left // the backlog has grown; otherwise a new session repeats what was lost
		}
		s.Cursor, s.Behind, s.RTT, r.session, r.recordsLeft = m.Cursor, m.LagRevs > 0, m.RTT, m.Since, m.RecordsLeft
	}
	r.status, r.history = syncstate.Next(r.history, *s)
}

func newSiteMonitor(n *Node) *siteMonitor {
	m := &siteMonitor{node: n, file: statsFile[savedReport]{n.settings.Path("health.json"), n.log()}}
	m.replicas = map[crm.NodeID]*observedReplica{}
	n.nodeReports.restore(m.file.load())
	return m
}

// Run observes the replicas until ctx ends.
func (m *siteMonitor) Run(ctx context.Context) error {
	var saver sync.WaitGroup
	defer saver.Wait()
	saver.Go(func() { m.file.keepSaved(ctx, m.node.nodeReports.replicaReports) })
	for concurrency.Sleep(ctx, siteSampleInterval) {
		if err := m.observe(ctx); err != nil {
			m.node.log().Debug("failed to observe the replicas; will retry", "error", err)
		}
	}
	return nil
}

func (m *siteMonitor) observe(ctx context.Context) error {
	n := m.node
	members, err := n.master.Members(ctx)
	now := n.env.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, member := range members {
		if member.Role != auth.RoleReplica || !member.Active {
			delete(m.replicas, member.Node)
			continue
		}
		r := m.replicas[member.Node]
		if r == nil {
			r = &observedReplica{site: member.Site}
			m.replicas[member.Node] = r
		}
		r.observe(member, now)

		// The replica raises its own alert, but that arrives only if its session works.
		stalled := r.status.Stalled
		if reported := n.nodeReports.health(member.Node).Sync.Stalled; member.Session && slices.Contains(reported, syncstate.Edits) {
			stalled = []string{syncstate.Edits}
		}
		if r.alert.due(len(stalled) > 0, now) {
			raiseStallAlert(n, member.Node, member.Site, stalled)
		}
	}
	return err
}

// observed returns a copy of the last observations. It returns none if m is nil, as at a replica.
func (m *siteMonitor) observed() map[crm.NodeID]observedReplica {
	if m == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	out := map[crm.NodeID]observedReplica{}
	for id, r := range m.replicas {
		out[id] = *r
	}
	return out
}

// A stallAlert decides when a stall of one node raises an alert.
type stallAlert struct{ stalledSince, raisedAt time.Time }

func (a *stallAlert) due(stalled bool, now time.Time) bool {
	switch {
	case !stalled:
		a.stalledSince = time.Time{}
	case a.stalledSince.IsZero():
		a.stalledSince = now
	case now.Sub(a.stalledSince) >= stallAlertAfter && now.Sub(a.raisedAt) >= stallAlertInterval:
		a.raisedAt = now
		return true
	}
	return false
}

func raiseStallAlert(n *Node, node crm.NodeID, site string, queues []string) {
	what := strings.Join(queues, " and ")
	n.log().Warn("sync is stalled", "peer", node, "peer_site", site, "stalled", what)
	n.app.RaiseAlert(codeSyncStalled, fmt.Sprintf(
		"sync of node %d at %s stalled: it connects, but its %s make no progress. Run `tradepost status` on that node", node, site, what))
}

// A replicaSummary is the source of one replica's sync metrics.
type replicaSummary struct {
	node  crm.NodeID
	site  string
	sync  *api.SyncStatus // nil if unknown
	today api.TrafficDay
}

// replicaSummaries returns this node if it is a replica, and otherwise all replicas.
func (m nodeMetrics) replicaSummaries() (out []replicaSummary) {
	n, now := m.n, m.n.env.Now()
	if own := n.syncMonitor; own != nil {
		return []replicaSummary{{n.id.Node, n.id.Site, new(own.status()), api.TrafficOn(own.trafficDays(), now)}}
	}
	liveness := n.master.Liveness()
	for id, r := range n.siteMonitor.observed() {
		health := n.nodeReports.health(id)
		status := syncstate.Remote(reachabilityOf(id, liveness), health.Sync, r.status)
		out = append(out, replicaSummary{id, r.site, status, api.TrafficOn(health.Traffic, now)})
	}
	return out
}

func (m nodeMetrics) registerSync() {
	add := func(name, help string, read func(replicaSummary, meter.ReportFunc), labels ...string) {
		m.n.registry.MustRegister(meter.NewFuncCollector(name, help, func(report meter.ReportFunc) {
			for _, r := range m.replicaSummaries() {
				if r.sync != nil {
					read(r, func(v float64, values ...string) { report(v, append(values, fmt.Sprint(r.node), r.site)...) })
				}
			}
		}, append(labels, "peer", "peer_site")...))
	}
	add("sync_state", "1 for a replica's current sync state: up_to_date, catching_up, stalled or offline. A replica reports itself, and a master all replicas.",
		func(r replicaSummary, report meter.ReportFunc) {
			for _, state := range []api.SyncState{api.SyncUpToDate, api.SyncCatchingUp, api.SyncStalled, api.SyncOffline} {
				report(meter.BoolValue(r.sync.State == state), string(state))
			}
		}, "state")
	add("sync_backlog_changes", "Records that a replica has yet to receive (in), and edits that it has yet to send (out).",
		func(r replicaSummary, report meter.ReportFunc) {
			report(float64(r.sync.Records), "in")
			report(float64(r.sync.Edits), "out")
		}, "dir")
	add("sync_backlog_file_bytes", "File content that a replica has yet to receive (in) or send (out).",
		func(r replicaSummary, report meter.ReportFunc) {
			report(float64(r.sync.Downloads.Bytes), "in")
			report(float64(r.sync.Uploads.Bytes), "out")
		}, "dir")
	add("sync_rate_bytes_per_second", "Rate of a replica that is catching up, in the busier direction; otherwise 0.",
		func(r replicaSummary, report meter.ReportFunc) { report(float64(r.sync.BytesPerSecond)) })
	add("sync_remaining_seconds", "Estimated time until a replica has caught up; 0 if there is no estimate.",
		func(r replicaSummary, report meter.ReportFunc) { report(float64(r.sync.RemainingSeconds)) })
	add("wan_traffic_today_bytes", "A replica's traffic with other nodes since midnight UTC, including estimated packet headers.",
		func(r replicaSummary, report meter.ReportFunc) {
			report(float64(r.today.Received), "in")
			report(float64(r.today.Sent), "out")
		}, "dir")
}
