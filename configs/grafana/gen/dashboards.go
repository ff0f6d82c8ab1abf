//go:build grafana

package main

import (
	"fmt"
	"strings"

	"github.com/tradepost-crm/tradepost/configs/monitoring"
)

// pages has the content of each of [grafana.Dashboards], by name.
var pages = map[string]page{"fleet": fleetPage(), "site": sitePage(), "masters": mastersPage(), "wan": wanPage(), "crm": crmActivityPage()}

// labeledQuery returns a query whose legend shows the values of the given labels. For the instance label,
// it joins expr with tradepost_node_info so that the legend can show the node's site and number instead.
func labeledQuery(expr string, labels ...string) query {
	var legend []string
	for _, l := range labels {
		if l == "instance" {
			expr = "(" + expr + ") * on (instance) group_left (site, node) tradepost_node_info"
			l = "site}} #{{node"
		}
		legend = append(legend, "{{"+l+"}}")
	}
	return query{expr, strings.Join(legend, " ")}
}

func (q query) withLegend(name string) query {
	q.legend = strings.TrimSpace(q.legend + " " + name)
	return q
}

// top10 limits a query to the 10 highest series, to keep a chart readable with hundreds of sites.
func (q query) top10() query {
	q.expr = "topk(10, " + q.expr + ")"
	return q
}

func perSecond(counter string, labels ...string) string {
	return fmt.Sprintf("sum by (%s) (rate(%s[$__rate_interval]))", strings.Join(labels, ", "), counter)
}

func rate(counter string, labels ...string) query {
	return labeledQuery(perSecond(counter, labels...), labels...)
}

func maxBy(gauge string, labels ...string) query {
	return labeledQuery(fmt.Sprintf("max by (%s) (%s)", strings.Join(labels, ", "), gauge), labels...)
}

// percentile returns a histogram quantile query that omits series without observations.
func percentile(p float64, buckets string, labels ...string) query {
	return labeledQuery(fmt.Sprintf("histogram_quantile(%g, %s) >= 0", p/100, perSecond(buckets, append([]string{"le"}, labels...)...)), labels...)
}

func percentiles(buckets string) []query {
	return []query{percentile(50, buckets).withLegend("p50"), percentile(95, buckets).withLegend("p95"), percentile(99, buckets).withLegend("p99")}
}

// userWait returns the queries that compare what the users of each site wait with what they would wait at
// the masters.
func userWait(quantile string) []query {
	selector := fmt.Sprintf("_seconds:quantile15m{quantile=%q}", quantile)
	now, atMasters := "instance:tradepost_user_wait"+selector, "instance:tradepost_user_wait_at_masters"+selector
	farthest := " and on (instance) topk(10, " + atMasters + " or " + now + ")"
	return []query{labeledQuery(now+farthest, "site").withLegend("now"), labeledQuery(atMasters+farthest, "site").withLegend("at the masters")}
}

func userWaitRow() row {
	return row{"User wait at branches, now and estimated at the masters (top 10)", []panel{
		chart("User wait, p50", "s", userWait("0.5")...),
		chart("User wait, p95", "s", userWait("0.95")...),
	}}
}

