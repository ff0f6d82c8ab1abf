package httpapi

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
	"github.com/tradepost-crm/tradepost/store"
)

// A matrix is a test server with one record of every built-in entity. Each field has a unique value where
// possible, so that a response reveals which fields it came from. There is one user per role, all on the
// same team. The "sales" user owns all records.
type matrix struct {
	*site
	schema  *crm.Schema
	fields  []*marked
	ids     map[string]crm.RecordID // by entity
	rights  map[string]map[string]crm.Op
	forgets []string // channels that ignore the caller, to simulate a leak
	program bool     // send requests as a service account with the role, not as a user
	portal  *guest   // if set, send requests as this portal customer

	made         int // number of values generated
	cells, wrong int
	found        []string // the first mismatches
	leaks        map[string]int
}

// A markedField is a field with a unique value.
type marked struct {
	entity *crm.Entity
	field  *crm.Field
	value  any    // in the form that the API accepts
	mark   string // the part of value to search for in a response
	later  bool   // set after the record was created, so it appears in the history
}

// markers matches the marker of any field. random matches the parts of a response that vary between runs.
var (
	marks  = regexp.MustCompile(`zq[a-z]{6}x|7100\d{3}|22\d\d-\d\d-\d\d`)
	random = regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f-]{27}|"_?token":"[^"]*"|"next":"[^"]*"`)
)

// newRBACServer starts a test server with the built-in roles plus those in more, and a Lisbon site that
// holds all data. A bearer token is simply the actor's name.
func newRightsSite(t *testing.T, more ...crm.Request) *matrix {
	m := &matrix{ids: map[string]crm.RecordID{}, rights: map[string]map[string]crm.Op{}, leaks: map[string]int{}}
	m.site = newSite(t, func(c *setup) {
		c.Authenticate = func(h string) (string, error) { return strings.TrimPrefix(h, "Bearer "), nil }
	})
	for _, req := range append(catalog.Roles("system"), more...) {
		m.mustCommit(req)
		for _, op := range req.Ops {
			role, entity := op.Cells[0].Value.Str(), op.Cells[1].Value.Str()
			if m.rights[role] == nil {
				m.rights[role] = map[string]crm.Op{}
			}
			m.rights[role][entity] = op
		}
	}
	m.do(t, "system", "POST", "/api/v1/site", `{"name":"lisbon","territories":["lis"]}`, 201)
	return m
}

func newMatrix(t *testing.T) *matrix {
	m := newRightsSite(t)
	for role := range m.rights {
		m.do(t, "system", "POST", "/api/v1/user", fmt.Sprintf(`{"name":%q,"email":%q,"roles":[%q],"team":"north","site":"lisbon"}`, role, role+"@example.com", role), 201)
		m.do(t, "system", "POST", "/api/v1/connector", fmt.Sprintf(`{"name":%q,"roles":[%q],"site":"lisbon","token_hash":"none","until":%q}`, strings.ReplaceAll(role, "_", "-"), role, m.clock().AddDate(0, 0, 90).Format(time.RFC3339)), 201)
	}
	_, body := m.ask("system", "GET", `/api/v1/user?filter=name+%3D%3D+"sales"`, "")
	var users struct{ Items []struct{ ID string } }
	must(t, json.Unmarshal([]byte(body), &users))
	_, err := m.server.cfg.App.Read(t.Context(), app.Caller{Actor: "system"}, app.Local, func(rd *store.Reader) error { m.schema = rd.Schema(); return nil })
	must(t, err)
	for _, e := range catalog.Entities() {
		m.fill(t, m.schema.Entity(e.Name), users.Items[0].ID)
	}
	for _, v := range m.fields {
		m.refuse(t, v)
	}
	m.fields = slices.DeleteFunc(m.fields, func(v *marked) bool { // drop fields whose value was recomputed from records created later
		_, answer := m.ask("system", "GET", m.path(v.entity), "")
		return !strings.Contains(answer, v.mark)
	})
	return m
}

// deadlineRecorder is a ResponseRecorder that accepts and ignores deadlines.
type patient struct{ *httptest.ResponseRecorder }

func (patient) SetReadDeadline(time.Time) error  { return nil }
func (patient) SetWriteDeadline(time.Time) error { return nil }

// request sends a request as actor and returns the status and the body.
func (m *matrix) ask(actor, method, path, body string) (int, string) {
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+actor)
	w := patient{httptest.NewRecorder()}
	m.server.ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

func (m *matrix) do(t *testing.T, actor, method, path, body string, want int) string {
	t.Helper()
	status, answer := m.ask(actor, method, path, body)
	if status != want {
		t.Fatalf("%s %s %s: %d %s", method, path, body, status, answer)
	}
	return answer
}

// fill creates a record of the entity with its required fields, then sets each other field that the
// business rules allow.
func (m *matrix) fill(t *testing.T, e *crm.Entity, owner string) {
	t.Helper()
	first := api.Fields{"owner": owner}
	var rest []*marked
	for _, f := range e.Fields {
		v := m.valueOf(e, f)
		switch {
		case f.Name == "owner" || f.ReadOnly || v.value == nil:
		case f.Required || f.Immut || f.Name == e.Parent:
			first[f.Name] = v.value
			if v.mark != "" {
				m.fields = append(m.fields, v)
			}
		default:
			rest = append(rest, v)
		}
	}
	body, err := json.Marshal(first)
	must(t, err)
	var made api.Written
	must(t, json.Unmarshal([]byte(m.do(t, "system", "POST", "/api/v1/"+e.Name, string(body), 201)), &made))
	var record struct{ ID string }
	must(t, json.Unmarshal(made.Record, &record))
	id, err := crm.ParseRecordID(record.ID)
	must(t, err)
	m.ids[e.Name] = id
	for _, v := range rest {
		body, err := json.Marshal(api.Fields{v.field.Name: v.value})
		must(t, err)
		status, answer := m.ask("system", "PATCH", m.path(e), string(body))
		if v.later = true; status == http.StatusOK && v.mark != "" && strings.Contains(answer, v.mark) {
			m.fields = append(m.fields, v)
		}
	}
}

// rejectEdit makes the masters reject an edit of the field, so that its value appears in the review queue.
func (m *matrix) refuse(t *testing.T, v *marked) {
	t.Helper()
	parsed, err := v.field.ParseJSON(raw(v.value))
	must(t, err)
	id := m.ids[v.entity.Name]
	receipt, err := m.Commit(t.Context(), crm.Request{Actor: "system", Intent: "test", Guards: []crm.Guard{{Kind: crm.GuardAbsent, Entity: v.entity.ID, Record: id}},
		Ops: []crm.Op{{Kind: crm.OpPatch, Entity: v.entity.ID, Record: id, Cells: []crm.Input{{Field: v.field.ID, Value: parsed}}}}})
	must(t, err)
	if receipt.Outcome.Kind != crm.Rejected {
		t.Fatalf("%s.%s: %+v", v.entity.Name, v.field.Name, receipt.Outcome)
	}
}

func (m *matrix) path(e *crm.Entity) string {
	return "/api/v1/" + e.Name + "/" + m.ids[e.Name].String()
}

// valueOf returns a value for a field, with a marker if the field's kind can hold one.
func (m *matrix) valueOf(e *crm.Entity, f *crm.Field) *marked {
	m.made++
	n, word := m.made, "zq"
	for _, digit := range []int{n / 676, n / 26 % 26, n % 26} {
		word += strings.Repeat(string(rune('a'+digit)), 2) // doubled, because search tolerates one wrong letter
	}
	word += "x"
	number := fmt.Sprint(7_100_000 + n)
	v := &marked{entity: e, field: f, value: word, mark: word}
	known := map[string]any{"exchange_rate.base": "EUR", "exchange_rate.currency": "USD", "share.entity": "account", "share.record": m.ids["account"].String(), "distinction.entity": "account", "distinction.record": m.ids["account"].String(), "distinction.other": m.ids["account"].String(),
		"account.territory": "lis", "lead.territory": "lis", "calendar.hours": "mon-fri 09:00-17:00", "saved_view.entity": "account", "saved_report.entity": "account", "favourite.entity": "account", "file.entity": "account", "file.record": m.ids["account"].String(), "mass_update.entity": "account",
		"favourite.record": m.ids["account"].String(), "favourite.user": "system", "user.time_zone": "Europe/Lisbon", "calendar.time_zone": "Europe/Lisbon", "report_schedule.dashboard": nil}
	if value, ok := known[e.Name+"."+f.Name]; ok {
		v.value, v.mark = value, ""
		return v
	}
	if f.Name == "site" {
		v.value, v.mark = "lisbon", ""
		return v
	}
	if e.Name == "report_schedule" && f.Name == "to" {
		v.value = word + "@example.org"
		return v
	}
	switch f.Kind {
	case crm.Text, crm.Choice:
		if len(f.Options) > 0 {
			v.value, v.mark = f.Options[0].Value, ""
		} else if f.Max > 0 && f.Max < len(word) {
			v.value, v.mark = nil, ""
		}
	case crm.Choices:
		v.value = []string{word}
	case crm.Email:
		v.value = word + "@example.org"
	case crm.URL:
		v.value = "https://" + word + ".example"
	case crm.Phone:
		v.value, v.mark = "+351 2"+number, number
	case crm.Integer:
		v.value, v.mark = 7_100_000+n, number
	case crm.Decimal:
		if v.value, v.mark = number, number; f.Money {
			v.value = map[string]string{"amount": number, "currency": "EUR"}
		}
	case crm.Date, crm.Instant:
		v.mark = time.Date(2200, 1, n, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)
		if v.value = v.mark; f.Kind == crm.Instant {
			v.value = v.mark + "T08:00:00Z"
		}
	case crm.File:
		v.value, v.mark = "Ynl0ZXM=", ""
	case crm.Address:
		v.value = map[string]string{"city": word}
	case crm.Link:
		v.value, v.mark = nil, ""
		if id, ok := m.ids[f.Target]; ok && f.Target != e.Name {
			v.value = id.String()
		}
	default:
		v.value, v.mark = nil, ""
	}
	return v
}

// level returns the role's access level for an action, according to the permission records. Files inherit
// the level of the record that they are attached to, except that file lists cannot be exported and
// customers have no access to files.
func (m *matrix) level(role string, e *crm.Entity, f crm.FieldID) string {
	name := e.Name
	if strings.HasPrefix(name, "file") {
		if name = "account"; f == crm.RightExport || role == "customer" {
			return "none"
		}
	}
	right, ok := m.rights[role][name]
	if !ok {
		right = m.rights[role][crm.EveryEntity]
	}
	return valueIn(right, f).Str()
}

func valueIn(op crm.Op, f crm.FieldID) crm.Value {
	i := slices.IndexFunc(op.Cells, func(c crm.Input) bool { return c.Field == f })
	if i < 0 {
		return crm.Value{}
	}
	return op.Cells[i].Value
}

// private lists the entities whose records are visible only to their owner, here the "sales" user.
var private = []string{"saved_view", "saved_report", "dashboard", "dashboard_card", "report_schedule", "favourite", "mass_update", "mass_update_part"}

// may returns the expected result: whether the role may perform the action on the field of the entity's
// only record.
func (m *matrix) may(role string, v *marked, action crm.FieldID) bool {
	if slices.Contains(private, v.entity.Name) && role != "sales" {
		return false
	}
	reaches := func(l string) bool {
		return l != "" && l != "none" && (l != "own" || role == "sales" || m.portal != nil)
	}
	right := m.rights[role][v.entity.Name]
	hidden := !shows(right, v.field.Name)
	fixed := slices.Contains(valueIn(right, crm.RightFixed).Set(), v.field.Name) || v.entity.Name == "user" && slices.Contains([]string{"email", "roles", "team", "site", "active"}, v.field.Name)
	return reaches(m.level(role, v.entity, crm.RightRead)) && reaches(m.level(role, v.entity, action)) && !hidden && (action != crm.RightEdit || !fixed)
}

// inSchema reports whether the field is in the role's schema, even if the role cannot see any record that
// has it.
func (m *matrix) knows(role string, v *marked) bool {
	read := m.level(role, v.entity, crm.RightRead)
	return read != "" && read != "none" && shows(m.rights[role][v.entity.Name], v.field.Name)
}

// shows reports whether the permission makes the field visible.
func shows(right crm.Op, field string) bool {
	only := valueIn(right, crm.RightOnly).Set()
	return !slices.Contains(valueIn(right, crm.RightHidden).Set(), field) && (len(only) == 0 || slices.Contains(only, field))
}

// portalChannels are the channels that are available to customers.
var inPortal = []string{"get", "list", "expand", "schema", "fields", "filter", "sort", "search", "edit"}

// compare records a mismatch if a channel wrongly shows or hides a field.
func (m *matrix) agree(role, channel string, v *marked, got, want bool) {
	want = want && (m.portal == nil || slices.Contains(inPortal, channel))
	m.cells++
	if got == want {
		return
	}
	m.wrong++
	m.leaks[channel]++
	if len(m.found) < 60 {
		m.found = append(m.found, fmt.Sprintf("%s by %s: %s.%s shown: %v, want %v", channel, role, v.entity.Name, v.field.Name, got, want))
	}
}

// probe sends a request as the role, and records a mismatch for every marker in the response whose field
// the role may not read.
func (m *matrix) look(role, channel, method, path, body string) (int, string) {
	actor := role + "@example.com"
	if m.program {
		actor = "connector:" + strings.ReplaceAll(role, "_", "-")
	}
	if slices.Contains(m.forgets, channel) {
		actor = "system"
	}
	ask := func() (int, string) { return m.ask(actor, method, path, body) }
	if m.portal != nil {
		ask = func() (int, string) { return m.portal.ask(method, "/portal"+path, body) }
	}
	status, answer := ask()
	answer = random.ReplaceAllString(answer, "")
	for _, mark := range marks.FindAllString(answer, -1) {
		i := slices.IndexFunc(m.fields, func(v *marked) bool { return v.mark == mark })
		if i < 0 || strings.Contains(path+body, mark) && status >= 400 { // an error may echo the request
			continue
		}
		v := m.fields[i]
		if m.portal != nil && v.entity.Name == "payment" && v.field.Name == "amount" { // the invoice shows the amount paid
			continue
		}
		if !m.may(role, v, crm.RightRead) {
			m.agree(role, channel, v, true, false)
		}
	}
	return status, answer
}

// run checks every combination of role, entity, field, channel and action.
func (m *matrix) run(roles ...string) {
	for _, role := range roles {
		_, schema := m.look(role, "schema", "GET", "/api/v1/schema", "")
		var text api.SchemaText
		json.Unmarshal([]byte(schema), &text)
		for _, path := range []string{"/openapi.json", "/api/v1/bin", "/api/v1/duplicates?entity=account", "/api/v1/duplicates?entity=contact", "/api/v1/agenda", "/api/v1/views", "/api/v1/favourites", "/api/v1/outbox",
			m.path(m.schema.Entity("account")) + "/overview", m.path(m.schema.Entity("contact")) + "/overview", m.path(m.schema.Entity("lead")) + "/likenesses", "/api/v1/merge", "/api/v1/attention", "/api/v1/right", "/api/v1/field?limit=1000"} {
			m.look(role, path, "GET", path, "")
		}
		for entity := range m.ids {
			e := m.schema.Entity(entity)
			whole := map[string]string{}
			for channel, path := range map[string]string{"get": m.path(e), "list": "/api/v1/" + e.Name, "expand": "/api/v1/" + e.Name + "?expand=*", "history": m.path(e) + "/history", "attention": "/api/v1/attention?limit=200&record=" + m.ids[e.Name].String(),
				"export": "/api/v1/export?format=jsonl&entity=" + e.Name, "export csv": "/api/v1/export?entity=" + e.Name} {
				var status int
				status, whole[channel] = m.look(role, channel, "GET", path, "")
				if level := m.level(role, e, crm.RightExport); channel == "export" && (status == http.StatusOK) != (level != "" && level != "none" && m.level(role, e, crm.RightRead) != "none") {
					m.found = append(m.found, fmt.Sprintf("export of %s by %s: %d", e.Name, role, status))
				}
			}
			i := slices.IndexFunc(text.Entities, func(t api.EntityText) bool { return t.Name == e.Name })
			for _, v := range m.fields {
				if v.entity != e {
					continue
				}
				reads := m.may(role, v, crm.RightRead)
				m.agree(role, "schema", v, i >= 0 && slices.ContainsFunc(text.Entities[i].Fields, func(f api.FieldText) bool { return f.Name == v.field.Name }), m.knows(role, v))
				for channel, answer := range whole {
					if channel == "history" && !v.later {
						continue
					}
					m.agree(role, channel, v, strings.Contains(answer, v.mark), reads && (!strings.HasPrefix(channel, "export") || m.may(role, v, crm.RightExport)))
				}
				m.each(role, v, reads)
			}
		}
	}
}

// checkField queries one field by its name and by its value.
func (m *matrix) each(role string, v *marked, reads bool) {
	e, f := v.entity, v.field
	ask := func(channel, path string, q url.Values, sign string) {
		status, answer := m.look(role, channel, "GET", path+"?"+q.Encode(), "")
		if sign == "" {
			m.agree(role, channel, v, status == http.StatusOK, m.knows(role, v))
			return
		}
		m.agree(role, channel, v, status == http.StatusOK && strings.Contains(answer, sign), reads)
	}
	list := "/api/v1/" + e.Name
	ask("fields", list, url.Values{"fields": {f.Name}}, v.mark)
	parsed, err := f.ParseJSON(raw(v.value))
	if err == nil && f.Kind != crm.Address && f.Kind != crm.Decimal && f.Kind != crm.Choices {
		ask("filter", list, url.Values{"filter": {f.Name + " == " + query.Literal(parsed)}, "fields": {"id"}}, `"count":1`)
	}
	if f.Kind != crm.Address && f.Kind != crm.Choices {
		ask("sort", list, url.Values{"sort": {f.Name}}, "")
		ask("report", "/api/v1/reports", url.Values{"entity": {e.Name}, "group": {f.Name}}, v.mark)
	}
	if f.Kind == crm.Decimal || f.Kind == crm.Integer {
		ask("sum", "/api/v1/reports", url.Values{"entity": {e.Name}, "measure": {"sum(" + f.Name + ")"}}, v.mark)
	}
	if f.Kind == crm.Choices {
		ask("tags", "/api/v1/tags", url.Values{"entity": {e.Name}, "field": {f.Name}}, v.mark)
	}
	if f.Search {
		ask("search", "/api/v1/search", url.Values{"q": {v.mark}}, `"entity":"`+e.Name+`"`)
	}
	ask("bin", "/api/v1/bin", url.Values{"entity": {e.Name}, "filter": {f.Name + " != null"}}, "")
	if !f.Immut {
		status, _ := m.look(role, "edit", "PATCH", m.path(e), string(raw(api.Fields{f.Name: v.value})))
		m.agree(role, "edit", v, status == http.StatusOK, m.may(role, v, crm.RightEdit))
	}
}

func raw(v any) json.RawMessage {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return b
}

// Every way to read or edit a field enforces the permission records.
func TestRights_EveryChannelAgrees(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	m := newMatrix(t)
	m.run("manager", "sales", "service", "billing", "shipping", "auditor", "data_protection")
	m.program = true
	m.run("billing", "shipping", "auditor", "data_protection")
	m.program = false
	for _, paper := range [][2]string{{"order", "open"}, {"invoice", "issued"}, {"credit_note", "issued"}} { // customers cannot see drafts
		m.do(t, "system", "PATCH", m.path(m.schema.Entity(paper[0])), fmt.Sprintf(`{"status":%q}`, paper[1]), 200)
	}
	m.portal = m.customer(t, m.ids["contact"].String())
	m.run("customer")
	m.portal = nil
	t.Logf("%d fields with unique values, %d cells, %d mismatches", len(m.fields), m.cells, m.wrong)
	for _, f := range m.found {
		t.Error(f)
	}
	if len(m.fields) < 300 || m.cells < 25_000 {
		t.Error("the matrix covers too few fields or cells")
	}

	// The matrix detects a simulated leak in two channels, and reports no others.
	m.forgets = []string{"history", "sum"}
	m.run("shipping")
	t.Logf("with a leak in %v: %v", m.forgets, m.leaks)
	if m.leaks["history"] == 0 || m.leaks["sum"] == 0 || len(m.leaks) != 2 {
		t.Errorf("got leaks %v, want only history and sum", m.leaks)
	}
}

// A record that a user cannot see appears in no list, count or message. The accounts belong to the user,
// the user's team, the site's territory and another territory.
func TestRights_RecordsOfOthers(t *testing.T) {
	levels := []string{"own", "team", "territory", "all"}
	var rights []crm.Request
	for _, level := range levels {
		req := crm.Request{Actor: "system", Intent: "test", Ops: []crm.Op{{Kind: crm.OpCreate, Entity: crm.EntityRight, Record: catalog.RightID("sees "+level, "*"), Cells: []crm.Input{
			{Field: crm.RightRole, Value: crm.TextValue("sees " + level)}, {Field: crm.RightEntity, Value: crm.TextValue("*")}}}}}
		for f := crm.RightRead; f <= crm.RightReveal; f++ {
			req.Ops[0].Cells = append(req.Ops[0].Cells, crm.Input{Field: f, Value: crm.ChoiceValue(level)})
		}
		if level == "all" {
			req.Ops[0].Cells[4].Value = crm.ChoiceValue("none") // otherwise no permission would be restricted
		}
		rights = append(rights, req)
	}
	m := newRightsSite(t, rights...)
	made := func(entity, fields string) string {
		var w api.Written
		must(t, json.Unmarshal([]byte(m.do(t, "system", "POST", "/api/v1/"+entity, fields, 201)), &w))
		var r struct{ ID string }
		must(t, json.Unmarshal(w.Record, &r))
		return r.ID
	}
	made("territory", `{"code":"osl","name":"Oslo"}`)
	me := map[string]string{}
	for _, level := range levels {
		me[level] = made("user", fmt.Sprintf(`{"name":"me","email":"%s@example.com","roles":["sees %s"],"team":"%s","site":"lisbon"}`, level, level, level))
	}
	accounts := map[string]string{} // by the access level needed to see the account
	mark := map[string]string{"own": "zraaaa", "team": "zrbbbb", "territory": "zrcccc", "all": "zrdddd"}
	for _, level := range levels {
		mate := made("user", fmt.Sprintf(`{"name":"mate","email":"mate-%s@example.com","team":"%s"}`, level, level))
		for of, word := range mark {
			territory, owner := "lis", mate
			switch of {
			case "own":
				owner = me[level]
			case "territory":
				owner = me["all"]
			case "all":
				owner, territory = me["all"], "osl"
			}
			if level == "all" && of != "own" && of != "team" {
				owner = me["own"]
			}
			key := level + " " + of
			accounts[key] = made("account", fmt.Sprintf(`{"name":"%s for %s","owner":%q,"territory":%q,"number_of_employees":1,"tags":["%s%s"],"phone":"+351 21 555 0199"}`, word, level, owner, territory, word, level))
			at := accounts[key]
			person := made("contact", fmt.Sprintf(`{"last_name":"%s for %s","account":%q,"external_id":"%s %s"}`, word, level, at, word, level))
			order := made("order", fmt.Sprintf(`{"account":%q,"order_date":"2026-11-20","description":"%s for %s"}`, at, word, level))
			made("order_line", fmt.Sprintf(`{"order":%q,"quantity":"1","description":"%s for %s"}`, order, word, level))
			made("activity", fmt.Sprintf(`{"kind":"task","subject":"%s for %s","contact":%q,"at":"2026-11-20T10:00:00Z","due_date":"2026-11-22"}`, word, level, person))
			made("favourite", fmt.Sprintf(`{"entity":"account","record":%q,"user":"%s@example.com","owner":%q}`, at, level, me[level]))
			gone := made("contact", fmt.Sprintf(`{"last_name":"%s for %s","account":%q}`, word, level, at))
			m.do(t, "system", "DELETE", "/api/v1/contact/"+gone, "", 200)
			m.ask("system", "POST", "/api/v1/contact", fmt.Sprintf(`{"last_name":"%s for %s","account":%q,"external_id":"%s %s"}`, word, level, at, word, level)) // rejected as a duplicate
		}
	}
	shown := regexp.MustCompile(`zr[a-d]{4} for (\w+)`)
	for i, level := range levels {
		want := []string{}
		for _, of := range levels[:i+1] {
			want = append(want, mark[of]+" for "+level)
		}
		channels := map[string]string{"search": "/api/v1/search?limit=100&q=for+" + level, "bin": "/api/v1/bin?limit=200", "attention": "/api/v1/attention?limit=200", "agenda": "/api/v1/agenda",
			"favourites": "/api/v1/favourites"}
		for _, entity := range []string{"account", "contact", "order", "order_line", "activity"} {
			channels["list "+entity] = "/api/v1/" + entity
			channels["export "+entity] = "/api/v1/export?format=jsonl&entity=" + entity
		}
		for _, entity := range []string{"contact", "order"} {
			channels["by customer "+entity] = "/api/v1/reports?entity=" + entity + "&group=account.name"
			channels["expand "+entity] = "/api/v1/" + entity + "?fields=account&expand=account"
		}
		for channel, path := range channels {
			_, answer := m.ask(level+"@example.com", "GET", path, "")
			got := []string{}
			for _, found := range shown.FindAllString(answer, -1) {
				if strings.HasSuffix(found, " "+level) && !slices.Contains(got, found) {
					got = append(got, found)
				}
			}
			if slices.Sort(got); !slices.Equal(got, want) {
				t.Errorf("%s at access level %s: got %v, want %v\n%.600s", channel, level, got, want, answer)
			}
		}
		for path, want := range map[string]string{
			"/api/v1/reports?entity=account&measure=count,sum(number_of_employees)&filter=" + url.QueryEscape(`name.contains("for `+level+`")`): fmt.Sprintf(`"totals":[%d,%d]`, i+1, i+1),
			"/api/v1/account?filter=" + url.QueryEscape(`name.contains("for `+level+`")`):                                                       fmt.Sprintf(`"count":%d`, i+1),
		} {
			if _, answer := m.ask(level+"@example.com", "GET", path, ""); !strings.Contains(answer, want) {
				t.Errorf("%s at access level %s: no %s in %s", path, level, want, answer)
			}
		}
		for j, of := range levels {
			for _, rest := range []string{"", "/history", "/overview", "/annex"} {
				status, _ := m.ask(level+"@example.com", "GET", "/api/v1/account/"+accounts[level+" "+of]+rest, "")
				if want := map[bool]int{true: 200, false: 404}[j <= i]; status != want {
					t.Errorf("account%s of %s at access level %s: %d, want %d", rest, of, level, status, want)
				}
			}
		}
	}
}

// A self-service customer sees only their own and their company's records, and can open a case.
func TestRights_Customer(t *testing.T) {
	m := newRightsSite(t)
	made := func(actor, entity, fields string) string {
		var w api.Written
		must(t, json.Unmarshal([]byte(m.do(t, actor, "POST", "/api/v1/"+entity, fields, 201)), &w))
		var r struct{ ID string }
		must(t, json.Unmarshal(w.Record, &r))
		return r.ID
	}
	people := map[string]string{}
	for _, company := range []string{"Acme", "Bolt"} {
		at := made("system", "account", fmt.Sprintf(`{"name":%q,"credit_limit":{"amount":"7","currency":"EUR"}}`, company))
		made("system", "order", fmt.Sprintf(`{"account":%q,"order_date":"2026-11-20","status":"open","ship_name":%q}`, at, company))
		for _, name := range []string{"Ana", "Rui"} {
			people[name+company] = made("system", "contact", fmt.Sprintf(`{"last_name":%q,"account":%q}`, name+company, at))
			made("system", "case", fmt.Sprintf(`{"subject":"%s%s asks","contact":%q}`, name, company, people[name+company]))
		}
	}
	ana := "customer:" + people["AnaAcme"]
	for path, want := range map[string]string{"account": "Acme", "contact": "AnaAcme", "order": "Acme", "case": "AnaAcme asks"} {
		answer := m.do(t, ana, "GET", "/api/v1/"+path, "", 200)
		if !strings.Contains(answer, `"`+want+`"`) || !strings.Contains(answer, `"count":1}`) || strings.Contains(answer, "credit_limit") {
			t.Errorf("%s: %s", path, answer)
		}
	}
	made(ana, "case", fmt.Sprintf(`{"subject":"Broken","contact":%q}`, people["AnaAcme"]))
	m.do(t, ana, "POST", "/api/v1/case", fmt.Sprintf(`{"subject":"Not mine","contact":%q}`, people["AnaBolt"]), 404)
	m.do(t, ana, "PATCH", "/api/v1/contact/"+people["AnaAcme"], `{"phone":"+351 21 555 0100"}`, 200)
	m.do(t, ana, "PATCH", "/api/v1/contact/"+people["RuiAcme"], `{"phone":"+351 21 555 0100"}`, 404)
	for path, status := range map[string]int{"/api/v1/contact/" + people["RuiAcme"]: 404, "/api/v1/lead": 404, "/api/v1/user": 404, "/api/v1/site": 404, "/api/v1/status": 403, "/api/v1/nodes": 403, "/api/v1/export?entity=order": 403, "/api/v1/backup": 403} {
		m.do(t, ana, "GET", path, "", status)
	}
	m.do(t, "system", "DELETE", "/api/v1/contact/"+people["AnaAcme"], "", 200)
	m.do(t, ana, "GET", "/api/v1/order", "", 404)
}

// The change stream reports only records that the user can see.
func TestRights_Changes(t *testing.T) {
	m := newRightsSite(t)
	m.do(t, "system", "POST", "/api/v1/territory", `{"code":"osl","name":"Oslo"}`, 201)
	m.do(t, "system", "POST", "/api/v1/user", `{"name":"Ana","email":"ana@example.com","roles":["shipping"],"site":"lisbon"}`, 201)
	m.token = "ana@example.com"
	ana := m.listen(t, "/api/v1/changes", "")
	ana.want("ready {}")
	m.do(t, "system", "POST", "/api/v1/account", `{"name":"Far","territory":"osl"}`, 201)
	m.do(t, "system", "POST", "/api/v1/lead", `{"last_name":"Near","territory":"lis"}`, 201)
	m.do(t, "system", "POST", "/api/v1/account", `{"id":"`+acme+`","name":"Near","territory":"lis"}`, 201)
	if got := ana.next(); !strings.HasPrefix(got, `change {"entity":"account","id":"`+acme) {
		t.Errorf("got first event %s, want the visible account", got)
	}
}

