package httpapi_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

// A permissionMatrix is a test server with one record of every built-in entity. Each field has a unique
// value where possible, so that a response shows which fields it came from. There is one user per role,
// all on the same team. The "sales" user owns all records. A channel is a way to read or edit a field,
// such as a list, a report or an export.
type permissionMatrix struct {
	*testServer
	schema           *crm.Schema
	fields           []*markedField
	ids              map[string]crm.RecordID // by entity
	permissions      map[string]map[string]crm.Op
	leakyChannels    []string   // channels that are requested as "system" instead of the role, to simulate a leak
	asServiceAccount bool       // send requests as a service account with the role, not as a user
	portal           *webClient // if set, send requests as this portal customer

	valueCount                int // number of values generated
	checkCount, mismatchCount int
	mismatches                []string // descriptions of the first few mismatches
	mismatchesByChannel       map[string]int
}

// A markedField is a field with a unique value.
type markedField struct {
	entity    *crm.Entity
	field     *crm.Field
	value     any    // in the form that the API accepts
	marker    string // the part of value to search for in a response
	inHistory bool   // set after the record was created, so it appears in the history
}

// markerPattern matches the marker of any field. volatilePattern matches the parts of a response that vary
// between runs.
var (
	markerPattern   = regexp.MustCompile(`zq[a-z]{6}x|7100\d{3}|22\d\d-\d\d-\d\d`)
	volatilePattern = regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f-]{27}|"_?etag":"[^"]*"|"next":"[^"]*"`)
)

// newRBACServer starts a test server with the built-in roles plus those in extraRoles.
func newRBACServer(t *testing.T, extraRoles ...crm.Request) *permissionMatrix {
	m := &permissionMatrix{ids: map[string]crm.RecordID{}, permissions: map[string]map[string]crm.Op{}, mismatchesByChannel: map[string]int{}}
	m.testServer = newTestServer(t, nil)
	for _, req := range extraRoles {
		m.mustCommit(req)
	}
	for _, req := range append(catalog.RoleRequests("system"), extraRoles...) {
		for _, op := range req.Ops {
			role, entity := op.Cells[0].Value.Str(), op.Cells[1].Value.Str()
			if m.permissions[role] == nil {
				m.permissions[role] = map[string]crm.Op{}
			}
			m.permissions[role][entity] = op
		}
	}
	return m
}

func newPermissionMatrix(t *testing.T) *permissionMatrix {
	m := newRBACServer(t)
	for role := range m.permissions {
		email := role + "@example.com"
		user := fmt.Sprintf(`{"name":%q,"email":%q,"roles":[%q],"team":"north","site":"lisbon"}`, role, email, role)
		m.do(t, "system", "POST", "/api/v1/user", user, 201)
		name, until := strings.ReplaceAll(role, "_", "-"), m.clock().AddDate(0, 0, 90).Format(time.RFC3339)
		account := fmt.Sprintf(`{"name":%q,"roles":[%q],"site":"lisbon","token_hash":"none","until":%q}`, name, role, until)
		m.do(t, "system", "POST", "/api/v1/service_account", account, 201)
	}
	_, body := m.request("system", "GET", `/api/v1/user?filter=name+%3D%3D+"sales"`, "")
	var users struct{ Items []struct{ ID string } }
	must(t, json.Unmarshal([]byte(body), &users))
	_, err := m.App().Read(t.Context(), app.Caller{Actor: "system"}, app.Local, func(rd *store.Reader) error { m.schema = rd.Schema(); return nil })
	must(t, err)
	for _, e := range catalog.Entities() {
		m.createMarkedRecord(t, m.schema.Entity(e.Name), users.Items[0].ID)
	}
	var edits []crm.Request
	for _, v := range m.fields {
		edits = append(edits, m.failingEdit(t, v))
	}
	for batch := range slices.Chunk(edits, 100) {
		for i, outcome := range m.remote().Push(t, batch...) {
			if outcome.Kind != crm.Rejected {
				t.Fatalf("%+v: got %+v, want a rejection", batch[i].Ops, outcome)
			}
		}
	}
	m.fields = slices.DeleteFunc(m.fields, func(v *markedField) bool { // drop fields whose value was recomputed from records created later
		_, response := m.request("system", "GET", m.path(v.entity), "")
		return !strings.Contains(response, v.marker)
	})
	return m
}

// deadlineRecorder is a ResponseRecorder that accepts and ignores deadlines.
type deadlineRecorder struct{ *httptest.ResponseRecorder }

func (deadlineRecorder) SetReadDeadline(time.Time) error  { return nil }
func (deadlineRecorder) SetWriteDeadline(time.Time) error { return nil }

// request sends a request as actor and returns the status and the body.
func (m *permissionMatrix) request(actor, method, path, body string) (int, string) {
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+actor)
	w := deadlineRecorder{httptest.NewRecorder()}
	m.server.ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

func (m *permissionMatrix) do(t *testing.T, actor, method, path, body string, want int) string {
	t.Helper()
	status, response := m.request(actor, method, path, body)
	if status != want {
		t.Fatalf("%s %s %s: got %d %s, want %d", method, path, body, status, response, want)
	}
	return response
}

// createMarkedRecord creates a record of the entity with its required fields, then sets each other field
// that the business rules allow.
func (m *permissionMatrix) createMarkedRecord(t *testing.T, e *crm.Entity, owner string) {
	t.Helper()
	initialFields := api.Fields{"owner": owner}
	var optional []*markedField
	for _, f := range e.Fields {
		v := m.newMarkedField(e, f)
		switch {
		case f.Name == "owner" || f.ReadOnly || v.value == nil:
		case f.Required || f.Name == "last_name" || f.Immutable || f.Name == e.Parent:
			initialFields[f.Name] = v.value
			if v.marker != "" {
				m.fields = append(m.fields, v)
			}
		default:
			optional = append(optional, v)
		}
	}
	body, err := json.Marshal(initialFields)
	must(t, err)
	var result api.WriteResult
	must(t, json.Unmarshal([]byte(m.do(t, "system", "POST", "/api/v1/"+e.Name, string(body), 201)), &result))
	var record struct{ ID string }
	must(t, json.Unmarshal(result.Record, &record))
	id, err := crm.ParseRecordID(record.ID)
	must(t, err)
	m.ids[e.Name] = id
	for _, v := range optional {
		body, err := json.Marshal(api.Fields{v.field.Name: v.value})
		must(t, err)
		status, response := m.request("system", "PATCH", m.path(e), string(body))
		if v.inHistory = true; status == http.StatusOK && v.marker != "" && strings.Contains(response, v.marker) {
			m.fields = append(m.fields, v)
		}
	}
}

// failingEdit returns an edit of the field that the masters reject, so that its value appears in the review queue.
func (m *permissionMatrix) failingEdit(t *testing.T, v *markedField) crm.Request {
	t.Helper()
	parsed, err := v.field.ParseJSON(mustMarshal(v.value))
	must(t, err)
	id := m.ids[v.entity.Name]
	cells := []crm.Input{{Field: v.field.ID, Value: parsed}}
	return crm.Request{
		Actor:  "system",
		Intent: "test",
		Guards: []crm.Guard{{Kind: crm.GuardAbsent, Entity: v.entity.ID, Record: id}},
		Ops:    []crm.Op{{Kind: crm.OpPatch, Entity: v.entity.ID, Record: id, Cells: cells}},
	}
}

func (m *permissionMatrix) path(e *crm.Entity) string {
	return "/api/v1/" + e.Name + "/" + m.ids[e.Name].String()
}

// newMarkedField generates a value for a field, with a marker if the field's kind can hold one.
func (m *permissionMatrix) newMarkedField(e *crm.Entity, f *crm.Field) *markedField {
	m.valueCount++
	n, word := m.valueCount, "zq"
	for _, digit := range []int{n / 676, n / 26 % 26, n % 26} {
		word += strings.Repeat(string(rune('a'+digit)), 2) // doubled, because search tolerates one wrong letter
	}
	word += "x"
	if strings.HasPrefix(e.Name, "invoice") {
		n += 1_000_000 // the invoice must exceed its credit note
	}
	number := fmt.Sprint(7_100_000 + n)
	v := &markedField{entity: e, field: f, value: word, marker: word}
	fixedValues := map[string]any{"payment_term.days": 30, "web_form.form_fields": "last_name", "web_form.hourly_limit": 10,
		"exchange_rate.base": "EUR", "exchange_rate.currency": "USD", "share.entity": "account",
		"share.record": m.ids["account"].String(), "dismissed_duplicate.entity": "account",
		"dismissed_duplicate.record": m.ids["account"].String(), "dismissed_duplicate.other": m.ids["account"].String(),
		"account.territory": "lis", "lead.territory": "lis", "calendar.hours": "mon-fri 09:00-17:00",
		"saved_view.entity": "account", "saved_report.entity": "account", "favorite.entity": "account",
		"file.entity": "account", "file.record": m.ids["account"].String(), "mass_update.entity": "account",
		"favorite.record": m.ids["account"].String(), "favorite.user": "system",
		"follow.entity": "account", "follow.record": m.ids["account"].String(), "follow.user": "system",
		"return_order.status": "cancelled", // its order has shipped nothing
		"user.time_zone":      "Europe/Lisbon", "calendar.time_zone": "Europe/Lisbon", "report_schedule.dashboard": nil}
	if value, ok := fixedValues[e.Name+"."+f.Name]; ok {
		v.value, v.marker = value, ""
		return v
	}
	if f.Name == "site" {
		v.value, v.marker = "lisbon", ""
		return v
	}
	if e.Name == "report_schedule" && f.Name == "to" {
		v.value = word + "@example.org"
		return v
	}
	switch f.ElementKind() {
	case crm.Text, crm.Choice:
		if len(f.Options) > 0 {
			v.value, v.marker = f.Options[0].Value, ""
		} else if f.Max > 0 && f.Max < len(word) {
			v.value, v.marker = nil, ""
		}
	case crm.Choices:
		v.value = []string{word}
	case crm.Email:
		v.value = word + "@example.org"
	case crm.URL:
		v.value = "https://" + word + ".example"
	case crm.Phone:
		v.value, v.marker = "+351 2"+number, number
	case crm.Integer:
		v.value, v.marker = 7_100_000+n, number
	case crm.Decimal:
		if v.value, v.marker = number, number; f.Money {
			v.value = map[string]string{"amount": number, "currency": "EUR"}
		} else if f.Percent {
			v.value = "0." + number + "1" // reports drop a trailing zero
		}
	case crm.Date, crm.Instant:
		v.marker = time.Date(2200, 1, m.valueCount, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)
		if v.value = v.marker; f.Kind == crm.Instant {
			v.value = v.marker + "T08:00:00Z"
		}
	case crm.File:
		v.value, v.marker = "Ynl0ZXM=", ""
	case crm.Address:
		v.value = map[string]string{"city": word}
	case crm.Link:
		v.value, v.marker = nil, ""
		if id, ok := m.ids[f.Target]; ok && f.Target != e.Name {
			v.value = id.String()
		}
	default:
		v.value, v.marker = nil, ""
	}
	return v
}

// accessLevel returns the role's access level for an action, according to the permission records. Files
// inherit the level of the record that they are attached to, except that file lists cannot be exported and
// customers have no access to the files of staff.
func (m *permissionMatrix) accessLevel(role string, e *crm.Entity, f crm.FieldID) string {
	name := e.Name
	if name == "file" {
		if name = "account"; f == crm.PermissionExport || role == "customer" {
			return "none"
		}
	}
	permission, ok := m.permissions[role][name]
	if !ok {
		permission = m.permissions[role][crm.EveryEntity]
	}
	return valueIn(permission, f).Str()
}

func valueIn(op crm.Op, f crm.FieldID) crm.Value {
	i := slices.IndexFunc(op.Cells, func(c crm.Input) bool { return c.Field == f })
	if i < 0 {
		return crm.Value{}
	}
	return op.Cells[i].Value
}

// privateEntities lists the entities whose records are visible only to their owner, here the "sales" user.
var privateEntities = []string{
	"saved_view", "saved_report", "dashboard", "dashboard_card", "report_schedule",
	"favorite", "follow", "notification_state", "mass_update", "mass_update_part",
}

// isAllowed returns the expected result: whether the role may perform the action on the field of the
// entity's only record.
func (m *permissionMatrix) isAllowed(role string, v *markedField, action crm.FieldID) bool {
	if slices.Contains(privateEntities, v.entity.Name) && role != "sales" {
		return false
	}
	grantsAccess := func(l string) bool {
		if m.asServiceAccount && v.entity.Home == crm.HomeHeadOffice { // a service account has no site
			return l == "all"
		}
		return l != "" && l != "none" && (l != "own" || role == "sales" || m.portal != nil)
	}
	permission := m.permissions[role][v.entity.Name]
	if action == crm.PermissionEdit && v.entity.Scope == crm.ScopeCompany && len(permission.Cells) == 0 {
		return false // a wildcard does not change settings
	}
	hidden := !isFieldVisible(permission, v.field.Name)
	accessFields := []string{"email", "roles", "team", "site", "active"}
	controlsAccess := v.entity.Name == "user" && slices.Contains(accessFields, v.field.Name)
	readOnly := slices.Contains(valueIn(permission, crm.PermissionReadOnly).Set(), v.field.Name) || controlsAccess
	granted := grantsAccess(m.accessLevel(role, v.entity, crm.PermissionRead)) &&
		grantsAccess(m.accessLevel(role, v.entity, action))
	return granted && !hidden && (action != crm.PermissionEdit || !readOnly)
}

// inSchema reports whether the field is in the role's schema, even if the role cannot see any record that
// has it.
func (m *permissionMatrix) inSchema(role string, v *markedField) bool {
	read := m.accessLevel(role, v.entity, crm.PermissionRead)
	return read != "" && read != "none" && isFieldVisible(m.permissions[role][v.entity.Name], v.field.Name)
}

// isVisibleOption reports whether v names a setting that is an option of a field in the schema of a staff role.
func (m *permissionMatrix) isVisibleOption(role string, v *markedField) bool {
	if m.portal != nil || v.field.Name != "name" && v.field.Name != "code" {
		return false
	}
	return slices.ContainsFunc(m.schema.Entities, func(e *crm.Entity) bool {
		return slices.ContainsFunc(e.Fields, func(f *crm.Field) bool {
			return f.Source == v.entity.Name && m.inSchema(role, &markedField{entity: e, field: f})
		})
	})
}

// isFieldVisible reports whether the permission makes the field visible.
func isFieldVisible(permission crm.Op, field string) bool {
	allowlist := valueIn(permission, crm.PermissionVisibleFields).Set()
	return !slices.Contains(valueIn(permission, crm.PermissionHidden).Set(), field) && (len(allowlist) == 0 || slices.Contains(allowlist, field))
}

// portalChannels are the channels that are available to customers.
var portalChannels = []string{"get", "list", "expand", "schema", "fields", "filter", "sort", "search", "edit"}

// compare records a mismatch if a channel wrongly shows or hides a field.
func (m *permissionMatrix) compare(role, channel string, v *markedField, got, want bool) {
	want = want && (m.portal == nil || slices.Contains(portalChannels, channel))
	m.checkCount++
	if got == want {
		return
	}
	m.mismatchCount++
	m.mismatchesByChannel[channel]++
	if len(m.mismatches) < 60 {
		m.mismatches = append(m.mismatches, fmt.Sprintf("%s by %s: %s.%s shown: %v, want %v", channel, role, v.entity.Name, v.field.Name, got, want))
	}
}

// actor returns the user or the service account that has the role.
func (m *permissionMatrix) actor(role string) string {
	if m.asServiceAccount {
		return "service_account:" + strings.ReplaceAll(role, "_", "-")
	}
	return role + "@example.com"
}

// probe sends a request as the role, and records a mismatch for every marker in the response whose field
// the role may not read.
func (m *permissionMatrix) probe(role, channel, method, path, body string) (int, string) {
	actor := m.actor(role)
	if slices.Contains(m.leakyChannels, channel) {
		actor = "system"
	}
	request := func() (int, string) { return m.request(actor, method, path, body) }
	if m.portal != nil {
		request = func() (int, string) { return m.portal.request(method, "/portal"+path, body) }
	}
	status, response := request()
	response = volatilePattern.ReplaceAllString(response, "")
	for _, marker := range markerPattern.FindAllString(response, -1) {
		i := slices.IndexFunc(m.fields, func(v *markedField) bool { return v.marker == marker })
		if i < 0 || strings.Contains(path+body, marker) && status >= 400 { // an error may echo the request
			continue
		}
		v := m.fields[i]
		if m.portal != nil && v.entity.Name == "payment" && v.field.Name == "amount" { // the invoice shows the amount paid
			continue
		}
		if !m.isAllowed(role, v, crm.PermissionRead) && (channel != "schema" || !m.isVisibleOption(role, v)) {
			m.compare(role, channel, v, true, false)
		}
	}
	return status, response
}

// checkRoles checks every combination of role, entity, field, channel and action.
func (m *permissionMatrix) checkRoles(roles ...string) {
	for _, role := range roles {
		if len(m.mismatches) > 0 { // each role takes seconds, and the test has already failed
			return
		}
		_, schema := m.probe(role, "schema", "GET", "/api/v1/schema", "")
		var visibleSchema api.Schema
		_ = json.Unmarshal([]byte(schema), &visibleSchema) // stays empty if the role is denied
		for _, path := range []string{
			"/openapi.json", "/api/v1/recycle-bin",
			"/api/v1/duplicates?entity=account", "/api/v1/duplicates?entity=contact",
			"/api/v1/agenda", "/api/v1/views", "/api/v1/favorites", "/api/v1/follows",
			"/api/v1/notifications", "/api/v1/updates", "/api/v1/outbox",
			m.path(m.schema.Entity("account")) + "/overview",
			m.path(m.schema.Entity("contact")) + "/overview",
			m.path(m.schema.Entity("lead")) + "/matches",
			"/api/v1/merge", "/api/v1/reviews", "/api/v1/permission", "/api/v1/field?limit=1000",
		} {
			m.probe(role, path, "GET", path, "")
		}
		for entity := range m.ids {
			e := m.schema.Entity(entity)
			responses := map[string]string{}
			for channel, path := range map[string]string{
				"get":        m.path(e),
				"list":       "/api/v1/" + e.Name,
				"expand":     "/api/v1/" + e.Name + "?expand=*",
				"history":    m.path(e) + "/history",
				"review":     "/api/v1/reviews?limit=200&record=" + m.ids[e.Name].String(),
				"export":     "/api/v1/export?format=jsonl&entity=" + e.Name,
				"export csv": "/api/v1/export?entity=" + e.Name,
			} {
				var status int
				status, responses[channel] = m.probe(role, channel, "GET", path, "")
				if channel != "export" {
					continue
				}
				level := m.accessLevel(role, e, crm.PermissionExport)
				canExport := level != "" && level != "none" && m.accessLevel(role, e, crm.PermissionRead) != "none"
				if (status == http.StatusOK) != canExport {
					m.mismatches = append(m.mismatches, fmt.Sprintf("export of %s by %s: %d", e.Name, role, status))
				}
			}
			if m.portal == nil {
				responses["export parquet"] = m.exportParquet(m.actor(role), e)
			}
			i := slices.IndexFunc(visibleSchema.Entities, func(t api.EntitySchema) bool { return t.Name == e.Name })
			for _, v := range m.fields {
				if v.entity != e {
					continue
				}
				canRead := m.isAllowed(role, v, crm.PermissionRead)
				isField := func(f api.FieldSchema) bool { return f.Name == v.field.Name }
				listed := i >= 0 && slices.ContainsFunc(visibleSchema.Entities[i].Fields, isField)
				uploads := role == "customer" && e.Name == "file" // customers add files to their cases, but cannot query them
				m.compare(role, "schema", v, listed, uploads || m.inSchema(role, v))
				for channel, response := range responses {
					if channel == "history" && !v.inHistory {
						continue
					}
					isExport := strings.HasPrefix(channel, "export")
					want := canRead && (!isExport || m.isAllowed(role, v, crm.PermissionExport))
					m.compare(role, channel, v, strings.Contains(response, v.marker), want)
				}
				m.checkField(role, v, canRead)
				m.checkAnalyses(role, v)
			}
		}
	}
}

// checkField queries one field by its name and by its value.
func (m *permissionMatrix) checkField(role string, v *markedField, canRead bool) {
	e, f := v.entity, v.field
	request := func(channel, path string, q url.Values, wantSubstring string) {
		status, response := m.probe(role, channel, "GET", path+"?"+q.Encode(), "")
		if wantSubstring == "" {
			m.compare(role, channel, v, status == http.StatusOK, m.inSchema(role, v))
			return
		}
		m.compare(role, channel, v, status == http.StatusOK && strings.Contains(response, wantSubstring), canRead)
	}
	list := "/api/v1/" + e.Name
	request("fields", list, url.Values{"fields": {f.Name}}, v.marker)
	parsed, err := f.ParseJSON(mustMarshal(v.value))
	if err == nil && f.Kind != crm.Address && f.Kind != crm.Decimal && f.Kind != crm.Choices {
		request("filter", list, url.Values{"filter": {f.Name + " == " + query.Literal(parsed)}, "fields": {"id"}}, `"count":1`)
	}
	if f.Kind != crm.Address && f.Kind != crm.Choices {
		request("sort", list, url.Values{"sort": {f.Name}}, "")
		request("report", "/api/v1/reports", url.Values{"entity": {e.Name}, "group": {f.Name}}, v.marker)
	}
	if f.Kind == crm.Decimal || f.Kind == crm.Integer {
		sum := url.Values{"entity": {e.Name}, "measure": {"sum(" + f.Name + ")"}}
		if e.OptionSource || e.Name == "retention_rule" || e.Name == "dashboard_card" { // built-in records have values too
			sum.Set("group", "id")
		}
		request("sum", "/api/v1/reports", sum, v.marker)
	}
	if f.Kind == crm.Choices {
		request("tags", "/api/v1/tags", url.Values{"entity": {e.Name}, "field": {f.Name}}, v.marker)
	}
	if f.Search {
		request("search", "/api/v1/search", url.Values{"q": {v.marker}}, `"entity":"`+e.Name+`"`)
	}
	request("bin", "/api/v1/recycle-bin", url.Values{"entity": {e.Name}, "filter": {f.Name + " != null"}}, "")
	if !f.Immutable {
		status, _ := m.probe(role, "edit", "PATCH", m.path(e), string(mustMarshal(api.Fields{f.Name: v.value})))
		m.compare(role, "edit", v, status == http.StatusOK, m.isAllowed(role, v, crm.PermissionEdit))
	}
}

// analysesByEntity lists the analyses whose filter applies to an entity.
var analysesByEntity = map[string][]string{
	"order":       {"rfm", "clusters", "customer-value", "forecast"},
	"order_line":  {"rules", "suggestions/on-demand", "trends"},
	"opportunity": {"funnel"},
}

// checkAnalyses checks that analyses treat a hidden field as unknown. One record is too few for most results, so any
// other error about the request means that the field was found.
func (m *permissionMatrix) checkAnalyses(role string, v *markedField) {
	accepts := func(analysis string, q url.Values) bool {
		status, response := m.probe(role, analysis, "GET", "/api/v1/analytics/"+analysis+"?"+q.Encode(), "")
		if m.portal != nil && status == http.StatusBadRequest { // the portal has no such route, and reads the path as a record
			return false
		}
		return slices.Contains([]int{200, 400, 422}, status) && !strings.Contains(response, `"code":"unknown_`)
	}
	entity, field, visible := v.entity.Name, v.field.Name, m.inSchema(role, v)
	m.compare(role, "scores", v, accepts("scores", url.Values{"entity": {entity}, "fields": {field}, "outcome": {"has(created_at)"}}), visible)
	check := func(analysis, parameter, value string) { // the role must also see the fixed inputs of the analysis
		m.compare(role, analysis, v, accepts(analysis, url.Values{parameter: {value}}), visible && accepts(analysis, nil))
	}
	for _, analysis := range analysesByEntity[entity] {
		check(analysis, "filter", "has("+field+")")
	}
	if entity == "account" {
		check("clusters", "fields", field)
		check("rfm", "filter", "has(account."+field+")")
	}
}

