package server

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/app/fleet/syncstate"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/meter"
)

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
		return []replicaSummary{{n.id.Node, n.id.Site, new(own.Status()), api.TrafficOn(own.TrafficDays(), now)}}
	}
	liveness := n.master.Liveness()
	for id, r := range n.siteMonitor.Observed() {
		health := n.nodeReports.Health(id)
		status := syncstate.Remote(reachabilityOf(id, liveness), health.Sync, r.Status)
		out = append(out, replicaSummary{id, r.Site, status, api.TrafficOn(health.Traffic, now)})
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