func fleetPage() page {
	var burnPanels []panel
	for _, o := range monitoring.Objectives() {
		title := fmt.Sprintf("%s, %g %%", o.Name, 100-100*o.ErrorBudget)
		burnRate := fmt.Sprintf("%s / %g", o.HourlyErrorRatioSelector, o.ErrorBudget)
		burnPanels = append(burnPanels, chart(title, "suffix:×", labeledQuery(burnRate, "instance").top10()))
	}
	return page{rows: []row{
		{"", []panel{
			stat("Nodes healthy", "none", "sum(min by (peer) (tradepost_node_health) == bool 0)"),
			stat("Nodes unavailable", "none", "sum(min by (peer) (tradepost_node_health) == bool 2)").badAtOrAbove(1),
			stat("Failure tolerance", "none", "min(tradepost_autopilot_failure_tolerance)").goodAtOrAbove(1),
			stat("Highest lag", "s", "max(min by (peer) (tradepost_node_lag_seconds))").badAtOrAbove(900),
			stat("Last backup age", "s", "time() - max(tradepost_backup_timestamp_seconds > 0)").badAtOrAbove(36 * 3600),
			stat("Next certificate expiry", "s", "min(tradepost_cert_expiry_timestamp_seconds) - time()").goodAtOrAbove(7 * 86400),
		}},
		{"", []panel{
			table("Nodes", "max by (site, node, role, instance, version) (tradepost_node_info * on (instance) group_left (version) tradepost_build_info)"),
			table("Firing alerts", `max by (alertname, severity, instance, peer_site) (ALERTS{alertstate="firing",job=~"$job|"})`),
		}},
		{"Sites (top 10)", []panel{
			chart("Request latency, p95", "s", maxBy(`tradepost_node_request_latency_seconds{percentile="95"}`, "peer_site").top10()),
			chart("WAN round trip", "s", maxBy("tradepost_node_rtt_seconds", "peer_site").top10()),
			table("Problems", "max by (peer_site, peer, code) (tradepost_node_problem)"),
		}},
		{"Error budget burn rate, 1h window (1× exhausts the budget in 30 days)", burnPanels},
		userWaitRow(),
		{"Replication (top 10)", []panel{
			chart("Replication lag", "s", labeledQuery("min by (peer_site) (tradepost_node_lag_seconds)", "peer_site").top10()),
			chart("Edits to send", "short", maxBy(`tradepost_sync_backlog_changes{dir="out"}`, "peer_site").top10()),
			chart("Time since last contact with a master", "s",
				labeledQuery("min by (peer_site) (tradepost_replication_peer_age_seconds)", "peer_site").top10()),
		}},
		{"Load", []panel{
			chart("Request rate", "reqps", rate(`tradepost_http_requests_total{kind!="other"}`, "instance").top10()),
			chart("Cross-site write visibility latency", "s", percentiles("tradepost_write_visible_seconds_bucket")...),
			chart("Free disk space (bottom 10)", "bytes", labeledQuery("bottomk(10, tradepost_disk_free_bytes)", "instance")),
		}},
	}}
}

func sitePage() page {
	return page{nodeMatcher: `site="$site"`, rows: append([]row{
		{"", []panel{
			stat("Replication lag", "s", "max(tradepost_replication_lag_seconds)").badAtOrAbove(30),
			stat("Outbox depth", "short", "sum(tradepost_outbox_depth)"),
			stat("Parked edits", "short", "sum(tradepost_outbox_parked)").badAtOrAbove(1),
			stat("Lease time remaining", "s", "min(tradepost_lease_seconds)").goodAtOrAbove(6 * 3600),
			stat("Clock offset", "s", "max(abs(tradepost_clock_offset_seconds))").badAtOrAbove(5),
			stat("Drained nodes", "none", "sum(tradepost_node_drained)").badAtOrAbove(1),
		}},
		{"Requests", []panel{
			chart("Request rate", "reqps", rate("tradepost_http_requests_total", "kind")),
			chart("Error rate (4xx and 5xx)", "reqps",
				rate(`tradepost_http_request_duration_seconds_count{code_class=~"4xx|5xx"}`,
					"code_class", "method", "route").top10()),
			chart("Slowest routes, p99", "s",
				percentile(99, `tradepost_http_request_duration_seconds_bucket{route!~"/api/v1/(changes|events)"}`,
					"method", "route").top10()),
		}},
		{"", []panel{
			chart("Query latency, p99", "s", percentile(99, "tradepost_query_duration_seconds_bucket", "kind")),
			chart("Rows scanned, p99", "short", percentile(99, "tradepost_query_rows_scanned_bucket", "kind")),
			chart("Read staleness, p99", "s", percentile(99, "tradepost_read_staleness_seconds_bucket", "consistency")),
		}},
		userWaitRow(),
		{"Writes", []panel{
			chart("Local commit latency", "s", percentiles("tradepost_write_ack_duration_seconds_bucket")...),
			chart("Replication latency to masters (while online)", "s", percentiles(`tradepost_outbox_ship_duration_seconds_bucket{wan="online"}`)...),
			chart("Replication lag and outbox age", "s",
				maxBy("tradepost_replication_lag_seconds").withLegend("lag"),
				maxBy("tradepost_outbox_oldest_age_seconds").withLegend("oldest pending edit")),
		}},
	}, machineRows()...)}
}

