package httpapi

import "net/http"

// deskOps are the operations on lists at hand and on what was done.
var deskOps = []fixedOp{
	{method: "get", path: "/api/v1/bin", id: "bin", summary: "Deleted records that can be restored, the last ones first", params: [][2]string{{"entity", "Of this entity"}, {"filter", "Condition on its fields; updated_at is when a record was deleted"}, {"by", "Deleted by this user"}, {"limit", "Most items"}, {"cursor", "next of the page before"}}},
	{method: "post", path: "/api/v1/undo", id: "undo", summary: "Take back an edit, but for what was changed since", body: "Undo"},
	{method: "get", path: "/api/v1/views", id: "list_views", summary: "Your saved views and the shared ones", params: [][2]string{{"entity", "Of this entity"}}},
	{method: "post", path: "/api/v1/views", id: "save_view", summary: "Keep a list under a name; one of that name is replaced", body: "View", status: http.StatusCreated},
	{method: "get", path: "/api/v1/reports/saved", id: "saved_reports", summary: "Your saved reports and the shared ones; to save one is to create a saved_report", params: [][2]string{{"mine", "true: only your own"}}},
	{method: "get", path: "/api/v1/reports/mail", id: "mails_reports", summary: "Whether this node sends mail, and its number for a report_schedule"},
	{method: "get", path: "/api/v1/reports/file", id: "report_file", summary: "A report as a file, with the parameters of a report", params: [][2]string{{"format", "csv or pdf"}, {"title", "Above the table"}, {"language", "en, fr, es or sk"}, {"entity", "Whose records"}, {"group", "As of a report"}, {"measure", "As of a report"}, {"filter", "Condition"}, {"period", "close_date:this_month"}, {"sort", "Columns"}, {"limit", "Most rows"}, {"currency", "Show all amounts in it"}, {"rate_date", "Path to the day whose exchange rate counts"}}},
	{method: "get", path: "/api/v1/dashboards", id: "dashboards", summary: "Your dashboards and the shared ones"},
	{method: "get", path: "/api/v1/dashboards/{id}", id: "show_dashboard", summary: "The cards of a dashboard in their order, each with its report and what that gives now"},
	{method: "get", path: "/api/v1/dashboards/{id}/file", id: "dashboard_file", summary: "The cards of a dashboard as one file", params: [][2]string{{"format", "csv or pdf"}, {"language", "en, fr, es or sk"}}},
	{method: "get", path: "/api/v1/favourites", id: "favourites", summary: "Your favourites"},
	{method: "post", path: "/api/v1/favourites", id: "add_favourite", summary: "Make a record a favourite of yours", body: "Favourite"},
	{method: "delete", path: "/api/v1/favourites/{id}", id: "remove_favourite", summary: "Make the record with this id no favourite any more"},
	{method: "put", path: "/api/v1/file/{id}/content", id: "store_file", summary: "Store bytes of a file; the answer says how many are on the disk", params: [][2]string{{"at", "First of these bytes"}}},
	{method: "get", path: "/api/v1/file/{id}/content", id: "download_file", summary: "A file"},
	{method: "get", path: "/api/v1/tags", id: "tags", summary: "What the records of an entity have in a set field, the most frequent first", params: [][2]string{{"entity", "Whose records"}, {"field", "tags by default"}}},
}

// deskSchemas are the components of deskOps.
func deskSchemas() object {
	text, integer := object{"type": "string"}, object{"type": "integer"}
	return object{
		"FileHead":  object{"type": "object", "required": []string{"name", "size"}, "additionalProperties": false, "properties": object{"name": text, "size": object{"type": "integer", "description": "bytes"}, "modified_at": object{"type": "string", "format": "date-time"}}},
		"Favourite": object{"type": "object", "required": []string{"entity", "record"}, "additionalProperties": false, "properties": object{"entity": text, "record": object{"type": "string", "format": "uuid"}}},
		"Undo": object{"type": "object", "additionalProperties": false, "properties": object{"node": integer, "seq": integer, "part": object{"type": "string", "format": "uuid", "description": "of a mass update"},
			"dry_run": object{"type": "boolean"}}},
		"View": object{"type": "object", "required": []string{"name", "entity"}, "additionalProperties": false, "properties": object{
			"name": text, "entity": text, "filter": text, "fields": text, "sort": text, "group": text, "shared": object{"type": "boolean"}}},
		"History": object{"type": "object", "required": []string{"items"}, "properties": object{
			"since": object{"type": "string", "format": "date-time", "description": "what is older is not kept here; absent if all is"},
			"items": object{"type": "array", "items": object{"type": "object", "required": []string{"kind", "at", "by"}, "properties": object{
				"kind": object{"enum": []string{"created", "changed", "deleted", "restored", "merged", "parted", "conflict", "parked", "rejected"}}, "at": object{"type": "string", "format": "date-time"}, "by": text,
				"node": integer, "seq": integer, "pending": object{"type": "boolean"}, "field": text, "label": text, "from": object{}, "to": object{}, "status": text, "item": text}}}}},
	}
}
