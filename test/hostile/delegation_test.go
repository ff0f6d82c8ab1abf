package hostile

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// A stolen branch can assign the delegated roles to its own users, and nothing else.
func TestHostileBranch_Delegation(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		defer w.report()
		g := newGenerator(w, 1<<40)
		user := func(name string, fields ...string) key {
			return w.add(g, "user", append([]string{"email", address(name), "name", name, "site", ownSite, "roles", "sales"}, fields...)...)
		}
		hire := func(name, site, role string, fields ...string) crm.Op {
			k := key{w.schema.Entity("user").ID, g.newID()}
			return w.op(crm.OpCreate, k, append([]string{"email", address(name), "name", name, "site", site, "roles", role}, fields...)...)
		}
		clerk, inactive, deleted := user("clerk"), user("inactive"), user("deleted")
		visitor, teammate := user("visitor", "signin_sites", foreignSite), user("teammate", "team", foreignSite)
		w.must(w.commit(w.op(crm.OpPatch, inactive, "active", "false"), w.op(crm.OpDelete, deleted)))
		b := takeOverBranch(w)
		defer b.close()
		for _, c := range []struct {
			kind    string
			op      crm.Op
			applies bool
		}{
			{"hire", hire("new", ownSite, "sales"), true},
			{"add a delegated role", w.op(crm.OpSetAdd, clerk, "roles", "billing"), true},
			{"add another role", w.op(crm.OpSetAdd, clerk, "roles", "service"), false},
			{"hire an admin", hire("a", ownSite, "admin"), false},
			{"hire a manager", hire("b", ownSite, "manager"), false},
			{"hire for another site", hire("c", foreignSite, "sales"), false},
			{"hire for head office", hire("d", "", "sales"), false},
			{"hire into a team", hire("e", ownSite, "sales", "team", foreignSite), false},
			{"hire a deleted user", hire("deleted", ownSite, "sales"), false},
			{"restore a deleted user", w.op(crm.OpRestore, deleted), false},
			{"reactivate", w.op(crm.OpPatch, inactive, "active", "true", "roles", "billing"), false},
			{"demote an auditor", w.op(crm.OpPatch, w.users["auditor"], "roles", "sales"), false},
			{"adopt a foreign user", w.op(crm.OpPatch, w.users["foreign-sales"], "site", ownSite, "roles", "billing"), false},
			{"promote a visitor", w.op(crm.OpSetAdd, visitor, "roles", "billing"), false},
			{"promote in a foreign team", w.op(crm.OpSetAdd, teammate, "roles", "billing"), false},
			{"delegate to itself", w.op(crm.OpSetAdd, w.ownSiteKey(), "delegated_roles", "service"), false},
		} {
			if o := b.push(g, attempt{kind: c.kind, asOperator: true, ops: []crm.Op{c.op}}); o.Applied() != c.applies {
				t.Errorf("%s: got %+v", c.kind, o)
			}
		}
	})
}

func (w *world) ownSiteKey() key {
	for _, k := range w.keys[crm.EntitySite] {
		if w.value(w.records[k], "name").Str() == ownSite {
			return k
		}
	}
	w.t.Fatal("the attacker's site is missing")
	return key{}
}
