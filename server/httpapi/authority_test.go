package httpapi_test

import (
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

// A twoTerritories is a master with the admin Ana, and one account each in Lisbon and Oslo.
type twoTerritories struct {
	*permissionMatrix
	t    *testing.T
	sink *smtpsink.Sink
	ana  string // the ID of the user
}

const anaEmail = "ana@example.com"

func newTwoTerritories(t *testing.T) *twoTerritories {
	m := &twoTerritories{permissionMatrix: newRBACServer(t), t: t, sink: smtpsink.New(t, nil, false, nil)}
	m.setMailServer(m.sink.Addr)
	m.editAt(testNodeID, "system", "create", "territory", "", api.Fields{"code": "osl", "name": "Oslo"})
	m.ana = m.create(t, "system", "user", `{"name":"Ana","email":%q,"roles":["admin"],"site":"lisbon"}`, anaEmail)
	m.create(t, "system", "account", `{"name":"Near","territory":"lis"}`)
	m.create(t, "system", "account", `{"name":"Far","territory":"osl"}`)
	return m
}

// ops returns an edit that is based on the current version of its record.
func (m *twoTerritories) ops(verb, entity, id string, fields api.Fields) []crm.Op {
	op := crm.OpJSON{Op: verb, Entity: entity, Record: id, Fields: map[string]json.RawMessage{}}
	for name, raw := range fields.JSON() {
		op.Fields[name] = raw
	}
	ops := m.parseOps(string(mustMarshal(op)))
	return ops
}

// editAt applies an edit that the node sent in the name of the actor, and returns the record's ID.
func (m *twoTerritories) editAt(node crm.NodeID, actor, verb, entity, id string, fields api.Fields) string {
	m.t.Helper()
	if id == "" {
		id = m.App().NewID().String()
	}
	req, commit := crm.Request{Actor: actor, Intent: "test", Ops: m.ops(verb, entity, id, fields)}, m.mustCommit
	if node == lisbonBranch {
		commit = m.push
	}
	if out := commit(req); out.Kind != crm.Accepted {
		m.t.Fatalf("%s %s: %+v", verb, entity, out)
	}
	return id
}

// schedule creates a report of all account names and its schedule, and returns their IDs.
func (m *twoTerritories) schedule(node crm.NodeID, actor string) (report, schedule string) {
	byName := api.Fields{"name": "Accounts", "entity": "account", "group": "name", "measure": "count", "shared": true}
	report = m.editAt(node, actor, "create", "saved_report", "", byName)
	daily := api.Fields{"report": report, "every": "day", "to": "x@example.com", "format": "csv", "node": testNodeID}
	return report, m.editAt(node, actor, "create", "report_schedule", "", daily)
}

// wantMailed checks which accounts the next day's emails name.
func (m *twoTerritories) wantMailed(want ...string) {
	m.t.Helper()
	m.advance(24 * time.Hour)
	must(m.t, m.server.Config().Reports.SendDue(m.t.Context(), map[crm.RecordID]time.Time{}))
	var got []string
	for m.sink.UnreadCount() > 0 {
		for _, encoded := range m.sink.Next(m.t).Files {
			file, err := base64.StdEncoding.DecodeString(encoded)
			must(m.t, err)
			got = append(got, slices.DeleteFunc([]string{"Far", "Near"}, func(name string) bool { return !strings.Contains(string(file), name) })...)
		}
	}
	if !slices.Equal(got, want) {
		m.t.Errorf("the emails name the accounts %q, want %q", got, want)
	}
}

// A report that was scheduled at a branch has only that branch's territories, whoever the branch claims to be.
func TestSchedule_LimitedToAuthoringBranch(t *testing.T) {
	t.Parallel()
	for _, actor := range []string{anaEmail, "admin", app.ClusterActor} {
		t.Run(actor, func(t *testing.T) {
			m := newTwoTerritories(t)
			m.schedule(lisbonBranch, actor)
			m.wantMailed("Near")
			m.wantMailed("Near") // the master has now edited the schedule to record the run
			m.editAt(testNodeID, "system", "patch", "node", m.branchRecord(), api.Fields{"status": "removed"})
			m.wantMailed()
		})
	}
}

// A branch cannot redirect a schedule of head office, even in the name of its author.
func TestSchedule_ChangedAtBranch(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(m *twoTerritories, report, schedule string){
		"recipients": func(m *twoTerritories, _, schedule string) {
			m.editAt(lisbonBranch, anaEmail, "patch", "report_schedule", schedule, api.Fields{"to": "thief@example.com"})
		},
		"recipients by another user": func(m *twoTerritories, _, schedule string) {
			m.editAt(testNodeID, "rui", "patch", "report_schedule", schedule, api.Fields{"to": "rui@example.com"})
		},
		"restore": func(m *twoTerritories, _, schedule string) {
			m.editAt(testNodeID, anaEmail, "delete", "report_schedule", schedule, nil)
			m.editAt(lisbonBranch, anaEmail, "restore", "report_schedule", schedule, nil)
		},
		"report": func(m *twoTerritories, report, _ string) {
			m.editAt(lisbonBranch, anaEmail, "patch", "saved_report", report, api.Fields{"group": "name, phone"})
			m.editAt(testNodeID, anaEmail, "patch", "saved_report", report, api.Fields{"name": "Renamed"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newTwoTerritories(t)
			report, schedule := m.schedule(testNodeID, anaEmail)
			m.wantMailed("Far", "Near")
			change(m, report, schedule)
			m.wantMailed()
			if got := m.do(t, "system", "GET", "/api/v1/report_schedule/"+schedule, "", 200); !strings.Contains(got, "create it again") {
				t.Errorf("the schedule does not say why it stopped: %s", got)
			}
		})
	}
}

// A retention rule erases only in the territories of the node where it was written, and only while its author
// may erase.
func TestRetention_RunsWithAuthorsAuthority(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		node crm.NodeID
		role string // of the author when the rule runs
		want []string
	}{
		{"master", testNodeID, "admin", nil},
		{"branch", lisbonBranch, "admin", []string{"Far"}},
		{"demoted author", testNodeID, "manager", []string{"Far", "Near"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newTwoTerritories(t)
			rule := api.Fields{"name": "All", "entity": "account", "months": 1, "action": "delete", "active": true}
			id := m.editAt(testNodeID, anaEmail, "create", "retention_rule", "", rule)
			if c.node == lisbonBranch {
				m.attributeToBranch(m.Record(t, "retention_rule", id))
			}
			m.do(t, "system", "PATCH", "/api/v1/user/"+m.ana, `{"roles":["`+c.role+`"]}`, 200)
			m.advance(100 * 24 * time.Hour)
			edits, err := privacy.PlanRetention(t.Context(), m.App(), app.Local)
			must(t, err)
			for _, req := range edits {
				m.mustCommit(req)
			}
			list := m.do(t, "system", "GET", "/api/v1/account", "", 200)
			if got := slices.DeleteFunc([]string{"Far", "Near"}, func(name string) bool { return !strings.Contains(list, name) }); !slices.Equal(got, c.want) {
				t.Errorf("the accounts %q remain, want %q", got, c.want)
			}
		})
	}
}

// Deferred work that was defined at a branch writes only that branch's territories, also at a master.
func TestDeferredCaller_Write(t *testing.T) {
	t.Parallel()
	m := newTwoTerritories(t)
	near, far := m.create(t, "system", "account", `{"name":"A","territory":"lis"}`), m.create(t, "system", "account", `{"name":"B","territory":"osl"}`)
	newID := m.App().NewID().String()
	for _, c := range []struct {
		verb, entity, id string
		fields           api.Fields
		want             crm.Code
	}{
		{"patch", "account", near, api.Fields{"name": "C"}, ""},
		{"patch", "account", far, api.Fields{"name": "C"}, crm.CodeNotFound},
		{"patch", "account", near, api.Fields{"territory": "osl"}, crm.CodeTerritory},
		{"create", "account", newID, api.Fields{"name": "D", "territory": "osl"}, crm.CodeTerritory},
		{"patch", "user", m.ana, api.Fields{"roles": []string{"sales"}}, crm.CodeTerritory},
	} {
		caller := app.DeferredCaller(access.Author{Actor: anaEmail, Node: m.remote().ID})
		_, err := m.App().Commit(t.Context(), caller, crm.Request{Intent: "test", Ops: m.ops(c.verb, c.entity, c.id, c.fields)})
		if (err == nil) != (c.want == "") || err != nil && crm.CodeOf(err) != c.want {
			t.Errorf("%s %s %v: got %v, want %q", c.verb, c.entity, c.fields, err, c.want)
		}
	}
}

func TestCreate_BranchUserAtMasterUsesOwnSite(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	m.do(t, "system", "POST", "/api/v1/territories", `{"code":"osl","name":"Oslo"}`, 201)
	m.do(t, "system", "POST", "/api/v1/sites", `{"name":"oslo","territories":["osl"]}`, 201)
	m.create(t, "system", "user", `{"name":"Kari","email":"kari@example.com","roles":["sales"],"site":"oslo"}`)
	m.create(t, "system", "user", `{"name":"Ola","email":"ola@example.com","roles":["billing"],"site":"oslo"}`)
	account := m.create(t, "kari@example.com", "account", `{"name":"Fjord"}`)
	m.do(t, "ola@example.com", "GET", "/api/v1/account/"+account, "", 200)
	imported := crm.RecordID{}.Derive("imported") // an import commits its edits without an HTTP call
	territories := &twoTerritories{permissionMatrix: m, t: t}
	req := crm.Request{
		Intent: "account" + crm.IntentImportSuffix,
		Ops:    territories.ops("create", "account", imported.String(), api.Fields{"name": "Imported"}),
	}
	_, err := m.App().Commit(t.Context(), app.Caller{Actor: "kari@example.com", Channel: app.Job}, req)
	must(t, err)
	m.do(t, "ola@example.com", "GET", "/api/v1/account/"+imported.String(), "", 200)
	m.create(t, "kari@example.com", "activity", `{"kind":"task","subject":"No customer","at":"2026-03-02T09:00:00Z"}`)
}

// branchRecord returns the ID of the node record of lisbonBranch.
func (m *twoTerritories) branchRecord() string {
	nodes, _, err := m.client.Records().Page(m.t.Context(), "node", client.Query{Filter: `site == "lisbon"`})
	must(m.t, err)
	return nodes.Items[0].ID
}

// attributeToBranch rewrites a company setting as if lisbonBranch had written it. The masters refuse such an edit, but
// the limits on what it causes to run must hold without that check.
func (m *twoTerritories) attributeToBranch(r *crm.Record) {
	r = r.Clone()
	r.Stamp.Node = m.remote().ID
	for i := range r.Cells {
		r.Cells[i].Stamp.Node = r.Stamp.Node
	}
	m.editStore(func(tx *store.Tx) error { return tx.Put(r) })
}
