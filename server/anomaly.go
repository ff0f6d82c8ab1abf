package server

import (
	"context"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
)

// baselineWindow is how much of the audit log is read to establish usual read volumes.
const baselineWindow = 28 * 24 * time.Hour

// loadAccessHistory loads earlier reads from the audit log into the anomaly detector. The detector keeps
// counting new reads during the load. If the audit log is unreadable, the detector has to relearn its
// baselines.
func (n *Node) loadAccessHistory(ctx context.Context) error {
	history := anomaly.New(n.settings.ReadQuota)
	for entry, err := range audit.Read(n.settings.DataPath("audit"), audit.Query{From: n.env.Now().Add(-baselineWindow)}) {
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			n.log().Warn("failed to load access history from the audit log", "error", err)
			break
		}
		// Count only successful exports and HTTP requests. Edits have separate entries.
		export := entry.Kind == app.KindExport
		if entry.Outcome == "" && (export || strings.Contains(entry.Route, " /")) {
			history.Observe(anomaly.Access{Actor: entry.Actor, At: entry.Time, Export: export, Records: entry.Records})
		}
	}
	n.anomalyDetector.Merge(history)
	return nil
}
