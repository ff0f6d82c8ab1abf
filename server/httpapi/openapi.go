package httpapi

import (
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// object is a part of the OpenAPI document.
type object = map[string]any

// openAPI describes the API as it is under the schema (OpenAPI 3.1).
func openAPI(schema *crm.Schema) object {
	paths, schemas := fixedPaths(), fixedSchemas()
	for _, e := range schema.Entities {
		if e.Retired {
			continue
		}
		schemas[e.Name] = recordSchema(e)
		schemas[e.Name+".edit"] = editSchema(e)
		for path, item := range entityPaths(e) {
			if reserved[path] == nil {
				paths[path] = item
			}
		}
	}
	return object{
		"openapi": "3.1.0",
		"info": object{"title": "Tradepost", "version": "1." + strconv.FormatUint(uint64(schema.Version), 10),
			"description": "The API of one node. Records travel between nodes by themselves; every answer says how fresh it is."},
		"paths":      paths,
		"components": object{"schemas": schemas, "parameters": sharedParameters(), "headers": sharedHeaders(), "responses": sharedResponses(), "securitySchemes": object{"bearer": object{"type": "http", "scheme": "bearer"}}},
		"security":   []object{{"bearer": []string{}}},
		"tags":       tags(schema),
	}
}

func tags(schema *crm.Schema) []object {
	out := []object{{"name": "node", "description": "This node and its cluster"}, {"name": "all records", "description": "Across entities"}}
	for _, e := range schema.Entities {
		if !e.Retired {
			out = append(out, object{"name": e.Name, "description": e.Plural})
		}
	}
	return out
}

// entityPaths are the paths of one entity.
func entityPaths(e *crm.Entity) map[string]object {
	list, one := "/api/v1/"+e.Name, "/api/v1/"+e.Name+"/{id}"
	op := func(verb, summary, body string, params []string, answers object) object {
		return operation(e.Name, verb+"_"+e.Name, summary, body, params, answers)
	}
	edits, reads := []string{"Wait", "Timeout", "Consistency", "Session"}, []string{"Consistency", "Session"}
	changes := slices.Concat([]string{"IfMatch"}, edits)
	written := object{"200": answer("The edit as it stands", ref("Written")), "202": answer("Saved here; the master's decision took longer than timeout", ref("Written"))}
	created := maps.Clone(written)
	delete(created, "200")
	created["201"] = answer("Created", ref("Written"))
	paths := map[string]object{
		list: {
			"get": op("list", "List "+e.Plural, "", []string{"View", "Filter", "Sort", "Limit", "Cursor", "Offset", "Each", "Fields", "Expand", "Consistency", "Session"},
				object{"200": answer("A page", object{"type": "object", "required": []string{"items"}, "properties": object{
					"items": object{"type": "array", "items": ref(e.Name)}, "next": object{"type": "string", "description": "cursor of the next page"}, "count": object{"type": "integer"}}})}),
			"post": op("create", "Create one "+e.Label, e.Name+".edit", edits, created),
		},
		one: {
			"parameters": []object{parameter("ID")},
			"get":        op("get", "One "+e.Label, "", []string{"Fields", "Expand", "Consistency", "Session"}, object{"200": answer("The record", ref(e.Name)), "304": object{"description": "Unchanged"}}),
			"patch":      op("patch", "Change one "+e.Label, e.Name+".edit", changes, written),
			"delete":     op("delete", "Delete one "+e.Label, "", changes, written),
		},
		one + "/restore": {
			"parameters": []object{parameter("ID")},
			"post":       op("restore", "Restore a deleted "+e.Label+", or part a merged one", "", changes, written),
		},
		one + "/history": {
			"parameters": []object{parameter("ID")},
			"get":        op("history", "What was done to one "+e.Label+", by whom and when", "", reads, object{"200": answer("The newest first, as far as this node has kept it", ref("History"))}),
		},
		one + "/annex": {
			"parameters": []object{parameter("ID")},
			"get":        op("annex", "The files of one "+e.Label+", and what of it is on the attention list", "", reads, object{"200": answer("Both, the newest first", ref("Object"))}),
		},
		one + "/files": {
			"parameters": []object{parameter("ID")},
			"get":        op("files", "The files of one "+e.Label, "", reads, object{"200": answer("The last one first", ref("Object"))}),
			"post":       op("attach", "Begin to attach a file to one "+e.Label+", or go on with one that is half there", "FileHead", nil, object{"200": answer("Where its bytes go on", ref("Object")), "201": answer("A new file", ref("Object"))}),
		},
		one + "/merge": {
			"parameters": []object{parameter("ID")},
			"post":       op("merge", "Merge one "+e.Label+" into another", "Merge", edits, written),
		},
		one + "/distinguish": {
			"parameters": []object{parameter("ID")},
			"post":       op("distinguish", "Say that one "+e.Label+" is not another one that looks alike", "Distinguish", edits, written),
		},
		one + "/reveal": {
			"parameters": []object{parameter("ID")},
			"post":       op("reveal", "Reveal what is sealed in a field of one "+e.Label, "Reveal", nil, object{"200": answer("The text; it is on record who has seen it, and why", ref("Revealed"))}),
		},
		list + "/duplicates": {
			"post": op("find_duplicates_of", "Find whom a new "+e.Label+" may repeat, and create nothing", e.Name+".edit", []string{"Consistency", "Session"},
				object{"200": answer("The likeliest first; none but among accounts, contacts and leads", ref("Duplicates"))}),
		},
	}
	maps.Copy(paths, customerPaths(e))
	return paths
}

// operation describes one method of one path. body and params are names of components.
func operation(tag, id, summary, body string, params []string, answers object) object {
	op := object{"tags": []string{tag}, "operationId": id, "summary": summary}
	if len(params) > 0 {
		var list []object
		for _, name := range params {
			list = append(list, parameter(name))
		}
		op["parameters"] = list
	}
	if body != "" {
		op["requestBody"] = object{"required": true, "content": content(ref(body))}
	}
	answers = maps.Clone(answers)
	answers["default"] = object{"$ref": "#/components/responses/Problem"}
	op["responses"] = answers
	return op
}

func ref(schema string) object     { return object{"$ref": "#/components/schemas/" + schema} }
func parameter(name string) object { return object{"$ref": "#/components/parameters/" + name} }
func content(schema object) object { return object{"application/json": object{"schema": schema}} }

func answer(description string, schema object) object {
	headers := object{}
	for _, name := range names(sharedHeaders()) {
		headers[name] = object{"$ref": "#/components/headers/" + name}
	}
	return object{"description": description, "content": content(schema), "headers": headers}
}

// recordSchema describes the records of e as they are read.
func recordSchema(e *crm.Entity) object {
	properties := object{
		"id":         object{"type": "string", "format": "uuid", "readOnly": true},
		entityKey(e): object{"const": e.Name, "readOnly": true},
		tokenKey(e):  object{"type": "string", "pattern": `^[0-9a-z]+-\d+(-\d+\.(\d+\.)?\d+(-\d+\.\d+)*)?$`, "readOnly": true, "description": "for If-Match: timeline-rev, and while an edit taken at a node is undecided -node.incarnation.seq, and -field.seq for each value that it shows of such edits"},
		"created_at": object{"type": "string", "format": "date-time", "readOnly": true},
		"created_by": object{"type": "string", "readOnly": true},
		"updated_at": object{"type": "string", "format": "date-time", "readOnly": true},
		"updated_by": object{"type": "string", "readOnly": true},
	}
	for _, f := range e.Shown() {
		properties[f.Name] = fieldSchema(f)
	}
	return object{"type": "object", "title": e.Label, "properties": properties, "required": []string{"id", entityKey(e), tokenKey(e)}}
}

// editSchema describes what a creation or a patch of e may hold; a creation must
// hold the fields listed under x-required-on-create.
func editSchema(e *crm.Entity) object {
	properties := object{"id": object{"type": "string", "format": "uuid", "description": "on creation only; a new one by default"}}
	required := []string{}
	for _, f := range e.Shown() {
		if f.ReadOnly {
			continue
		}
		properties[f.Name] = object{"anyOf": []object{fieldSchema(f), {"type": "null"}}}
		if delta := deltaSchema(f); delta != nil {
			properties[f.Name] = object{"anyOf": []object{fieldSchema(f), {"type": "null"}, delta}}
		}
		if f.Required && f.Default == "" {
			required = append(required, f.Name)
		}
	}
	return object{"type": "object", "title": e.Label + ", edited", "properties": properties, "additionalProperties": false, "x-required-on-create": required}
}

// deltaSchema describes the object form of an edit of a set or a counter.
func deltaSchema(f *crm.Field) object {
	part := fieldSchema(f)
	switch {
	case f.Kind == crm.Choices:
		return object{"type": "object", "additionalProperties": false, "properties": object{"add": part, "remove": part}}
	case f.Rule() == crm.Counter:
		return object{"type": "object", "additionalProperties": false, "properties": object{"add": part}}
	}
	return nil
}

func fieldSchema(f *crm.Field) object {
	s := kindSchema(f)
	s["title"], s["x-kind"] = f.Label, f.Kind.String()
	if f.ReadOnly {
		s["readOnly"] = true
	}
	for name, on := range map[string]bool{"x-required": f.Required, "x-unique": f.Unique, "x-immutable": f.Immut} {
		if on {
			s[name] = true
		}
	}
	if f.Rule() != crm.Latest {
		s["x-conflict-policy"] = f.Rule()
	}
	if f.Default != "" {
		s["default"] = f.Default
	}
	if f.Max > 0 {
		s["description"] = "at most " + strconv.Itoa(f.Max) + " bytes"
	}
	return s
}

func kindSchema(f *crm.Field) object {
	text := func(format string) object { return object{"type": "string", "format": format} }
	switch f.Kind {
	case crm.Integer:
		return object{"type": "integer", "format": "int64"}
	case crm.Bool:
		return object{"type": "boolean"}
	case crm.Decimal:
		return decimalSchema(f)
	case crm.Date:
		return text("date")
	case crm.Instant:
		return text("date-time")
	case crm.Email:
		return text("email")
	case crm.URL:
		return text("uri")
	case crm.Address:
		return ref("PostalAddress")
	case crm.Sealed:
		return object{"anyOf": []object{{"type": "string", "writeOnly": true}, {"type": "object", "properties": object{"sealed": object{"const": true}}, "readOnly": true}}}
	case crm.Link:
		return linkSchema(f)
	case crm.Choice:
		return optionSchema(f)
	case crm.Choices:
		return object{"type": "array", "uniqueItems": true, "items": optionSchema(f)}
	}
	return object{"type": "string"}
}

func decimalSchema(f *crm.Field) object {
	number := object{"type": "string", "pattern": `^-?\d+(\.\d{1,9})?$`}
	if !f.Money {
		return number
	}
	return object{"anyOf": []object{{"type": "object", "required": []string{"amount", "currency"}, "additionalProperties": false,
		"properties": object{"amount": number, "currency": object{"type": "string", "pattern": "^[A-Z]{3}$"}}}, number}}
}

func linkSchema(f *crm.Field) object {
	id := object{"type": "string", "format": "uuid"}
	expanded := object{"type": "object", "readOnly": true, "description": "with expand", "properties": object{"id": id, "title": object{"type": "string"}}}
	return object{"anyOf": []object{id, expanded}, "x-target": f.Target}
}

func optionSchema(f *crm.Field) object {
	s := object{"type": "string"}
	if len(f.Options) > 0 {
		values := make([]string, len(f.Options))
		for i, o := range f.Options {
			values[i] = o.Value
		}
		s["enum"] = values
	}
	return s
}

func sharedHeaders() object {
	header := func(description string, schema object) object {
		return object{"description": description, "schema": schema}
	}
	text := object{"type": "string"}
	return object{
		api.HeaderMark:      header("timeline.rev.node.seq: the position this was answered from", text),
		api.HeaderAsOf:      header("when the master was there", object{"type": "string", "format": "date-time"}),
		api.HeaderStaleness: header("seconds since then", object{"type": "number"}),
		api.HeaderPending:   header("edits of this node that the master has not decided", object{"type": "integer"}),
		api.HeaderConnected: header("whether this node hears from a master", object{"type": "boolean"}),
	}
}

func sharedParameters() object {
	in := func(where, name, description string, schema object) object {
		return object{"in": where, "name": name, "description": description, "schema": schema, "required": where == "path"}
	}
	text, uuid := object{"type": "string"}, object{"type": "string", "format": "uuid"}
	return object{
		"ID":          in("path", "id", "Id of the record", uuid),
		"View":        in("query", "view", "Name or id of a saved view; what else is asked for overrules it, and a filter narrows it", text),
		"Filter":      in("query", "filter", `Condition, as stage == "won" && amount >= 1000`, text),
		"Sort":        in("query", "sort", "Fields, a minus before those that descend: -close_date,name", text),
		"Limit":       in("query", "limit", "Most items", object{"type": "integer", "minimum": 1}),
		"Cursor":      in("query", "cursor", "next of the page before", text),
		"Offset":      in("query", "offset", "Records left out before the first; a cursor is quicker", object{"type": "integer", "minimum": 1}),
		"Each":        in("query", "each", "A choice field: the first records with each of its values, limit of each, and no more pages", text),
		"Fields":      in("query", "fields", "Fields to show: name,stage; all that have a value by default", text),
		"Expand":      in("query", "expand", "Links to show with a title: account,owner or *", text),
		"Wait":        in("query", "wait", "decided: answer when the master has decided", object{"const": "decided"}),
		"Timeout":     in("query", "timeout", "How long to wait, 5s by default", text),
		"IfMatch":     in("header", "If-Match", "Token of the record that the author saw, of this node or another; what this node shows now by default. A token that is not current is no error", text),
		"Consistency": in("header", api.HeaderConsistency, "local, session, bounded;max=5s or leader", text),
		"Session":     in("header", api.HeaderSession, "A mark that the answer must include", text),
	}
}

func sharedResponses() object {
	return object{"Problem": object{"description": "An error (RFC 9457)", "content": object{"application/problem+json": object{"schema": ref("Problem")}}}}
}

// fixedSchemas are the components that do not depend on the schema. Their names
// begin with a capital, so that no entity has one of them.
func fixedSchemas() object {
	text, integer := object{"type": "string"}, object{"type": "integer"}
	codes := make([]string, 0, len(statuses))
	for code := range statuses {
		codes = append(codes, string(code))
	}
	slices.Sort(codes)
	outcome := object{"type": []string{"object", "null"}, "description": "null until the master has decided", "properties": object{
		"kind": object{"enum": []string{"accepted", "merged", "parked", "rejected"}}, "rev": integer, "code": text, "message": text}}
	op := object{"type": "object", "required": []string{"op", "entity"}, "additionalProperties": false, "properties": object{
		"op":     object{"enum": []string{"create", "patch", "delete", "restore", "set-add", "set-remove", "counter-add", "transition", "fill", "merge"}},
		"entity": text, "record": object{"type": "string", "format": "uuid"}, "seen": object{"type": "string", "description": "token that the author saw"},
		"fields": object{"type": "object"}, "from": object{"description": "of a transition"},
		"into": object{"type": "string", "format": "uuid", "description": "of a merge, which is the last op: the record that stays"}}}
	guard := object{"type": "object", "required": []string{"kind", "entity", "record"}, "additionalProperties": false, "properties": object{
		"kind": object{"enum": names(guardKinds)}, "entity": text, "record": text, "field": text, "value": object{}}}
	out := object{
		"Problem": object{"type": "object", "required": []string{"type", "title", "status", "detail", "code"}, "properties": object{
			"type": text, "title": text, "status": integer, "detail": text, "code": object{"enum": codes}, "op": text, "item": text, "request_id": text, "outcome": outcome}},
		"PostalAddress": object{"type": "object", "additionalProperties": false, "properties": object{"street": text, "city": text, "state": text, "postal_code": text, "country": text}},
		"Written": object{"type": "object", "required": []string{"saved", "node", "seq", "outcome"}, "properties": object{
			"saved": object{"enum": []string{"here", "everywhere"}}, "node": integer, "seq": integer, "outcome": outcome,
			"warnings": object{"type": "array", "items": object{"type": "object", "required": []string{"field", "message"}, "properties": object{"field": text, "message": text}}},
			"record":   object{"type": []string{"object", "null"}}, "records": object{"type": "array", "items": object{"type": []string{"object", "null"}}}}},
		"Mutation": object{"type": "object", "required": []string{"ops"}, "additionalProperties": false, "properties": object{
			"intent": text, "ops": object{"type": "array", "minItems": 1, "maxItems": crm.MaxOps, "items": op}, "guards": object{"type": "array", "items": guard}}},
		"Resolution": object{"type": "object", "required": []string{"take"}, "additionalProperties": false, "properties": object{
			"take": object{"enum": []string{"lost", "kept", "dismiss", "apply"}}, "fields": object{"type": "object", "description": "with apply: other values for fields of the record"}}},
		"JoinToken": object{"type": "object", "required": []string{"site", "role"}, "additionalProperties": false, "properties": object{"site": text, "role": object{"enum": []string{"master", "replica"}}, "ttl": text}},
		"Transfer":  object{"type": "object", "additionalProperties": false, "properties": object{"to": text}},
		"WanChange": object{"type": "object", "required": []string{"action"}, "additionalProperties": false, "properties": object{"action": object{"enum": []string{"cut", "heal"}}, "site": text}},
		"Rule": object{"type": "object", "required": []string{"entity", "expression"}, "additionalProperties": false, "properties": object{
			"name": text, "entity": text, "kind": object{"enum": []string{"validation", "required", "move", "default", "computed"}}, "field": text, "expression": text, "message": text,
			"record": object{"type": "string", "format": "uuid", "description": "the only record to try it on"}, "last": object{"type": "integer", "minimum": 0, "maximum": 1000, "description": "how many of the newest records to try it on; 0: all"}}},
		"RulePage": object{"type": "object", "required": []string{"name"}, "additionalProperties": false, "properties": object{"name": text, "cursor": text}},
		"Object":   object{"type": "object"},
		"Import":   importSchema(),
		"Fixes": object{"type": "object", "required": []string{"cells"}, "additionalProperties": false, "properties": object{"cells": object{"type": "array", "items": object{
			"type": "object", "required": []string{"line", "column", "cell"}, "additionalProperties": false, "properties": object{
				"line": integer, "column": object{"type": "string", "description": "its header"}, "cell": text}}}}},
		"Merge": object{"type": "object", "required": []string{"into"}, "additionalProperties": false, "properties": object{
			"into": object{"type": "string", "format": "uuid", "description": "the record that stays"},
			"take": object{"type": "array", "items": text, "description": "fields whose value it takes from the other; what it lacks it takes anyway"}}},
		"Lock":      object{"type": "object", "required": []string{"lock"}, "additionalProperties": false, "properties": object{"lock": object{"type": "string", "description": "the two numbers that the branch shows, as 3735928559-1"}}},
		"Recipient": object{"type": "object", "required": []string{"recipient"}, "additionalProperties": false, "properties": object{"recipient": object{"type": "string", "description": "a public key of age, age1…"}}},
		"Reveal": object{"type": "object", "required": []string{"field", "reason"}, "additionalProperties": false, "properties": object{
			"field": object{"type": "string"}, "reason": object{"type": "string", "description": "kept with the name of who asks"}}},
		"Revealed": object{"type": "object", "required": []string{"id", "field", "value"}, "properties": object{
			"id": object{"type": "string", "format": "uuid"}, "field": object{"type": "string"}, "value": object{"type": "string", "description": "empty if the record has none"}}},
		"Distinguish": object{"type": "object", "required": []string{"from"}, "additionalProperties": false, "properties": object{
			"from": object{"type": "string", "format": "uuid", "description": "the record that looks alike"}}},
		"Duplicates": object{"type": "object", "required": []string{"items", "count"}, "properties": object{"count": integer, "items": object{"type": "array", "items": object{
			"type": "object", "properties": object{"records": object{"type": "array", "items": object{"type": "object"}}, "score": integer, "sure": object{"type": "boolean"}, "reasons": object{"type": "array", "items": text}}}}}},
		"Design": object{"type": "object", "required": []string{"entities"}, "additionalProperties": false, "properties": object{
			"entities": object{"type": "array", "items": object{"type": "object", "required": []string{"name"}, "description": "members of an entity of /api/v1/schema; what is left out stays as it is", "properties": object{
				"name": text, "fields": object{"type": "array", "items": object{"type": "object", "required": []string{"name"}, "properties": object{"name": text}}}}}}}},
	}
	maps.Copy(out, customerSchemas())
	maps.Copy(out, deskSchemas())
	maps.Copy(out, operatorSchemas())
	maps.Copy(out, watchSchemas())
	maps.Copy(out, placementSchemas())
	maps.Copy(out, signInSchemas())
	maps.Copy(out, personSchemas())
	return out
}

// A fixedOp is an operation on a path that every node has, whatever its schema.
type fixedOp struct {
	method, path, id, summary, body string
	status                          int
	params                          [][2]string // name, description
}

var fixedOps = slices.Concat([]fixedOp{
	{method: "get", path: "/livez", id: "live", summary: "Whether the process runs"},
	{method: "get", path: "/readyz", id: "ready", summary: "Whether the node can serve, or why not"},
	{method: "get", path: "/metrics", id: "metrics", summary: "Metrics for Prometheus"},
	{method: "get", path: "/openapi.json", id: "openapi", summary: "This document"},
	{method: "get", path: "/api/v1/schema", id: "schema", summary: "The live schema"},
	{method: "post", path: "/api/v1/schema", id: "design", summary: "Make or change entities and fields, at a master", body: "Design", params: [][2]string{{"dry_run", "true: only say what would change"}}},
	{method: "post", path: "/api/v1/mutations", id: "mutate", summary: "Edit any number of records at once, all or nothing", body: "Mutation"},
	{method: "post", path: "/api/v1/mutations/try", id: "try", summary: "What such an edit would make of the records, totals and all, or why it is refused; changes nothing", body: "Mutation"},
	{method: "post", path: "/api/v1/rules/test", id: "test_rule", summary: "How many records of this node a rule would find broken; changes nothing", body: "Rule"},
	{method: "post", path: "/api/v1/rules/apply", id: "apply_rule", summary: "Bring the next records to what a rule computes for them", body: "RulePage"},
	{method: "get", path: "/api/v1/reports", id: "report", summary: "Group, count and add up records", params: [][2]string{{"entity", "Whose records"}, {"group", "account.name, order_date:month"}, {"measure", "count, sum(amount) as total"}, {"filter", "Condition"}, {"period", "close_date:this_month"}, {"sort", "Columns"}, {"limit", "Most rows"}, {"expand", "* to show links with a title"}, {"currency", "Show all amounts in it, such as EUR, or own for the organisation's"}, {"rate_date", "Path to the day whose exchange rate counts"}}},
	{method: "get", path: "/api/v1/search", id: "search", summary: "Find records by words or a telephone number", params: [][2]string{{"q", "Words"}, {"entity", "Within these entities"}, {"limit", "Most items"}}},
	{method: "get", path: "/api/v1/duplicates", id: "duplicates", summary: "Pairs of records that may stand for the same, the likeliest first", params: [][2]string{{"entity", "account, contact or lead"}, {"limit", "Most pairs"}}},
	{method: "get", path: "/api/v1/agenda", id: "agenda", summary: "Tasks, reminders, and cases to answer and solve, the earliest first", params: [][2]string{{"user", "Of this user: e-mail address or id"}, {"queue", "Of this queue: name or id"}, {"days", "How far ahead, 7 by default"}}},
	{method: "get", path: "/api/v1/attention", id: "list_attention", summary: "Conflicts, parked and rejected edits, and duplicates, newest first", params: [][2]string{{"status", "open (default), resolved, dismissed or all"}, {"kind", "conflict, parked, rejected or duplicate"}, {"record", "About this record"}, {"limit", "Most items"}, {"cursor", "next of the page before"}}},
	{method: "get", path: "/api/v1/export", id: "export", summary: "Records as a file", params: [][2]string{{"entity", "Whose records"}, {"format", "csv (default), xlsx, jsonl, vcard, vcard3 or ical"}, {"fields", "Columns; all that an import may write by default"}, {"filter", "Condition"}, {"sort", "Fields"}, {"titles", "true: csv and xlsx have a column beside each link with what people call the record"}, {"raw", "true: texts of a CSV file that a spreadsheet would take for formulas are not guarded"}, {"zone", "Time zone of a calendar"}, {"reveal", "true: with what is sealed, where your role lets you; the header Tradepost-Reason says why"}}},
	{method: "get", path: "/api/v1/attention/{id}", id: "get_attention", summary: "One item of the attention list"},
	{method: "post", path: "/api/v1/attention/{id}/resolve", id: "resolve", summary: "Take the losing value, keep the other, apply a refused edit, or dismiss", body: "Resolution"},
	{method: "get", path: "/api/v1/changes", id: "changes", summary: "Changes as they happen, as server-sent events: ready, change, reload", params: [][2]string{{"entity", "Of these entities"}}},
	{method: "get", path: "/api/v1/status", id: "status", summary: "The state of this node"},
	{method: "get", path: "/api/v1/nodes", id: "nodes", summary: "The nodes of the cluster"},
	{method: "post", path: "/api/v1/nodes/{node}/thaw", id: "thaw_node", summary: "Let the next disk of a frozen node go on", status: http.StatusNoContent},
	{method: "get", path: "/api/v1/nodes/{node}/held", id: "held", summary: "What lies on the disk of a replica"},
	{method: "post", path: "/api/v1/node/{id}/recovery", id: "recovery_key", summary: "What opens the vault of a branch that reaches no master; the header Tradepost-Reason says why", body: "Lock"},
	{method: "get", path: "/api/v1/keys", id: "keys", summary: "Which keys of sealed fields this node has"},
	{method: "post", path: "/api/v1/keys", id: "rotate_keys", summary: "Make new keys, at a master; all values are sealed anew", params: [][2]string{{"node", "Number of a replica: only the keys that it held"}}},
	{method: "post", path: "/api/v1/keys/export", id: "export_keys", summary: "All keys, encrypted for an age recipient", body: "Recipient"},
	{method: "get", path: "/api/v1/outbox", id: "outbox", summary: "Edits that the master has not decided"},
	{method: "get", path: "/api/v1/jobs", id: "jobs", summary: "Imports of files, newest first"},
	{method: "post", path: "/api/v1/jobs", id: "upload", summary: "Upload a file to import; the body is the file", params: [][2]string{{"name", "Name of the file; its ending tells the format"}}, status: http.StatusCreated},
	{method: "get", path: "/api/v1/jobs/{id}", id: "get_job", summary: "How far an import is", params: [][2]string{{"timeout", "How long to wait for its end, as 5s; not at all by default"}}},
	{method: "delete", path: "/api/v1/jobs/{id}", id: "remove_job", summary: "Forget an import that does not run; its records stay", status: http.StatusNoContent},
	{method: "post", path: "/api/v1/jobs/{id}/survey", id: "survey", summary: "Read the file and say what would go where", body: "Import"},
	{method: "post", path: "/api/v1/jobs/{id}/preview", id: "preview_job", summary: "Say what the first rows of the file would come to", body: "Import"},
	{method: "get", path: "/api/v1/jobs/{id}/cells", id: "wrong_cells", summary: "The rows that failed, or would, with what is wrong in which cells", params: [][2]string{{"from", "The first to show, counted from 1"}, {"limit", "How many at most, from 1 to 500"}}},
	{method: "put", path: "/api/v1/jobs/{id}/cells", id: "fix_cells", summary: "Correct cells of a file that is not imported yet", body: "Fixes"},
	{method: "post", path: "/api/v1/jobs/{id}/start", id: "start_job", summary: "Import the file, or only count what would be done", body: "Import", status: http.StatusAccepted},
	{method: "post", path: "/api/v1/jobs/{id}/cancel", id: "cancel_job", summary: "Stop an import; what it did stays", status: http.StatusAccepted},
	{method: "post", path: "/api/v1/jobs/{id}/resume", id: "resume_job", summary: "Continue an import that was stopped", status: http.StatusAccepted},
	{method: "post", path: "/api/v1/jobs/{id}/undo", id: "undo_job", summary: "Take back what an import did", status: http.StatusAccepted},
	{method: "get", path: "/api/v1/jobs/{id}/failed", id: "failed_rows", summary: "The rows that failed, with the reasons, as CSV"},
	{method: "get", path: "/api/v1/check", id: "check", summary: "Check the stored files"},
	{method: "get", path: "/api/v1/backup/schedule", id: "backup_schedule", summary: "When this master backs up, where to, and how that goes"},
	{method: "post", path: "/api/v1/backup/run", id: "run_backup", summary: "Make a backup in the target now", status: http.StatusCreated},
	{method: "get", path: "/api/v1/backup", id: "backup", summary: "A snapshot of the masters' data, as a file"},
	{method: "post", path: "/api/v1/backup", id: "announce_backup", summary: "Tell the cluster that a backup is safe", body: "Object", status: http.StatusNoContent},
	{method: "get", path: "/api/v1/raft/peers", id: "peers", summary: "The servers of Raft"},
	{method: "delete", path: "/api/v1/raft/peers/{id}", id: "remove_peer", summary: "Remove a server from Raft", status: http.StatusNoContent},
	{method: "post", path: "/api/v1/raft/peers/transfer", id: "transfer", summary: "Hand leadership over", body: "Transfer", status: http.StatusNoContent},
	{method: "post", path: "/api/v1/tokens", id: "create_token", summary: "Let one new node join", body: "JoinToken", status: http.StatusCreated},
	{method: "post", path: "/api/v1/user/{id}/token", id: "give_token", summary: "A new token by which this node knows a user", status: http.StatusCreated},
	{method: "delete", path: "/api/v1/user/{id}/token", id: "end_token", summary: "End the token by which this node knows a user", status: http.StatusNoContent},
	{method: "post", path: "/api/v1/contact/{id}/token", id: "give_customer_token", summary: "A new token by which this node knows a customer, who sees only what is his", status: http.StatusCreated},
	{method: "delete", path: "/api/v1/contact/{id}/token", id: "end_customer_token", summary: "End the token by which this node knows a customer", status: http.StatusNoContent},
	{method: "get", path: "/api/v1/wan", id: "wan", summary: "The simulated WAN"},
	{method: "post", path: "/api/v1/wan", id: "change_wan", summary: "Cut or heal the simulated WAN", body: "WanChange", status: http.StatusNoContent},
}, deskOps, discoveryOps, operatorOps, watchOps, placementOps, probeOps, signInOps, personOps)

// reserved are the fixed paths: an entity does not get a path of theirs.
var reserved = func() object {
	out := object{}
	for _, op := range fixedOps {
		out[op.path] = op
	}
	return out
}()

func fixedPaths() object {
	paths := object{}
	for _, f := range fixedOps {
		status := max(f.status, http.StatusOK)
		ok := object{"description": f.summary}
		if status != http.StatusNoContent {
			ok = answer(f.summary, ref("Object"))
		}
		op := operation("node", f.id, f.summary, f.body, nil, object{strconv.Itoa(status): ok})
		var params []object
		for _, p := range f.params {
			params = append(params, object{"in": "query", "name": p[0], "description": p[1], "schema": object{"type": "string"}})
		}
		if params != nil {
			op["parameters"] = params
		}
		item, _ := paths[f.path].(object)
		if item == nil {
			item = object{}
			if f.path == "/api/v1/attention/{id}" || f.path == "/api/v1/attention/{id}/resolve" || f.path == "/api/v1/favourites/{id}" {
				item["parameters"] = []object{parameter("ID")}
			}
			if _, rest, found := strings.Cut(f.path, "{"); found && item["parameters"] == nil {
				name, _, _ := strings.Cut(rest, "}")
				item["parameters"] = []object{{"in": "path", "name": name, "required": true, "schema": object{"type": "string"}}}
			}
			paths[f.path] = item
		}
		item[f.method] = op
	}
	return paths
}
