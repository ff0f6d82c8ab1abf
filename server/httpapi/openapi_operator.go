package httpapi

import "net/http"

// operatorOps are the operations on the cluster's machinery.
var operatorOps = []fixedOp{
	{method: "post", path: "/api/v1/nodes/{node}/promote", id: "promote_node", summary: "Give a master a vote", status: http.StatusNoContent},
	{method: "post", path: "/api/v1/nodes/{node}/demote", id: "demote_node", summary: "Take a master's vote, if a healthy majority is left", status: http.StatusNoContent},
	{method: "get", path: "/api/v1/raft/autopilot/state", id: "autopilot_state", summary: "How the masters are, and how many may still fail"},
	{method: "get", path: "/api/v1/raft/autopilot", id: "autopilot_policy", summary: "When a master is healthy, gets a vote and is removed"},
	{method: "patch", path: "/api/v1/raft/autopilot", id: "set_autopilot_policy", summary: "Change that at all masters", body: "AutopilotPolicy"},
	{method: "get", path: "/api/v1/raft/upgrade", id: "upgrade_status", summary: "Which version is active, and which the nodes know"},
	{method: "post", path: "/api/v1/raft/upgrade/hold", id: "hold_upgrade", summary: "Have upgrades finalized by hand only", status: http.StatusNoContent},
	{method: "delete", path: "/api/v1/raft/upgrade/hold", id: "release_upgrade", summary: "End this master's hold", status: http.StatusNoContent},
	{method: "post", path: "/api/v1/raft/upgrade/finalize", id: "finalize_upgrade", summary: "Activate the version that all masters know", status: http.StatusNoContent},
	{method: "get", path: "/api/v1/status/gossip", id: "gossip", summary: "The members and the names of the keys of gossip"},
	{method: "post", path: "/api/v1/status/gossip/rotate", id: "rotate_gossip_key", summary: "Give gossip a new key", status: http.StatusNoContent},
	{method: "get", path: "/api/v1/status/certificates", id: "certificates", summary: "The certificates of this node and of the cluster's CA"},
	{method: "post", path: "/api/v1/status/certificates/rotate", id: "rotate_certificate", summary: "Get this node a new certificate", status: http.StatusNoContent},
	{method: "get", path: "/api/v1/status/profile", id: "profile", summary: "A profile of the process, for go tool pprof", params: [][2]string{{"kind", "cpu, goroutine or heap"}, {"duration", "Of cpu, as 10s"}}},
}

func operatorSchemas() object {
	duration, count := object{"type": "string", "description": "As 1.5s or 72h"}, object{"type": "integer"}
	return object{"AutopilotPolicy": object{"type": "object", "additionalProperties": false, "properties": object{
		"last_contact": duration, "max_trailing": count, "stabilization": duration, "dead_after": duration, "min_quorum": count}}}
}
