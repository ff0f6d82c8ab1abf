//go:build grafana

package main

import (
	"fmt"
	"strings"

	"github.com/tradepost-crm/tradepost/configs/monitoring"
)

// pages has the content of each of [grafana.Dashboards], by name.
var pages = map[string]page{"fleet": fleet(), "site": site(), "masters": masters(), "wan": wanDashboard(), "crm": crmWork()}

// by returns a query whose series are told apart by the labels. For instance it shows the site and
// the number of the node.
func by(expr string, labels ...string) query {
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

func (q query) called(name string) query {
	q.legend = strings.TrimSpace(q.legend + " " + name)
	return q
}

// top keeps a chart of hundreds of sites readable.
func (q query) top() query {
	q.expr = "topk(10, " + q.expr + ")"
	return q
}

func perSecond(counter string, labels ...string) string {
	return fmt.Sprintf("sum by (%s) (rate(%s[$__rate_interval]))", strings.Join(labels, ", "), counter)
}

func rate(counter string, labels ...string) query {
	return by(perSecond(counter, labels...), labels...)
}

func highest(gauge string, labels ...string) query {
	return by(fmt.Sprintf("max by (%s) (%s)", strings.Join(labels, ", "), gauge), labels...)
}

// percentile leaves out series in which nothing has happened.
func percentile(p float64, buckets string, labels ...string) query {
	return by(fmt.Sprintf("histogram_quantile(%g, %s) >= 0", p/100, perSecond(buckets, append([]string{"le"}, labels...)...)), labels...)
}

func spread(buckets string) []query {
	return []query{percentile(50, buckets).called("p50"), percentile(95, buckets).called("p95"), percentile(99, buckets).called("p99")}
}

func fleet() page {
	var burns []panel
	for _, o := range monitoring.Objectives() {
		burns = append(burns, chart(fmt.Sprintf("%s, %g %%", o.Name, 100-100*o.Budget), "suffix:×", by(fmt.Sprintf("%s / %g", o.HourlyErrors, o.Budget), "instance").top()))
	}
	return page{rows: []row{
		{"", []panel{
			stat("Nodes up", "none", "sum(up)"),
			stat("Nodes down", "none", "sum(1 - up)").badFrom(1),
			stat("Masters that may fail", "none", "min(tradepost_autopilot_failure_tolerance)").goodFrom(1),
			stat("Oldest waiting edit", "s", "max(tradepost_outbox_oldest_age_seconds)").badFrom(900),
			stat("Age of the last backup", "s", "time() - max(tradepost_backup_timestamp_seconds > 0)").badFrom(36 * 3600),
			stat("First certificate ends in", "s", "min(tradepost_cert_expiry_timestamp_seconds) - time()").goodFrom(7 * 86400),
		}},
		{"", []panel{
			table("Nodes", "max by (site, node, role, instance, version) (tradepost_node_info * on (instance) group_left (version) tradepost_build_info)"),
			table("Alerts that fire", `max by (alertname, severity, instance, peer_site) (ALERTS{alertstate="firing",job=~"$job|"})`),
		}},
		{"Error budget: burn rate of the last hour (at 1× it lasts a month)", burns},
		{"Replication: the ten worst", []panel{
			chart("Lag", "s", by("tradepost_replication_lag_seconds", "instance").top()),
			chart("Edits that wait", "short", by("tradepost_outbox_depth", "instance").top()),
			chart("Last heard by a master", "s", by("min by (peer_site) (tradepost_replication_peer_age_seconds)", "peer_site").top()),
		}},
		{"Load", []panel{
			chart("Requests", "reqps", rate(`tradepost_http_requests_total{kind!="other"}`, "instance").top()),
			chart("From an edit to another site's screen", "s", spread("tradepost_write_visible_seconds_bucket")...),
			chart("Least room on the disk", "bytes", by("bottomk(10, tradepost_disk_free_bytes)", "instance")),
		}},
	}}
}

func site() page {
	return page{nodes: `site="$site"`, rows: append([]row{
		{"", []panel{
			stat("Lag", "s", "max(tradepost_replication_lag_seconds)").badFrom(30),
			stat("Edits that wait", "short", "sum(tradepost_outbox_depth)"),
			stat("Parked edits", "short", "sum(tradepost_outbox_parked)").badFrom(1),
			stat("Lease ends in", "s", "min(tradepost_lease_seconds)").goodFrom(6 * 3600),
			stat("Clock offset", "s", "max(abs(tradepost_clock_offset_seconds))").badFrom(5),
			stat("Drained nodes", "none", "sum(tradepost_node_drained)").badFrom(1),
		}},
		{"Requests", []panel{
			chart("Requests", "reqps", rate("tradepost_http_requests_total", "kind")),
			chart("Refused and failed", "reqps", rate(`tradepost_http_request_duration_seconds_count{code_class=~"4xx|5xx"}`, "code_class", "method", "route").top()),
			chart("Slowest routes, p99", "s", percentile(99, `tradepost_http_request_duration_seconds_bucket{route!="/api/v1/changes"}`, "method", "route").top()),
		}},
		{"", []panel{
			chart("Queries, p99", "s", percentile(99, "tradepost_query_duration_seconds_bucket", "kind")),
			chart("Rows scanned, p99", "short", percentile(99, "tradepost_query_rows_scanned_bucket", "kind")),
			chart("Staleness of reads, p99", "s", percentile(99, "tradepost_read_staleness_seconds_bucket", "consistency")),
		}},
		{"Edits", []panel{
			chart("Until saved here", "s", spread("tradepost_write_ack_duration_seconds_bucket")...),
			chart("Until the masters have it, line up", "s", spread(`tradepost_outbox_ship_duration_seconds_bucket{line="up"}`)...),
			chart("Behind", "s", highest("tradepost_replication_lag_seconds").called("lag"), highest("tradepost_outbox_oldest_age_seconds").called("oldest waiting edit")),
		}},
	}, machine()...)}
}

func machine() []row {
	return []row{
		{"Disk and process", []panel{
			chart("Fsync, p99", "s", percentile(99, "tradepost_store_fsync_duration_seconds_bucket", "instance", "db")),
			chart("Files", "bytes", by("tradepost_store_size_bytes", "instance", "db")),
			chart("Oldest read transaction", "s", by("tradepost_store_oldest_read_tx_seconds", "instance", "db")),
		}},
		{"", []panel{
			chart("Processor, of one core", "percentunit", rate("process_cpu_seconds_total", "instance")),
			chart("Memory", "bytes", by("process_resident_memory_bytes", "instance").called("resident"), by("go_memstats_heap_inuse_bytes", "instance").called("heap")),
			chart("Open files, of the limit", "percentunit", by("process_open_fds / process_max_fds", "instance")),
		}},
	}
}

func masters() page {
	return page{nodes: `role="master"`, rows: append([]row{
		{"", []panel{
			stat("Leaders", "none", "sum(tradepost_raft_is_leader)").goodFrom(1),
			stat("All healthy", "bool_yes_no", "min(tradepost_autopilot_healthy)").goodFrom(1),
			stat("Masters that may fail", "none", "min(tradepost_autopilot_failure_tolerance)").goodFrom(1),
			stat("Term", "none", "max(tradepost_raft_term)"),
			stat("Replicas in session", "none", "sum(tradepost_replication_sessions)"),
			stat("Feature level", "none", "min(tradepost_feature_level)"),
		}},
		{"Raft", []panel{
			chart("Decisions", "ops", highest("deriv(tradepost_replication_applied_index[$__rate_interval])").called("decided")),
			chart("Commit time", "s", spread("tradepost_raft_commit_duration_seconds_bucket")...),
			chart("Its parts, p99", "s", percentile(99, "tradepost_raft_log_append_duration_seconds_bucket").called("log fsync"),
				percentile(99, "tradepost_raft_append_rpc_duration_seconds_bucket", "peer").called("answers"), percentile(99, "tradepost_raft_fsm_apply_duration_seconds_bucket").called("evaluation")),
		}},
		{"", []panel{
			chart("Who leads", "none", by("tradepost_raft_is_leader", "instance")),
			chart("Entries that followers lack", "short", highest("tradepost_raft_peer_lag_entries", "peer")),
			chart("Last contact with the leader", "s", by("tradepost_raft_leader_last_contact_seconds", "instance")),
			chart("Entries in the log", "short", by("tradepost_raft_log_entries", "instance")),
		}},
		{"Feed and backups", []panel{
			chart("Records sent", "ops", rate("tradepost_replication_items_total", "instance")),
			chart("Replicas refused", "ops", rate("tradepost_replication_refused_total", "reason")),
			chart("Backups", "s", by("time() - max by (target) (tradepost_backup_last_success_timestamp_seconds > 0)", "target").called("age"),
				highest("tradepost_backup_recoverable_window_seconds", "target").called("reach back")),
		}},
	}, machine()...)}
}

func wanDashboard() page {
	line := []string{"instance", "peer_site"}
	roundTrip := func(matcher string) query {
		return by(perSecond("tradepost_wan_rtt_seconds_sum"+matcher, line...)+" / "+perSecond("tradepost_wan_rtt_seconds_count"+matcher, line...)+" > 0", line...).top()
	}
	return page{rows: []row{
		{"Lines: the ten worst", []panel{
			chart("Round trip between nodes, mean", "s", roundTrip(`{proto!="browser"}`)),
			chart("Jitter", "s", highest("tradepost_wan_jitter_seconds", line...).top()),
			chart("Loss", "percentunit", highest("tradepost_wan_loss_ratio", line...).top()),
		}},
		{"", []panel{
			chart("Replication traffic", "Bps", by("sum by (instance, dir) (rate(tradepost_replication_bytes_total[5m]))", "instance", "dir").top()), // masters count twice a minute
			chart("Age of the last probe", "s", highest("tradepost_wan_probe_age_seconds", line...).top()),
			chart("Members in gossip", "none", highest("tradepost_gossip_members", "state")),
		}},
		{"Placement", []panel{
			stat("Drift from the plan", "none", "max(tradepost_placement_layout_drift)").badFrom(1),
			stat("Proven gap of the plan", "percentunit", "max(tradepost_placement_gap_ratio)"),
			stat("Apply is paused", "bool_yes_no", "max(tradepost_placement_paused)").badFrom(1),
		}},
		{"", []panel{
			chart("Latency by role and percentile", "s", highest("tradepost_placement_predicted_latency_seconds", "role", "percentile").called("predicted"),
				highest("tradepost_placement_measured_latency_seconds", "role", "percentile").called("measured")),
			chart("Demand", "reqps", rate("tradepost_wan_demand_requests_total", "instance", "role").top()),
			chart("Nodes that serve", "none", by("sum by (role) (tradepost_node_serving)", "role")),
		}},
	}}
}

func crmWork() page {
	return page{rows: []row{
		{"", []panel{
			stat("Signed in", "short", "sum(tradepost_sessions_active)"),
			stat("Edits in this time", "short", "round(sum(increase(tradepost_write_ack_duration_seconds_count[$__range])))"),
			stat("On the attention list", "short", "max(tradepost_conflict_unresolved)"),
			stat("Imports under way", "short", `sum(tradepost_async_jobs{state=~"waiting|running|undoing"})`),
			stat("Active connectors", "short", `max(tradepost_connector_tokens{state="active"})`),
			stat("Emergency accesses", "short", "max(tradepost_breakglass_active)").badFrom(1),
		}},
		{"Work", []panel{
			chart("Edits", "ops", rate("tradepost_write_ack_duration_seconds_count", "instance").top()),
			chart("Queries", "ops", rate("tradepost_query_duration_seconds_count", "kind")),
			chart("Records", "short", highest("tradepost_records", "entity")),
		}},
		{"", []panel{
			chart("Time for a report", "s", spread("tradepost_report_duration_seconds_bucket")...),
			chart("Conflicts", "ops", highest("rate(tradepost_conflicts_total[$__rate_interval])", "entity", "rule")), // every master counts each
			chart("Rejected edits", "ops", rate("tradepost_outbox_rejected_total", "reason")),
		}},
		{"Access", []panel{
			chart("Records that leave", "rowsps", rate("tradepost_records_read_total", "actor_kind").called("read"), rate("tradepost_export_rows_total", "actor_kind").called("exported")),
			chart("Sign-ins", "ops", rate("tradepost_sign_ins_total", "way", "outcome")),
			chart("Denied", "reqps", rate("tradepost_authz_denied_total", "rule"), rate("tradepost_bulk_read_blocked_total").called("bulk reads")),
			chart("Audit entries not yet announced", "short", by("tradepost_audit_unshipped_entries", "instance").top()),
		}},
	}}
}