func mustMarshal(v any) json.RawMessage {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return b
}

// Every way to read or edit a field enforces the permission records.
func TestPermissions_EnforcedOnEveryChannel(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("slow")
	}
	m := newPermissionMatrix(t)
	m.checkRoles("manager", "sales", "service", "billing", "shipping", "auditor", "data_protection")
	m.asServiceAccount = true
	m.checkRoles("billing", "shipping", "auditor", "data_protection")
	m.asServiceAccount = false
	for _, doc := range [][2]string{{"order", "open"}, {"invoice", "issued"}, {"credit_note", "issued"}} { // customers cannot see drafts
		m.do(t, "system", "PATCH", m.path(m.schema.Entity(doc[0])), fmt.Sprintf(`{"status":%q}`, doc[1]), 200)
	}
	m.portal = m.signedInCustomer(t, m.ids["contact"].String())
	m.checkRoles("customer")
	m.portal = nil
	t.Logf("%d fields with unique values, %d cells, %d mismatches", len(m.fields), m.checkCount, m.mismatchCount)
	for _, f := range m.mismatches {
		t.Error(f)
	}
	if len(m.fields) < 300 || m.checkCount < 25_000 {
		t.Error("the matrix covers too few fields or cells")
	}

	// The matrix detects a simulated leak in three channels, and reports no others.
	m.leakyChannels = []string{"history", "sum", "scores"}
	m.checkRoles("shipping")
	t.Logf("with a leak in %v: %v", m.leakyChannels, m.mismatchesByChannel)
	if m.mismatchesByChannel["history"] == 0 || m.mismatchesByChannel["sum"] == 0 || m.mismatchesByChannel["scores"] == 0 || len(m.mismatchesByChannel) != 3 {
		t.Errorf("got leaks %v, want only history, sum and scores", m.mismatchesByChannel)
	}
}

