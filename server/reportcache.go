package server

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

const (
	// baseReportInterval is the base interval between status exchanges. Each known node adds
	// reportIntervalPerNode to it.
	baseReportInterval    = 10 * time.Second
	reportIntervalPerNode = 100 * time.Millisecond
	// maxReportInterval is the longest interval between a replica's status exchanges. It is long because an
	// exchange costs as much as five minutes of heartbeats.
	maxReportInterval = 30 * time.Minute
	// reportRetention is how long a node's last report is kept.
	reportRetention = 30 * 24 * time.Hour
)

// A statusReport is a node's report of its own health.
type statusReport struct {
	// ExchangeMillis is how long the node's previous exchange took, which limits how often it can report.
	ExchangeMillis int64 `json:"exchange_ms,omitempty"`

	Node      crm.NodeID     `json:"node"`
	AtMillis  int64          `json:"at,omitzero"` // Unix milliseconds by the reporting node's clock; orders its reports
	AgeMillis int64          `json:"age"`         // milliseconds since the report was created, as estimated by the node that forwards it
	Health    api.NodeHealth `json:"health,omitzero"`

	reportedAt     time.Time // when the report was created, by this node's clock
	fromDownstream bool      // received from a downstream node, directly or through a relay
}

// age returns the report's age, within bounds that a forged value cannot overflow.
func (r statusReport) age() time.Duration {
	return time.Duration(min(max(0, r.AgeMillis), 2*reportRetention.Milliseconds())) * time.Millisecond
}

// A reportCache holds the latest status report of each other node. It is informational only and is never
// used to admit or reject a node.
type reportCache struct {
	mu     sync.Mutex // protects the maps
	byNode map[crm.NodeID]statusReport
	latest map[crm.NodeID]time.Time // when each node last reported; a replica may not have that report
}

// merge stores the reports that peer sent to this node (self). fromDownstream says whether peer is a
// downstream node. A forwarded report is accepted only if it is newer than the stored one, so passing a
// report between nodes does not make it look recent. Timestamps are capped at now, because a forged future
// timestamp would block all later genuine reports.
func (c *reportCache) merge(list []statusReport, peer, self crm.NodeID, fromDownstream bool, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byNode == nil {
		c.byNode = map[crm.NodeID]statusReport{}
	}
	for _, report := range list {
		report.AtMillis = min(report.AtMillis, now.UnixMilli())
		if report.Node == self || report.Node != peer && report.AtMillis <= c.byNode[report.Node].AtMillis {
			continue
		}
		report.reportedAt, report.fromDownstream = now.Add(-report.age()), fromDownstream
		c.byNode[report.Node] = report
		c.recordTime(report.Node, report.reportedAt)
	}
	c.expire(now)
}

// mergeAges stores the times of the reports in list, which an upstream node's ages returned.
func (c *reportCache) mergeAges(list []statusReport, self crm.NodeID, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, report := range list {
		if report.Node != self {
			c.recordTime(report.Node, now.Add(-report.age()))
		}
	}
	c.expire(now)
}

// recordTime records that a node reported at the given time. The caller must hold mu.
func (c *reportCache) recordTime(node crm.NodeID, at time.Time) {
	if c.latest == nil {
		c.latest = map[crm.NodeID]time.Time{}
	}
	if at.After(c.latest[node]) {
		c.latest[node] = at
	}
}

// expire drops what is older than reportRetention. The caller must hold mu.
func (c *reportCache) expire(now time.Time) {
	maps.DeleteFunc(c.byNode, func(_ crm.NodeID, report statusReport) bool { return now.Sub(report.reportedAt) > reportRetention })
	maps.DeleteFunc(c.latest, func(_ crm.NodeID, at time.Time) bool { return now.Sub(at) > reportRetention })
}

// ages returns the age of each other node's last report, sorted by node ID. Only Node and AgeMillis are set.
func (c *reportCache) ages(now time.Time) []statusReport {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []statusReport
	for _, id := range slices.Sorted(maps.Keys(c.latest)) {
		out = append(out, statusReport{Node: id, AgeMillis: max(0, now.Sub(c.latest[id])).Milliseconds()})
	}
	return out
}

// list returns the reports of other nodes, sorted by node ID. If onlyDownstream is true, it returns only
// those of the nodes that this one serves.
func (c *reportCache) list(now time.Time, onlyDownstream bool) []statusReport {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []statusReport
	for _, id := range slices.Sorted(maps.Keys(c.byNode)) {
		if report := c.byNode[id]; report.fromDownstream || !onlyDownstream {
			report.AgeMillis = max(0, now.Sub(report.reportedAt)).Milliseconds()
			out = append(out, report)
		}
	}
	return out
}

// upToDateRev returns the revision at which a replica had nothing to send, if its last report says so and was created
// after since. Otherwise it returns 0.
func (c *reportCache) upToDateRev(node crm.NodeID, since time.Time) crm.Rev {
	c.mu.Lock()
	defer c.mu.Unlock()
	if report := c.byNode[node]; report.Health.Sync.State == api.SyncUpToDate && report.reportedAt.After(since) {
		return report.Health.Verified
	}
	return 0
}

// health returns a node's last report, which is zero if there is none.
func (c *reportCache) health(node crm.NodeID) api.NodeHealth {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.byNode[node].Health
}

// A savedReport is a report as a master keeps it across restarts.
type savedReport struct {
	Report     statusReport `json:"report"`
	ReportedAt time.Time    `json:"reported_at"`
}

// replicaReports returns the reports of replicas, which may be offline for long and cannot always repeat them.
func (c *reportCache) replicaReports() (out []savedReport) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, report := range c.byNode {
		if report.Health.Upstream != "" {
			out = append(out, savedReport{report, report.reportedAt})
		}
	}
	return out
}

// restore fills an empty cache with the result of replicaReports.
func (c *reportCache) restore(list []savedReport) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byNode = map[crm.NodeID]statusReport{}
	for _, saved := range list {
		saved.Report.reportedAt = saved.ReportedAt
		c.byNode[saved.Report.Node] = saved.Report
		c.recordTime(saved.Report.Node, saved.ReportedAt)
	}
}

// masterInterval returns the interval between a master's reports.
func (c *reportCache) masterInterval() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.minInterval()
}

// downstreamStates returns a text that changes with the sync state of any downstream node.
func (c *reportCache) downstreamStates(now time.Time) string {
	var b []byte
	for _, report := range c.list(now, true) {
		b = fmt.Appendln(b, report.Node, report.Health.Sync.State)
	}
	return string(b)
}

// minInterval returns the interval between a master's reports. The caller must hold mu.
func (c *reportCache) minInterval() time.Duration {
	return baseReportInterval + time.Duration(len(c.latest))*reportIntervalPerNode
}

// overdue returns the nodes that have missed three reports. isReplica says whether this node is a replica,
// which learns of a master's reports only at its own interval.
func (c *reportCache) overdue(now time.Time, isReplica bool) (out []crm.NodeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, at := range c.latest {
		interval := c.minInterval()
		if h := c.byNode[id].Health; isReplica || h.Upstream != "" || h.LastError != "" {
			interval = maxReportInterval
		}
		if now.Sub(at) > 3*interval {
			out = append(out, id)
		}
	}
	return out
}
