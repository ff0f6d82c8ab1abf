package httpapi

import "net/http"

// auditParams ask the witness.
var auditParams = [][2]string{{"actor", "Who"}, {"record", "Id of a record that was seen or changed"}, {"entity", "Of these records"}, {"action", "What was done"}, {"kind", "look, edit, export, reveal, session or act"},
	{"outcome", "Code of a refusal, or any"}, {"since", "From this time on"}, {"until", "Before this time"}}

// watchOps are the operations on what people see, and on what they may see in an emergency.
var watchOps = []fixedOp{
	{method: "get", path: "/api/v1/audit", id: "audit", summary: "Who saw, changed and exported what at this node, the newest first", params: append(auditParams, [2]string{"limit", "Most items"}, [2]string{"before", "next of the page before"})},
	{method: "get", path: "/api/v1/audit/export", id: "export_audit", summary: "The same as JSON lines, as the log has them, the oldest first", params: auditParams},
	{method: "get", path: "/api/v1/audit/verify", id: "verify_audit", summary: "Whether every entry of that log is what it was"},
	{method: "get", path: "/api/v1/user/{id}/rights", id: "explain_rights", summary: "What a user may do with a record, and which of his rights say so", params: [][2]string{{"entity", "Of the record"}, {"record", "Its id"}}},
	{method: "get", path: "/api/v1/insider", id: "watched", summary: "How many records each user has seen at this node in this hour, who has seen most first"},
	{method: "post", path: "/api/v1/insider/{actor}/lift", id: "lift", summary: "Let somebody go on who has seen too much for this hour", status: http.StatusNoContent},
	{method: "post", path: "/api/v1/emergencies", id: "ask_emergency", summary: "Ask for a role for an hour at most", body: "Emergency", status: http.StatusCreated},
	{method: "post", path: "/api/v1/emergencies/{id}/approve", id: "approve_emergency", summary: "Approve the emergency of somebody else"},
	{method: "post", path: "/api/v1/emergencies/{id}/end", id: "end_emergency", summary: "End an emergency before its time"},
}

func watchSchemas() object {
	text := object{"type": "string"}
	return object{"Emergency": object{"type": "object", "required": []string{"role", "reason"}, "additionalProperties": false, "properties": object{
		"role": text, "reason": text, "ticket": text, "minutes": object{"type": "integer", "minimum": 1, "maximum": 60}}}}
}