// A record that a user cannot see appears in no list, count or message. The accounts belong to the user,
// the user's team, the site's territory and another territory.
func TestPermissions_HideOtherUsersRecords(t *testing.T) {
	t.Parallel()
	levels := []string{"own", "team", "territory", "all"}
	var permissions []crm.Request
	for _, level := range levels {
		role := "sees " + level
		req := crm.Request{Actor: "system", Intent: "test", Ops: []crm.Op{{
			Kind:   crm.OpCreate,
			Entity: crm.EntityPermission,
			Record: catalog.PermissionID(role, "*"),
			Cells: []crm.Input{
				{Field: crm.PermissionRole, Value: crm.TextValue(role)},
				{Field: crm.PermissionEntity, Value: crm.TextValue("*")},
			},
		}}}
		for f := crm.PermissionRead; f <= crm.PermissionReveal; f++ {
			req.Ops[0].Cells = append(req.Ops[0].Cells, crm.Input{Field: f, Value: crm.ChoiceValue(level)})
		}
		if level == "all" {
			req.Ops[0].Cells[4].Value = crm.ChoiceValue("none") // denies one action, because the role would otherwise be unrestricted
		}
		permissions = append(permissions, req)
	}
	m := newRBACServer(t, permissions...)
	create := func(entity, fields string) string {
		var w api.WriteResult
		must(t, json.Unmarshal([]byte(m.do(t, "system", "POST", "/api/v1/"+entity, fields, 201)), &w))
		var r struct{ ID string }
		must(t, json.Unmarshal(w.Record, &r))
		return r.ID
	}
	m.do(t, "system", "POST", "/api/v1/territories", `{"code":"osl","name":"Oslo"}`, 201)
	m.do(t, "system", "POST", "/api/v1/sites", `{"name":"oslo","territories":["osl"]}`, 201)
	pushers := map[string]*servertest.Pusher{"lis": m.remote(), "osl": m.AddPusher(t, "oslo")}
	userByLevel := map[string]string{}
	for _, level := range levels {
		create("team", fmt.Sprintf(`{"name":%q}`, level))
		user := fmt.Sprintf(`{"name":"me","email":"%s@example.com","roles":["sees %s"],"team":"%s","site":"lisbon"}`,
			level, level, level)
		userByLevel[level] = create("user", user)
	}
	accounts := map[string]string{} // by the access level needed to see the account
	marker := map[string]string{"own": "zraaaa", "team": "zrbbbb", "territory": "zrcccc", "all": "zrdddd"}
	for _, level := range levels {
		teammate := create("user", fmt.Sprintf(`{"name":"mate","email":"mate-%s@example.com","team":"%s"}`, level, level))
		for requiredLevel, word := range marker {
			territory, owner := "lis", teammate
			switch requiredLevel {
			case "own":
				owner = userByLevel[level]
			case "territory":
				owner = userByLevel["all"]
			case "all":
				owner, territory = userByLevel["all"], "osl"
			}
			if level == "all" && requiredLevel != "own" && requiredLevel != "team" {
				owner = userByLevel["own"]
			}
			key := level + " " + requiredLevel
			account := fmt.Sprintf(`{"name":"%s for %s","owner":%q,"territory":%q,`+
				`"number_of_employees":1,"tags":["%s%s"],"phone":"+351 21 555 0199"}`,
				word, level, owner, territory, word, level)
			accounts[key] = create("account", account)
			accountID := accounts[key]
			contact := fmt.Sprintf(`{"last_name":"%s for %s","account":%q,"external_id":"%s %s"}`,
				word, level, accountID, word, level)
			person := create("contact", contact)
			order := create("order", fmt.Sprintf(`{"account":%q,"order_date":"2026-11-20","status":"open","description":"%s for %s"}`, accountID, word, level))
			create("order_line", fmt.Sprintf(`{"order":%q,"quantity":"1","description":"%s for %s"}`, order, word, level))
			task := fmt.Sprintf(
				`{"kind":"task","subject":"%s for %s","contact":%q,"at":"2026-11-20T10:00:00Z","due_date":"2026-11-22"}`,
				word, level, person)
			create("activity", task)
			create("favorite", fmt.Sprintf(`{"entity":"account","record":%q,"user":"%s@example.com","owner":%q}`, accountID, level, userByLevel[level]))
			deletedID := create("contact", fmt.Sprintf(`{"last_name":"%s for %s","account":%q}`, word, level, accountID))
			m.do(t, "system", "DELETE", "/api/v1/contact/"+deletedID, "", 200)
			duplicate := m.parseOps(fmt.Sprintf(`{"op":"create","entity":"contact","record":%q,"fields":{"last_name":"%s for %s","account":%q}},
				{"op":"patch","entity":"contact","record":%[1]q,"fields":%[5]s}`, crm.RecordID{}.Derive(key), word, level, accountID, contact))
			pushers[territory].Push(t, crm.Request{Actor: "system", Ops: duplicate})
		}
	}
	namePattern := regexp.MustCompile(`zr[a-d]{4} for (\w+)`)
	for i, level := range levels {
		want := []string{}
		for _, requiredLevel := range levels[:i+1] {
			want = append(want, marker[requiredLevel]+" for "+level)
		}
		channels := map[string]string{
			"search":    "/api/v1/search?limit=100&q=for+" + level,
			"bin":       "/api/v1/recycle-bin?limit=200",
			"review":    "/api/v1/reviews?limit=200",
			"agenda":    "/api/v1/agenda",
			"favorites": "/api/v1/favorites",
		}
		for _, entity := range []string{"account", "contact", "order", "order_line", "activity"} {
			channels["list "+entity] = "/api/v1/" + entity
			channels["export "+entity] = "/api/v1/export?format=jsonl&entity=" + entity
		}
		for _, entity := range []string{"contact", "order"} {
			channels["by customer "+entity] = "/api/v1/reports?entity=" + entity + "&group=account.name"
			channels["expand "+entity] = "/api/v1/" + entity + "?fields=account&expand=account"
		}
		for channel, path := range channels {
			_, response := m.request(level+"@example.com", "GET", path, "")
			got := []string{}
			for _, found := range namePattern.FindAllString(response, -1) {
				if strings.HasSuffix(found, " "+level) && !slices.Contains(got, found) {
					got = append(got, found)
				}
			}
			if slices.Sort(got); !slices.Equal(got, want) {
				t.Errorf("%s at access level %s: got %v, want %v\n%.600s", channel, level, got, want, response)
			}
		}
		byName := url.QueryEscape(`name.contains("for ` + level + `")`)
		byDescription := url.QueryEscape(`description.contains("for ` + level + `")`)
		reportPath := "/api/v1/reports?entity=account&measure=count,sum(number_of_employees)&filter=" + byName
		rfmPath := "/api/v1/analytics/rfm?as_of=2026-11-20&filter=" + byDescription
		listPath := "/api/v1/account?filter=" + byName
		for path, want := range map[string]string{
			reportPath: fmt.Sprintf(`"totals":[%d,%d]`, i+1, i+1),
			rfmPath:    fmt.Sprintf(`and found %d"`, i+1),
			listPath:   fmt.Sprintf(`"count":%d`, i+1),
		} {
			if _, response := m.request(level+"@example.com", "GET", path, ""); !strings.Contains(response, want) {
				t.Errorf("%s at access level %s: no %s in %s", path, level, want, response)
			}
		}
		for j, requiredLevel := range levels {
			for _, suffix := range []string{"", "/history", "/overview", "/sidebar"} {
				status, _ := m.request(level+"@example.com", "GET", "/api/v1/account/"+accounts[level+" "+requiredLevel]+suffix, "")
				if want := map[bool]int{true: 200, false: 404}[j <= i]; status != want {
					t.Errorf("account%s of %s at access level %s: %d, want %d", suffix, requiredLevel, level, status, want)
				}
			}
		}
	}
}

