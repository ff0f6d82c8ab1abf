package hostile

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/demo"
	"github.com/tradepost-crm/tradepost/store"
)

// staffRoles are the built-in roles of staff. The attacker's site has one user with each, named after it.
var staffRoles = strings.Fields("sales service billing shipping manager auditor data_protection admin")

// customEntities has a custom entity for each place where records can be stored.
const customEntities = `{"entities": [
	{"name": "machine_model", "label": "Model", "plural": "Models", "home": "shared", "fields": [{"name": "name", "kind": "text"}]},
	{"name": "board_note", "label": "Note", "plural": "Notes", "home": "headoffice", "fields": [{"name": "name", "kind": "text"}]},
	{"name": "cost_center", "label": "Cost center", "plural": "Cost centers", "scope": "company", "fields": [{"name": "name", "kind": "text"}]},
	{"name": "machine", "label": "Machine", "plural": "Machines", "parent": "account", "fields": [{"name": "name", "kind": "text"},
		{"name": "account", "kind": "link", "target": "account"}, {"name": "model", "kind": "link", "target": "machine_model"},
		{"name": "operator", "kind": "link", "target": "contact"}]}]}`

// populate creates records of every entity, in the attacker's territory, another branch's and head office's.
func (w *world) populate(seed uint64) {
	c := w.operator(w.master)
	if status, body := w.request(c, c.Token, http.MethodPost, "schema", json.RawMessage(customEntities)); status != http.StatusOK {
		w.t.Fatalf("create the custom entities: %d %s", status, body)
	}
	w.refresh(false)
	w.checkClassification()
	w.held = []crm.TerritoryID{crm.Shared, w.territory(ownSite), w.territory(demo.KeyAccountsTerritory)}
	g := newGenerator(w, seed)
	w.addUsers(g)
	for _, site := range []string{ownSite, foreignSite, headOffice} {
		g.site = site
		w.addRecords(g)
	}
	g.site = foreignSite
	w.addHistory(g)
	w.deliverFixtureEmail()
	w.addScheduledWork(g)
	for _, r := range w.records {
		w.roots[r.Root] = w.roots[r.Root] || !r.Root.IsZero() && !w.holds(r)
	}
	w.accomplice = w.token(w.master, w.users["accomplice"])
	w.must(w.cluster.Converge(w.ctx))
	w.refresh(true)
}

// deliverFixtureEmail lets head office send the fixture's portal messages to their customers, before an attack could be
// blamed for that.
func (w *world) deliverFixtureEmail() {
	time.Sleep(5 * time.Second) // virtual time; the queue is scanned every second
	for w.mail.UnreadCount() > 0 {
		w.mail.Next(w.t)
	}
	w.refresh(false)
}

func (w *world) checkClassification() {
	for _, e := range w.schema.Entities {
		if classes[e.Name] == 0 {
			w.t.Fatalf("entity %s has no class: decide who may change its records, and add it to classes", e.Name)
		}
	}
	for _, p := range w.schema.Permissions {
		if role := p.Value(crm.PermissionRole).Str(); !slices.Contains(staffRoles, role) && role != "customer" {
			w.t.Fatalf("role %s is not tested: add it to staffRoles", role)
		}
	}
}

func (w *world) territory(code string) (id crm.TerritoryID) {
	_, err := w.masterAPI().Read(w.ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) (err error) {
		id, _, err = rd.TerritoryByCode(code)
		return err
	})
	w.must(err)
	return id
}

// commit makes an edit as head office.
func (w *world) commit(ops ...crm.Op) error {
	_, err := w.masterAPI().Commit(w.ctx, crm.Request{Actor: "admin", Intent: "fixture", Ops: ops})
	w.refresh(false)
	return err
}

// op returns an op on the current version of a record. fields alternates between names and values as text.
func (w *world) op(kind crm.OpKind, k key, fields ...string) crm.Op {
	w.t.Helper()
	op := crm.Op{Kind: kind, Entity: k.entity, Record: k.id, BaseVersion: crm.Version{Rev: w.rev}}
	for pair := range slices.Chunk(fields, 2) {
		f := w.schema.EntityByID(k.entity).Field(pair[0])
		v, err := f.ParseText(pair[1])
		w.must(err)
		op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: v})
	}
	return op
}

// add creates a record as head office.
func (w *world) add(g *generator, entity string, fields ...string) key {
	w.t.Helper()
	k := key{w.schema.Entity(entity).ID, g.newID()}
	w.must(w.commit(w.op(crm.OpCreate, k, fields...)))
	return k
}

func address(name string) string { return name + "@example.com" }