// A user who loses access to a record gets one move-out event and nothing more. Other users get no event.
func TestRights_ChangesThatTakeAway(t *testing.T) {
	m := newRightsSite(t)
	ids := map[string]string{}
	made := func(name, entity, fields string) {
		var w struct{ Record struct{ ID string } }
		must(t, json.Unmarshal([]byte(m.do(t, "system", "POST", "/api/v1/"+entity, fields, 201)), &w))
		ids[name] = w.Record.ID
	}
	made("oslo", "territory", `{"code":"osl","name":"Oslo"}`)
	made("ana", "user", `{"name":"Ana","email":"ana@example.com","roles":["sales"],"site":"lisbon"}`)
	made("rui", "user", `{"name":"Rui","email":"rui@example.com","roles":["sales"]}`)
	made("moves", "account", `{"name":"Moves","territory":"lis"}`)
	made("person", "contact", fmt.Sprintf(`{"last_name":"Moves","account":%q}`, ids["moves"]))
	made("far", "account", fmt.Sprintf(`{"name":"Far","territory":"osl","owner":%q}`, ids["ana"]))
	made("shared", "account", `{"name":"Shared","territory":"osl"}`)
	made("share", "share", fmt.Sprintf(`{"entity":"account","record":%q,"user":%q}`, ids["shared"], ids["ana"]))
	m.token = "ana@example.com"
	ana := m.listen(t, "/api/v1/changes", "")
	ana.want("ready {}")
	m.token = "rui@example.com"
	rui := m.listen(t, "/api/v1/changes", "")
	rui.want("ready {}")
	gone := func(name string) {
		t.Helper()
		got := ana.next()
		if entity := map[bool]string{true: "contact", false: "account"}[name == "person"]; !strings.HasPrefix(got, `change {"entity":"`+entity+`","id":"`+ids[name]+`"`) || !strings.HasSuffix(got, `,"left":true}`) {
			t.Errorf("%s: %s", name, got)
		}
	}
	m.do(t, "system", "PATCH", "/api/v1/account/"+ids["moves"], `{"territory":"osl","rating":"hot"}`, 200)
	gone("moves")
	gone("person")
	m.do(t, "system", "PATCH", "/api/v1/account/"+ids["moves"], `{"rating":"cold"}`, 200)
	m.do(t, "system", "PATCH", "/api/v1/account/"+ids["far"], fmt.Sprintf(`{"owner":%q}`, ids["rui"]), 200)
	gone("far")
	if got := rui.next(); !strings.HasPrefix(got, `change {"entity":"account","id":"`+ids["far"]) || strings.Contains(got, "left") {
		t.Errorf("new owner: got first event %s, want the reassigned account", got)
	}
	m.do(t, "system", "DELETE", "/api/v1/share/"+ids["share"], "", 200)
	ana.want(`reload {"reason":"your permissions have changed"}`)
	ana.want("")
	m.token = "ana@example.com"
	ana = m.listen(t, "/api/v1/changes", "")
	ana.want("ready {}")
	m.do(t, "ana@example.com", "POST", "/api/v1/emergencies", `{"role":"service","reason":"Rui is ill"}`, 201)
	ana.want(`reload {"reason":"your permissions have changed"}`)
}