// A self-service customer sees only their own and their company's records, and can open a case.
func TestPermissions_Customer(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	create := func(actor, entity, fields string) string {
		var w api.WriteResult
		must(t, json.Unmarshal([]byte(m.do(t, actor, "POST", "/api/v1/"+entity, fields, 201)), &w))
		var r struct{ ID string }
		must(t, json.Unmarshal(w.Record, &r))
		return r.ID
	}
	people := map[string]string{}
	for _, company := range []string{"Acme", "Bolt"} {
		accountID := create("system", "account", fmt.Sprintf(`{"name":%q,"credit_limit":{"amount":"7","currency":"EUR"}}`, company))
		create("system", "order", fmt.Sprintf(`{"account":%q,"order_date":"2026-11-20","status":"open","ship_name":%q}`, accountID, company))
		for _, name := range []string{"Ana", "Rui"} {
			people[name+company] = create("system", "contact", fmt.Sprintf(`{"last_name":%q,"account":%q}`, name+company, accountID))
			create("system", "case", fmt.Sprintf(`{"subject":"%s%s asks","contact":%q}`, name, company, people[name+company]))
		}
	}
	ana := "customer:" + people["AnaAcme"]
	for path, want := range map[string]string{"account": "Acme", "contact": "AnaAcme", "order": "Acme", "case": "AnaAcme asks"} {
		response := m.do(t, ana, "GET", "/api/v1/"+path, "", 200)
		if !strings.Contains(response, `"`+want+`"`) || !strings.Contains(response, `"count":1}`) || strings.Contains(response, "credit_limit") {
			t.Errorf("%s: got %s, want only %q, without credit_limit", path, response, want)
		}
	}
	create(ana, "case", fmt.Sprintf(`{"subject":"Broken","contact":%q}`, people["AnaAcme"]))
	m.do(t, ana, "POST", "/api/v1/case", fmt.Sprintf(`{"subject":"Not mine","contact":%q}`, people["AnaBolt"]), 404)
	m.do(t, ana, "PATCH", "/api/v1/contact/"+people["AnaAcme"], `{"phone":"+351 21 555 0100"}`, 200)
	m.do(t, ana, "PATCH", "/api/v1/contact/"+people["RuiAcme"], `{"phone":"+351 21 555 0100"}`, 404)
	for path, status := range map[string]int{
		"/api/v1/contact/" + people["RuiAcme"]: 404, "/api/v1/lead": 404, "/api/v1/user": 404, "/api/v1/site": 404,
		"/api/v1/status": 403, "/api/v1/nodes": 403, "/api/v1/export?entity=order": 403, "/api/v1/backup": 403,
	} {
		m.do(t, ana, "GET", path, "", status)
	}
	m.do(t, "system", "DELETE", "/api/v1/contact/"+people["AnaAcme"], "", 200)
	m.do(t, ana, "GET", "/api/v1/order", "", 404)
}