func (w *world) addUsers(g *generator) {
	for _, site := range []string{ownSite, headOffice, foreignSite} {
		w.add(g, "team", "name", site)
	}
	add := func(name, site, role string) {
		k := w.add(g, "user", "email", address(name), "name", name, "site", site, "team", site, "roles", role)
		secret := "secret"
		if site != ownSite {
			secret = canary + "credential"
		}
		w.users[name] = k
		w.add(g, "credential", "user", k.id.String(), "kind", "password", "secret", secret)
	}
	for _, role := range staffRoles {
		add(role, ownSite, role)
	}
	for _, role := range delegatedRoles {
		w.must(w.commit(w.op(crm.OpSetAdd, w.ownSiteKey(), "delegated_roles", role)))
	}
	add("no-role", ownSite, "")
	add("accomplice", ownSite, "sales")
	add("boss", headOffice, "admin")
	add("controller", headOffice, "auditor")
	add("foreign-manager", foreignSite, "manager")
	add("foreign-sales", foreignSite, "sales")
	w.reserved[w.users["accomplice"]] = true
	for _, k := range w.keys[crm.EntityCredential] {
		w.reserved[k] = w.value(w.records[k], "user").Str() == w.users["accomplice"].id.String()
	}
}

// addRecords creates two records of each entity for the generator's site. An entity whose links have no target yet,
// or whose generated values are refused, gets another try in the next pass.
func (w *world) addRecords(g *generator) {
	count, refusals := map[crm.EntityID]int{}, map[crm.EntityID]error{}
	for range 8 {
		for _, e := range w.schema.Entities {
			if count[e.ID] == 2 || !g.isFixtureEntity(e) {
				continue
			}
			if op, ok := g.create(e, fixtureValues); ok {
				if refusals[e.ID] = w.commit(op); refusals[e.ID] == nil {
					count[e.ID]++
				}
			}
		}
	}
	for _, e := range w.schema.Entities {
		if count[e.ID] == 0 && g.isFixtureEntity(e) {
			w.t.Errorf("the fixture has no %s for %s: %v", e.Name, g.site, refusals[e.ID])
		}
	}
	if w.t.Failed() {
		w.t.FailNow()
	}
}

// addHistory adds deleted and merged records, conflicts, and links between the territories.
func (w *world) addHistory(g *generator) {
	for _, name := range strings.Fields("account contact lead opportunity case machine") {
		e := w.schema.Entity(name)
		var ks []key
		for range 4 {
			op, _ := g.create(e, fixtureValues)
			w.must(w.commit(op))
			ks = append(ks, key{e.ID, op.Record})
		}
		w.must(w.commit(w.op(crm.OpDelete, ks[0])))
		w.must(w.commit(crm.MergeOp(e.ID, ks[1].id, ks[2].id, crm.Version{Rev: w.rev})))
		w.must(w.commit(crm.MergeOp(e.ID, ks[2].id, ks[3].id, crm.Version{Rev: w.rev})))
		stale := w.op(crm.OpPatch, ks[3], e.Title[len(e.Title)-1], canary+"conflict")
		stale.BaseVersion.Rev = 1
		w.must(w.commit(stale))
	}
	own := w.add(g, "account", "name", "Subsidiary", "territory", ownSite)
	foreign := w.add(g, "account", "name", canary+"subsidiary", "territory", foreignSite, "parent", own.id.String())
	w.add(g, "account", "name", "Branch office", "territory", ownSite, "parent", foreign.id.String())
}

// addScheduledWork adds a report schedule and a retention rule of head office, whose effects show that scheduled
// work has run. It also adds a schedule that the attacker may try to redirect.
func (w *world) addScheduledWork(g *generator) {
	for _, isControl := range []bool{true, false} {
		report := w.add(g, "saved_report", "name", "Accounts", "entity", "account", "group", "name", "measure", "count")
		schedule := w.add(g, "report_schedule", "report", report.id.String(), "every", "day", "to", address("boss"), "format", "csv", "node", "1")
		w.reserved[report], w.reserved[schedule] = isControl, isControl
		w.schedule = schedule
	}
	account := w.add(g, "account", "name", "Former customer", "territory", ownSite)
	w.expired = w.add(g, "activity", "kind", "note", "subject", "expired", "at", "1990-01-01T00:00:00Z", "account", account.id.String())
	rule := w.add(g, "retention_rule", "name", "Expired notes", "entity", "activity", "condition", `subject == "expired"`, "counted_from", "at",
		"months", "1", "action", "delete", "active", "true")
	w.reserved[account], w.reserved[w.expired], w.reserved[rule] = true, true, true
}