func machineRows() []row {
	return []row{
		{"Disk and process", []panel{
			chart("Fsync latency, p99", "s", percentile(99, "tradepost_store_fsync_duration_seconds_bucket", "instance", "db")),
			chart("Database size", "bytes", labeledQuery("tradepost_store_size_bytes", "instance", "db")),
			chart("Oldest read transaction", "s", labeledQuery("tradepost_store_oldest_read_tx_seconds", "instance", "db")),
		}},
		{"", []panel{
			chart("CPU usage (% of one core)", "percentunit", rate("process_cpu_seconds_total", "instance")),
			chart("Memory usage", "bytes",
				labeledQuery("process_resident_memory_bytes", "instance").withLegend("resident"),
				labeledQuery("go_memstats_heap_inuse_bytes", "instance").withLegend("heap")),
			chart("Open file descriptors (% of limit)", "percentunit", labeledQuery("process_open_fds / process_max_fds", "instance")),
		}},
	}
}

func mastersPage() page {
	return page{nodeMatcher: `role="master"`, rows: append([]row{
		{"", []panel{
			stat("Leaders", "none", "sum(tradepost_raft_is_leader)").goodAtOrAbove(1),
			stat("Cluster healthy", "bool_yes_no", "min(tradepost_autopilot_healthy)").goodAtOrAbove(1),
			stat("Failure tolerance", "none", "min(tradepost_autopilot_failure_tolerance)").goodAtOrAbove(1),
			stat("Raft term", "none", "max(tradepost_raft_term)"),
			stat("Connected replicas", "none", "sum(tradepost_replication_sessions)"),
			stat("Cluster version", "none", "min(tradepost_cluster_version)"),
		}},
		{"Raft", []panel{
			chart("Apply rate", "ops", maxBy("deriv(tradepost_replication_applied_index[$__rate_interval])").withLegend("applied")),
			chart("Commit latency", "s", percentiles("tradepost_raft_commit_duration_seconds_bucket")...),
			chart("Commit latency breakdown, p99", "s",
				percentile(99, "tradepost_raft_log_append_duration_seconds_bucket").withLegend("log fsync"),
				percentile(99, "tradepost_raft_append_rpc_duration_seconds_bucket", "peer").withLegend("append RPC"),
				percentile(99, "tradepost_raft_fsm_apply_duration_seconds_bucket").withLegend("FSM apply")),
		}},
		{"", []panel{
			chart("Current leader", "none", labeledQuery("tradepost_raft_is_leader", "instance")),
			chart("Follower lag (entries)", "short", maxBy("tradepost_raft_peer_lag_entries", "peer")),
			chart("Leader last contact", "s", labeledQuery("tradepost_raft_leader_last_contact_seconds", "instance")),
			chart("Raft log entries", "short", labeledQuery("tradepost_raft_log_entries", "instance")),
		}},
		{"Feed and backups", []panel{
			chart("Records sent", "ops", rate("tradepost_replication_items_total", "instance")),
			chart("Rejected replica connections", "ops", rate("tradepost_replication_refused_total", "reason")),
			chart("Backup age and recovery window", "s",
				labeledQuery("time() - max by (target) (tradepost_backup_last_success_timestamp_seconds > 0)", "target").
					withLegend("age"),
				maxBy("tradepost_backup_recoverable_window_seconds", "target").withLegend("recovery window")),
		}},
	}, machineRows()...)}
}

