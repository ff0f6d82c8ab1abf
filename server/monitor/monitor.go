// Package monitor tracks the health and the sync progress of nodes, and raises an alert when sync stalls.
//
// A [Replica] samples its own node, and a [Master] observes all replicas. Every node keeps the last [Report] of each
// other node in a [ReportCache]. Package server exchanges the reports.
package monitor

import (
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/crm"
)

// Config describes the node that runs a monitor. All fields are required.
type Config struct {
	Node       crm.NodeID
	Site       string
	Dir        string // where statistics are kept across restarts
	RaiseAlert func(code crm.Code, message string)
	Now        func() time.Time
	Logger     *slog.Logger
}

const (
	// stallAlertAfter is how long a stall must last to raise an alert. stallAlertInterval is the minimum time
	// between two alerts about one node.
	stallAlertAfter    = 5 * time.Minute
	stallAlertInterval = 24 * time.Hour
)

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

func raiseStallAlert(c Config, node crm.NodeID, site string, queues []string) {
	what := strings.Join(queues, " and ")
	c.Logger.Warn("sync is stalled", "peer", node, "peer_site", site, "stalled", what)
	c.RaiseAlert(health.CodeSyncStalled, fmt.Sprintf(
		"sync of node %d at %s stalled: it connects, but its %s make no progress. Run `tradepost status` on that node", node, site, what))
}