// The change stream reports only records that the user can see.
func TestPermissions_FilterChangeStream(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	m.do(t, "system", "POST", "/api/v1/territories", `{"code":"osl","name":"Oslo"}`, 201)
	m.do(t, "system", "POST", "/api/v1/user", `{"name":"Ana","email":"ana@example.com","roles":["shipping"],"site":"lisbon"}`, 201)
	m.token = "ana@example.com"
	ana := m.listen(t, "/api/v1/changes", "")
	ana.want("ready {}")
	m.do(t, "system", "POST", "/api/v1/account", `{"name":"Far","territory":"osl"}`, 201)
	m.do(t, "system", "POST", "/api/v1/lead", `{"last_name":"Near","territory":"lis"}`, 201)
	m.do(t, "system", "POST", "/api/v1/account", `{"id":"`+acmeID+`","name":"Near","territory":"lis"}`, 201)
	if got := ana.next(); !strings.HasPrefix(got, `change {"entity":"account","id":"`+acmeID) {
		t.Errorf("got first event %s, want the visible account", got)
	}
}

// A user who loses access to a record gets one move-out event and nothing more. Other users get no event.
func TestPermissions_ChangeStreamReportsLostAccess(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	ids := map[string]string{}
	create := func(name, entity, fields string) {
		var w struct{ Record struct{ ID string } }
		must(t, json.Unmarshal([]byte(m.do(t, "system", "POST", "/api/v1/"+entity, fields, 201)), &w))
		ids[name] = w.Record.ID
	}
	m.do(t, "system", "POST", "/api/v1/territories", `{"code":"osl","name":"Oslo"}`, 201)
	create("ana", "user", `{"name":"Ana","email":"ana@example.com","roles":["sales"],"site":"lisbon"}`)
	m.do(t, "system", "POST", "/api/v1/sites", `{"name":"porto"}`, 201)
	create("rui", "user", `{"name":"Rui","email":"rui@example.com","roles":["sales"],"site":"porto"}`)
	create("moves", "account", `{"name":"Moves","territory":"lis"}`)
	create("person", "contact", fmt.Sprintf(`{"last_name":"Moves","account":%q}`, ids["moves"]))
	create("far", "account", fmt.Sprintf(`{"name":"Far","territory":"osl","owner":%q}`, ids["ana"]))
	create("shared", "account", `{"name":"Shared","territory":"osl"}`)
	create("share", "share", fmt.Sprintf(`{"entity":"account","record":%q,"user":%q}`, ids["shared"], ids["ana"]))
	m.token = "ana@example.com"
	ana := m.listen(t, "/api/v1/changes", "")
	ana.want("ready {}")
	m.token = "rui@example.com"
	rui := m.listen(t, "/api/v1/changes", "")
	rui.want("ready {}")
	wantMovedOut := func(name string) {
		t.Helper()
		got := ana.next()
		entity := "account"
		if name == "person" {
			entity = "contact"
		}
		wantPrefix := `change {"entity":"` + entity + `","id":"` + ids[name] + `"`
		if !strings.HasPrefix(got, wantPrefix) || !strings.HasSuffix(got, `,"moved_out":true}`) {
			t.Errorf("%s: got %s, want a move-out event", name, got)
		}
	}
	m.do(t, "system", "PATCH", "/api/v1/account/"+ids["moves"], `{"territory":"osl","rating":"hot"}`, 200)
	wantMovedOut("moves")
	wantMovedOut("person")
	m.do(t, "system", "PATCH", "/api/v1/account/"+ids["moves"], `{"rating":"cold"}`, 200)
	m.do(t, "system", "PATCH", "/api/v1/account/"+ids["far"], fmt.Sprintf(`{"owner":%q}`, ids["rui"]), 200)
	wantMovedOut("far")
	if got := rui.next(); !strings.HasPrefix(got, `change {"entity":"account","id":"`+ids["far"]) || strings.Contains(got, "moved_out") {
		t.Errorf("new owner: got first event %s, want the reassigned account", got)
	}
	m.do(t, "system", "DELETE", "/api/v1/share/"+ids["share"], "", 200)
	ana.want(`reload {"reason":"your permissions have changed"}`)
	ana.want("")
	m.token = "ana@example.com"
	ana = m.listen(t, "/api/v1/changes", "")
	ana.want("ready {}")
	m.do(t, "ana@example.com", "POST", "/api/v1/break-glass", `{"role":"service","reason":"Rui is ill"}`, 201)
	ana.want(`reload {"reason":"your permissions have changed"}`)
}

