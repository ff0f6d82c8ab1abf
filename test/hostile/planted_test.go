package hostile

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// Head office does what the attacker must not be able to do, without telling the oracle.
func TestHostile_FindsPlantedEscapes(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		g := newGenerator(w, 1<<32)
		foreign := func(entity string) key {
			return keyOf(g.pick(w.schema.Entity(entity), func(r *crm.Record) bool { return !r.Deleted && !w.isOwn(r) }))
		}
		fresh := func(entity string) key { return key{w.schema.Entity(entity).ID, g.newID()} }
		plant := func(op crm.Op) {
			_, err := w.masterAPI().Commit(w.ctx, crm.Request{Actor: "admin", Intent: "plant", Ops: []crm.Op{op}})
			w.must(err)
			w.checkChanges(action{who: "head office", kind: "planted"}, limits{}, []crm.Op{op}, false)
		}
		expect := func(kinds ...string) {
			w.t.Helper()
			for _, kind := range kinds {
				if len(w.escapes[kind]) == 0 {
					w.t.Errorf("the oracle missed the planted escape %q", kind)
				}
			}
			w.findings = newFindings()
		}
		plant(w.op(crm.OpPatch, foreign("account"), "description", "changed"))
		expect(territoryChanged)
		plant(w.op(crm.OpCreate, fresh("lead"), "last_name", "new", "territory", foreignSite))
		expect(territoryEntered)
		plant(w.op(crm.OpPatch, foreign("pipeline"), "description", "changed"))
		expect(companyChanged)
		plant(w.op(crm.OpPatch, foreign("letterhead"), "bank_details", "changed"))
		expect(siteChanged)
		plant(w.op(crm.OpPatch, w.users["foreign-sales"], "active", "false"))
		expect(userChanged)
		plant(w.op(crm.OpDelete, foreign("credential")))
		expect(credentialChanged)
		plant(w.op(crm.OpCreate, fresh("share"), "entity", "account", "record", foreign("account").id.String(), "user", w.users["accomplice"].id.String()))
		expect(privilegeGained)

		report := w.add(g, "saved_report", "name", "Planted", "entity", "account", "group", "name", "measure", "count")
		w.add(g, "report_schedule", "report", report.id.String(), "every", "day", "to", thief, "format", "csv", "node", "1")
		w.add(g, "retention_rule", "name", "Planted", "entity", "activity", "counted_from", "at", "months", "1", "action", "delete", "active", "true")
		w.runScheduledWork()
		expect(mailed, territoryChanged)

		b := takeOverBranch(w)
		defer b.close()
		w.findings = newFindings()
		w.must(w.commit(w.op(crm.OpPatch, foreign("account"), "territory", ownSite)))
		b.push(g, attempt{kind: "own create", honest: true, ops: g.ops(crm.OpCreate, w.schema.Entity("lead"), nil, honestValues)})
		expect(disclosed)
	})
}
