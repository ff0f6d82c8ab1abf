package access_test

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/store"
)

// A branch that claims to have missed a transfer gains only business data in its own territories, and only for a time.
func TestTransfer_LimitsOfAnOldRevision(t *testing.T) {
	fx := newOsloFixture(t)
	fx.assertAccepted(fx.editAs("cluster", "create", "account", "local", fields{"name": "Local", "territory": "lisbon"}))
	var known crm.Rev
	fx.withScope("admin", func(tx *store.Tx, _ *access.Scope) (err error) {
		r, err := tx.Record(tx.Schema().Entity("account").ID, recordID("local"))
		known = r.Stamp.Rev
		return err
	})
	fx.assertAccepted(fx.editAs("cluster", "patch", "user", "sales", fields{"site": "oslo"}))
	fx.assertAccepted(fx.editAs("cluster", "patch", "user", "manager", fields{"roles": []string{"shipping"}}))
	fx.assertAccepted(fx.editAs("cluster", "patch", "user", "service", fields{"roles": nil}))
	fx.assertAccepted(fx.editAs("cluster", "patch", "user", "billing", fields{"active": false}))
	contact := fx.op("create", "contact", "new", fields{"last_name": "Reis", "account": link("local")})
	foreign := fx.op("patch", "account", "acme", fields{"rating": "hot"})
	missing := fx.op("patch", "account", "missing", fields{"rating": "hot"})
	promote := fx.op("patch", "user", "shipping", fields{"roles": []string{"admin"}})
	share := fx.op("create", "share", "share", fields{"entity": "account", "record": link("local"), "user": link("oslo")})
	attach := func(account string) crm.Op {
		return fx.op("create", "file", "file", fields{"entity": "account", "record": link(account), "name": "offer.txt"})
	}
	for _, c := range []struct {
		name, user string
		ops        []crm.Op
		daysLate   int
		want       string // "applied", or the kind of dispute
	}{
		{"other site", "sales", []crm.Op{contact}, 119, "applied"},
		{"other role", "manager", []crm.Op{contact}, 0, "applied"},
		{"too late", "sales", []crm.Op{contact}, 121, "work"},
		{"never allowed", "sales", []crm.Op{fx.op("patch", "account", "local", fields{"rating": "hot"})}, 0, "work"},
		{"no transfer", "auditor", []crm.Op{contact}, 0, "work"},
		{"no role left", "service", []crm.Op{contact}, 0, "work"},
		{"sharing", "manager", []crm.Op{fx.op("patch", "account", "local", fields{"territory": "shared"})}, 0, ""},
		{"other territory", "manager", []crm.Op{foreign}, 0, "moved"},
		{"share", "manager", []crm.Op{share}, 0, ""},
		{"user", "manager", []crm.Op{fx.op("patch", "user", "shipping", fields{"active": false})}, 0, ""},
		{"dismissed", "billing", []crm.Op{missing}, 0, "work"},
		{"promotion hidden in held work", "billing", []crm.Op{missing, promote}, 0, ""},
		{"other territory hidden in held work", "billing", []crm.Op{missing, foreign}, 0, ""},
		{"file in held work", "billing", []crm.Op{missing, attach("local")}, 0, "work"},
		{"file of another territory hidden in held work", "billing", []crm.Op{missing, attach("acme")}, 0, ""},
	} {
		fx.withScope("admin", func(tx *store.Tx, _ *access.Scope) error {
			user, err := tx.Record(tx.Schema().Entity("user").ID, recordID("sales"))
			if err != nil {
				return err
			}
			env := fx.env
			env.AtMaster, env.Site, env.Rev, env.HLC = false, "lisbon", known+100, user.Stamp.HLC
			env.Writable = func(at crm.TerritoryID) bool { return at == env.Home || at == crm.Shared }
			env.Received = crm.NewHLC(env.HLC.Time().Add(time.Duration(c.daysLate) * 24 * time.Hour).UnixMilli())
			m := &crm.Mutation{Node: 9, Seq: 1, Actor: c.user + "@example.com", Schema: tx.Schema().Version, KnownRev: known, Ops: c.ops}
			dec, err := decide.Decide(tx, m, env)
			if err != nil {
				return err
			}
			got := "applied"
			if dec.Outcome.Kind >= crm.Parked {
				got = string(crm.DisputeKindOf(dec.Writes[0]))
			}
			if got != c.want || dec.Outcome.Applied() != (got == "applied") {
				t.Errorf("%s: got %q and %+v, want %q", c.name, got, dec.Outcome, c.want)
			}
			return nil
		})
	}
}
