package monitor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

const (
	// BaseReportInterval is the base interval between status exchanges. Each known node adds
	// reportIntervalPerNode to it.
	BaseReportInterval    = 10 * time.Second
	reportIntervalPerNode = 100 * time.Millisecond
	// MaxReportInterval is the longest interval between a replica's status exchanges. It is long because an
	// exchange costs as much as five minutes of heartbeats.
	MaxReportInterval = 30 * time.Minute
	// reportRetention is how long a node's last report is kept.
	reportRetention = 30 * 24 * time.Hour
)

// A Report is a node's report of its own health.
type Report struct {
	// ExchangeMillis is how long the node's previous exchange took, which limits how often it can report.
	ExchangeMillis int64 `json:"exchange_ms,omitempty"`

	Node      crm.NodeID     `json:"node"`
	AtMillis  int64          `json:"at,omitzero"` // Unix milliseconds by the reporting node's clock; orders its reports
	AgeMillis int64          `json:"age"`         // milliseconds since the report was created, as estimated by the node that forwards it
	Health    api.NodeReport `json:"health,omitzero"`

	ReportedAt     time.Time `json:"-"` // when the report was created, by this node's clock
	fromDownstream bool      // received from a downstream node, directly or through a relay
}

// Age returns the report's age, within bounds that a forged value cannot overflow.
func (r Report) Age() time.Duration {
	return time.Duration(min(max(0, r.AgeMillis), 2*reportRetention.Milliseconds())) * time.Millisecond
}

// A ReportCache holds the latest status report of each other node. It is informational only and is never
// used to admit or reject a node. The zero value is empty, and it is safe for concurrent use.
type ReportCache struct {
	mu     sync.Mutex // protects the maps
	byNode map[crm.NodeID]Report
	latest map[crm.NodeID]time.Time // when each node last reported; a replica may not have that report
}

// Merge stores the reports that peer sent to this node (self). fromDownstream says whether peer is a
// downstream node. A forwarded report is accepted only if it is newer than the stored one, so passing a
// report between nodes does not make it look recent. Timestamps are capped at now, because a forged future
// timestamp would block all later genuine reports.
func (c *ReportCache) Merge(list []Report, peer, self crm.NodeID, fromDownstream bool, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byNode == nil {
		c.byNode = map[crm.NodeID]Report{}
	}
	for _, report := range list {
		report.AtMillis = min(report.AtMillis, now.UnixMilli())
		if report.Node == self || report.Node != peer && report.AtMillis <= c.byNode[report.Node].AtMillis {
			continue
		}
		report.ReportedAt, report.fromDownstream = now.Add(-report.Age()), fromDownstream
		// A report that follows a reconnect has no measurement yet.
		report.Health.UpstreamRTTMillis = cmp.Or(report.Health.UpstreamRTTMillis, c.byNode[report.Node].Health.UpstreamRTTMillis)
		c.byNode[report.Node] = report
		c.recordTime(report.Node, report.ReportedAt)
	}
	c.expire(now)
}

// MergeAges stores the times of the reports in list, which an upstream node's Ages returned.
func (c *ReportCache) MergeAges(list []Report, self crm.NodeID, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, report := range list {
		if report.Node != self {
			c.recordTime(report.Node, now.Add(-report.Age()))
		}
	}
	c.expire(now)
}

// recordTime records that a node reported at the given time. The caller must hold mu.
func (c *ReportCache) recordTime(node crm.NodeID, at time.Time) {
	if c.latest == nil {
		c.latest = map[crm.NodeID]time.Time{}
	}
	if at.After(c.latest[node]) {
		c.latest[node] = at
	}
}

// expire drops what is older than reportRetention. The caller must hold mu.
func (c *ReportCache) expire(now time.Time) {
	maps.DeleteFunc(c.byNode, func(_ crm.NodeID, report Report) bool { return now.Sub(report.ReportedAt) > reportRetention })
	maps.DeleteFunc(c.latest, func(_ crm.NodeID, at time.Time) bool { return now.Sub(at) > reportRetention })
}

// Ages returns the age of each other node's last report, sorted by node ID. Only Node and AgeMillis are set.
func (c *ReportCache) Ages(now time.Time) []Report {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []Report
	for _, id := range slices.Sorted(maps.Keys(c.latest)) {
		out = append(out, Report{Node: id, AgeMillis: max(0, now.Sub(c.latest[id])).Milliseconds()})
	}
	return out
}

// List returns the reports of other nodes, sorted by node ID. If onlyDownstream is true, it returns only
// those of the nodes that this one serves.
func (c *ReportCache) List(now time.Time, onlyDownstream bool) []Report {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []Report
	for _, id := range slices.Sorted(maps.Keys(c.byNode)) {
		if report := c.byNode[id]; report.fromDownstream || !onlyDownstream {
			report.AgeMillis = max(0, now.Sub(report.ReportedAt)).Milliseconds()
			out = append(out, report)
		}
	}
	return out
}

// UpToDateRev returns the revision at which a replica had nothing to send, if its last report says so and was created
// after since. Otherwise it returns 0.
func (c *ReportCache) UpToDateRev(node crm.NodeID, since time.Time) crm.Rev {
	c.mu.Lock()
	defer c.mu.Unlock()
	if report := c.byNode[node]; report.Health.Sync.State == api.SyncUpToDate && report.ReportedAt.After(since) {
		return report.Health.Verified
	}
	return 0
}

// Health returns a node's last report, which is zero if there is none.
func (c *ReportCache) Health(node crm.NodeID) api.NodeReport {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.byNode[node].Health
}

// A savedReport is a report as a master keeps it across restarts.
type savedReport struct {
	Report     Report    `json:"report"`
	ReportedAt time.Time `json:"reported_at"`
}

// replicaReports returns the reports of replicas, which may be offline for long and cannot always repeat them.
func (c *ReportCache) replicaReports() (out []savedReport) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, report := range c.byNode {
		if report.Health.Upstream != "" {
			out = append(out, savedReport{report, report.ReportedAt})
		}
	}
	return out
}

// restore fills an empty cache with the result of replicaReports.
func (c *ReportCache) restore(list []savedReport) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byNode = map[crm.NodeID]Report{}
	for _, saved := range list {
		saved.Report.ReportedAt = saved.ReportedAt
		c.byNode[saved.Report.Node] = saved.Report
		c.recordTime(saved.Report.Node, saved.ReportedAt)
	}
}

// MasterInterval returns the interval between a master's reports.
func (c *ReportCache) MasterInterval() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return BaseReportInterval + time.Duration(len(c.latest))*reportIntervalPerNode
}

// DownstreamStates returns a text that changes with the sync state, the problems or the latency of a downstream node.
func (c *ReportCache) DownstreamStates(now time.Time) string {
	var b []byte
	for _, report := range c.List(now, true) {
		r := report.Health
		b = fmt.Appendln(b, report.Node, r.Sync.State, api.Health{Problems: r.Problems}.Codes(), LatencyClass(r.Latency))
	}
	return string(b)
}