// Deactivating a user immediately ends their open streams and exports.
func TestRights_Ended(t *testing.T) {
	m := newRightsSite(t)
	m.do(t, "system", "POST", "/api/v1/user", `{"id":"`+acme+`","name":"Ana","email":"ana@example.com","roles":["manager"],"site":"lisbon"}`, 201)
	for i := range query.MaxLimit + 1 {
		m.do(t, "system", "POST", "/api/v1/account", fmt.Sprintf(`{"name":"A%d","territory":"lis"}`, i), 201)
	}
	m.token = "ana@example.com"
	ana := m.listen(t, "/api/v1/changes?entity=contact", "")
	ana.want("ready {}")

	r := httptest.NewRequest("GET", "/api/v1/export?entity=account", nil)
	r.Header.Set("Authorization", "Bearer ana@example.com")
	w := &interrupted{patient: patient{httptest.NewRecorder()}, by: func() {
		m.do(t, "system", "PATCH", "/api/v1/user/"+acme, `{"active":false}`, 200)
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

// interrupted calls afterWrite once, after the first write.
type interrupted struct {
	patient
	by func()
}

func (w *interrupted) Write(b []byte) (int, error) {
	n, err := w.patient.Write(b)
	if w.by != nil {
		by := w.by
		w.by = nil
		by()
	}
	return n, err
}

// Routes that operate the node or expose all records require all permissions.
func TestRights_TheNodeItself(t *testing.T) {
	m := newRightsSite(t)
	for _, role := range []string{"sales", "admin"} {
		m.do(t, "system", "POST", "/api/v1/user", fmt.Sprintf(`{"name":%q,"email":"%s@example.com","roles":[%q]}`, role, role, role), 201)
	}
	for _, r := range m.server.routes() {
		if r.allow != admins {
			continue
		}
		path := strings.NewReplacer("{node}", "3", "{id}", "3").Replace(r.path)
		if status, answer := m.ask("sales@example.com", r.method, path, "{}"); status != http.StatusForbidden || !strings.Contains(answer, "ask an administrator") {
			t.Errorf("%s %s: %d %s", r.method, path, status, answer)
		}
		status, answer := m.ask("admin@example.com", r.method, path, "{}")
		if r.has(recentLogin) != strings.Contains(answer, `"code":"step_up_required"`) {
			t.Errorf("%s %s with an admin's token: %s", r.method, path, answer)
		} else if status == http.StatusForbidden && !r.has(recentLogin) {
			t.Errorf("%s %s for an admin: %s", r.method, path, answer)
		}
	}
}