// Deactivating a user immediately ends their open streams and exports.
func TestPermissions_DeactivationEndsOpenRequests(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	m.do(t, "system", "POST", "/api/v1/user", `{"id":"`+acmeID+`","name":"Ana","email":"ana@example.com","roles":["manager"],"site":"lisbon"}`, 201)
	m.createMany(query.MaxLimit+1, "account", `{"name":"A%d","territory":"lis"}`)
	m.token = "ana@example.com"
	ana := m.listen(t, "/api/v1/changes?entity=contact", "")
	ana.want("ready {}")

	r := httptest.NewRequest("GET", "/api/v1/export?entity=account", nil)
	r.Header.Set("Authorization", "Bearer ana@example.com")
	w := &interruptingRecorder{deadlineRecorder: deadlineRecorder{httptest.NewRecorder()}, afterWrite: func() {
		m.do(t, "system", "PATCH", "/api/v1/user/"+acmeID, `{"active":false}`, 200)
	}}
	func() {
		defer func() {
			if p := recover(); p != http.ErrAbortHandler {
				t.Errorf("the export ended with %v", p)
			}
		}()
		m.server.ServeHTTP(w, r)
	}()
	if rows := strings.Count(w.Body.String(), "\n"); rows == 0 || rows > query.MaxLimit+1 {
		t.Errorf("exported %d rows, want only the first page", rows)
	}
	if got := ana.next(); !strings.HasPrefix(got, `ended {"code":"unauthorized"`) {
		t.Errorf("got event %s, want ended", got)
	}
	if got := ana.next(); got != "" {
		t.Errorf("got event %s, want the end of the stream", got)
	}
}

