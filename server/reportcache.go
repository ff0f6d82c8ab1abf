package server

import (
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
	// exchange costs 6 kB, while an otherwise idle WAN link carries only 15 B/s.
	maxReportInterval = 10 * time.Minute
	// reportRetention is how long a node's last report is kept.
	reportRetention = 30 * 24 * time.Hour
)

// A statusReport is a node's report of its own health.
type statusReport struct {
	Node      crm.NodeID     `json:"node"`
	AtMillis  int64          `json:"at"`  // Unix milliseconds by the reporting node's clock; orders its reports
	AgeMillis int64          `json:"age"` // milliseconds since the report was created, as estimated by the node that forwards it
	Health    api.NodeHealth `json:"health"`

	reportedAt     time.Time // when the report was created, by this node's clock
	fromDownstream bool      // received from a downstream node, directly or through a relay
}

// A reportCache holds the latest status report of each other node. It is informational only and is never
// used to admit or reject a node.
type reportCache struct {
	mu     sync.Mutex // protects byNode
	byNode map[crm.NodeID]statusReport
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
		report.AtMillis, report.AgeMillis = min(report.AtMillis, now.UnixMilli()), min(max(0, report.AgeMillis), 2*reportRetention.Milliseconds())
		if report.Node == self || report.Node != peer && report.AtMillis <= c.byNode[report.Node].AtMillis {
			continue
		}
		report.reportedAt, report.fromDownstream = now.Add(-time.Duration(report.AgeMillis)*time.Millisecond), fromDownstream
		c.byNode[report.Node] = report
	}
	maps.DeleteFunc(c.byNode, func(_ crm.NodeID, report statusReport) bool { return now.Sub(report.reportedAt) > reportRetention })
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

// nextInterval returns the time until this node's next report, given the previous interval. A master uses
// a constant interval. A replica reports soon after its connection changes and then backs off
// exponentially.
func (c *reportCache) nextInterval(isReplica bool, previous time.Duration) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	minInterval := baseReportInterval + time.Duration(len(c.byNode))*reportIntervalPerNode
	if !isReplica {
		return minInterval
	}
	return max(minInterval, min(2*previous, maxReportInterval))
}

// offlineAfter returns how long a node can go without reporting before it is shown as offline.
func (c *reportCache) offlineAfter(isReplica bool) time.Duration {
	if isReplica {
		return 3 * maxReportInterval
	}
	return 3 * c.nextInterval(false, 0)
}