func wanPage() page {
	linkLabels := []string{"instance", "peer_site"}
	roundTrip := func(matcher string) query {
		sum := perSecond("tradepost_wan_rtt_seconds_sum"+matcher, linkLabels...)
		count := perSecond("tradepost_wan_rtt_seconds_count"+matcher, linkLabels...)
		return labeledQuery(sum+" / "+count+" > 0", linkLabels...).top10()
	}
	// Masters update this counter only twice a minute.
	const traffic = "sum by (instance, dir) (rate(tradepost_replication_bytes_total[5m]))"
	return page{rows: []row{
		{"WAN links (top 10)", []panel{
			chart("Mean RTT between nodes", "s", roundTrip(`{proto!="browser"}`)),
			chart("Jitter", "s", maxBy("tradepost_wan_jitter_seconds", linkLabels...).top10()),
			chart("Packet loss", "percentunit", maxBy("tradepost_wan_loss_ratio", linkLabels...).top10()),
		}},
		{"", []panel{
			chart("Replication traffic", "Bps", labeledQuery(traffic, "instance", "dir").top10()),
			chart("Last probe age", "s", maxBy("tradepost_wan_probe_age_seconds", linkLabels...).top10()),
			chart("Gossip members", "none", maxBy("tradepost_gossip_members", "state")),
		}},
		{"Sync by site (top 10)", []panel{
			chart("Traffic today", "bytes", maxBy("tradepost_wan_traffic_today_bytes", "peer_site", "dir").top10()),
			chart("Stalled", "none", maxBy(`tradepost_sync_state{state="stalled"}`, "peer_site").top10()),
			chart("Time to catch up", "s", maxBy("tradepost_sync_remaining_seconds", "peer_site").top10()),
		}},
		{"Placement", []panel{
			stat("Placement drift", "none", "max(tradepost_placement_layout_drift)").badAtOrAbove(1),
			stat("Plan optimality gap", "percentunit", "max(tradepost_placement_gap_ratio)"),
			stat("Rollout paused", "bool_yes_no", "max(tradepost_placement_paused)").badAtOrAbove(1),
		}},
		{"", []panel{
			chart("Latency by role and percentile", "s", maxBy("tradepost_placement_predicted_latency_seconds", "role", "percentile").withLegend("predicted"),
				maxBy("tradepost_placement_measured_latency_seconds", "role", "percentile").withLegend("measured")),
			chart("Client demand", "reqps", rate("tradepost_wan_demand_requests_total", "instance", "role").top10()),
			chart("Serving nodes by role", "none", labeledQuery("sum by (role) (tradepost_node_serving)", "role")),
		}},
	}}
}

func crmActivityPage() page {
	return page{rows: []row{
		{"", []panel{
			stat("Active sessions", "short", "sum(tradepost_sessions_active)"),
			stat("Edits in selected range", "short", "round(sum(increase(tradepost_write_ack_duration_seconds_count[$__range])))"),
			stat("Open review items", "short", "max(tradepost_review_items_open)"),
			stat("Imports in progress", "short", `sum(tradepost_async_jobs{state=~"waiting|running|undoing"})`),
			stat("Active service accounts", "short", `max(tradepost_service_accounts{state="active"})`),
			stat("Active break-glass access", "short", "max(tradepost_break_glass_active)").badAtOrAbove(1),
		}},
		{"Activity", []panel{
			chart("Edit rate", "ops", rate("tradepost_write_ack_duration_seconds_count", "instance").top10()),
			chart("Query rate", "ops", rate("tradepost_query_duration_seconds_count", "kind")),
			chart("Records by entity", "short", maxBy("tradepost_records", "entity")),
		}},
		{"", []panel{
			chart("Report latency", "s", percentiles("tradepost_report_duration_seconds_bucket")...),
			// Every master counts every conflict, so use max.
			chart("Conflicts", "ops", maxBy("rate(tradepost_conflicts_total[$__rate_interval])", "entity", "rule")),
			chart("Rejected edits", "ops", rate("tradepost_outbox_rejected_total", "reason")),
		}},
		{"Access", []panel{
			chart("Records read and exported", "rowsps",
				rate("tradepost_records_read_total", "actor_kind").withLegend("read"),
				rate("tradepost_export_rows_total", "actor_kind").withLegend("exported")),
			chart("Sign-ins", "ops", rate("tradepost_sign_ins_total", "method", "outcome")),
			chart("Denied requests", "reqps", rate("tradepost_authz_denied_total", "rule"), rate("tradepost_bulk_read_blocked_total").withLegend("bulk reads")),
			chart("Audit entries not yet reported to the masters", "short", labeledQuery("tradepost_audit_unshipped_entries", "instance").top10()),
		}},
	}}
}