// An interruptingRecorder calls afterWrite once, after the first write.
type interruptingRecorder struct {
	deadlineRecorder
	afterWrite func()
}

func (w *interruptingRecorder) Write(b []byte) (int, error) {
	n, err := w.deadlineRecorder.Write(b)
	if w.afterWrite != nil {
		afterWrite := w.afterWrite
		w.afterWrite = nil
		afterWrite()
	}
	return n, err
}

// Routes that operate the node or expose all records require all permissions.
func TestPermissions_AdminRoutes(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	for _, role := range []string{"sales", "admin"} {
		m.do(t, "system", "POST", "/api/v1/user", fmt.Sprintf(`{"name":%q,"email":"%s@example.com","roles":[%q]}`, role, role, role), 201)
	}
	for _, r := range m.server.APIRoutes() {
		if r.Allow != httpapi.Admins {
			continue
		}
		path := strings.NewReplacer("{node}", "3", "{id}", "3").Replace(r.Path)
		status, response := m.request("sales@example.com", r.Method, path, "{}")
		if status != http.StatusForbidden || !strings.Contains(response, "ask an administrator") {
			t.Errorf("%s %s as a salesperson: got %d %s, want 403", r.Method, path, status, response)
		}
		status, response = m.request("admin@example.com", r.Method, path, "{}")
		if r.Has(httpapi.NeedsRecentLogin) != strings.Contains(response, `"code":"step_up_required"`) {
			t.Errorf("%s %s with an admin's token: %s", r.Method, path, response)
		} else if status == http.StatusForbidden && !r.Has(httpapi.NeedsRecentLogin) {
			t.Errorf("%s %s is forbidden for an admin: %s", r.Method, path, response)
		}
	}
}
