package access_test

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A branch changes only the users of its own site whose roles are limited to that site, whoever it claims
// the actor is.
func TestAuthorize_BranchChangesOnlyItsOwnUsers(t *testing.T) {
	fx := newFixture(t)
	fx.addUser("clerk", fields{"roles": []string{"sales"}, "site": "oslo"})
	fx.addUser("newcomer", fields{"site": "oslo"})
	fx.env.AtMaster, fx.env.Site = false, "lisbon"
	want := func(allowed bool, actor, desc string, op crm.Op) {
		t.Helper()
		if out := fx.decide(actor, 0, op); (out.Kind == crm.Accepted) != allowed {
			t.Errorf("%s by %s: %s %s", desc, actor, out.Kind, out.Message)
		}
	}
	for _, user := range []string{"admin", "auditor", "data_protection", "clerk", "newcomer"} {
		for _, actor := range []string{"admin", "cluster", "admin@example.com", user + "@example.com"} {
			for _, in := range []fields{{"name": "X"}, {"time_zone": "Asia/Tokyo"}, {"signed_out": "2030-01-01T00:00:00Z"}} {
				want(false, actor, "an edit of "+user, fx.op("patch", "user", user, in))
			}
			want(false, actor, "a password for "+user, fx.op("create", "credential", "c-"+user+actor, fields{"user": link(user), "kind": "password"}))
		}
		userEntity := fx.op("delete", "user", user, nil).Entity
		merge := crm.MergeOp(userEntity, recordID("rival"), recordID(user), crm.Version{Rev: crm.Pending})
		want(false, "admin", "a merge into "+user, merge)
		want(false, "admin", "the deactivation of "+user, fx.op("patch", "user", user, fields{"active": false}))
		want(false, "admin", "the deletion of "+user, fx.op("delete", "user", user, nil))
	}
	for _, user := range []string{"manager", "sales", "service", "billing", "shipping"} {
		want(true, "admin", "a password for "+user, fx.op("create", "credential", "c-"+user, fields{"user": link(user), "kind": "password"}))
		want(true, "admin", "an edit of "+user, fx.op("patch", "user", user, fields{"name": "X", "active": false}))
	}
	want(false, "admin", "a user of another site", fx.op("create", "user", "u1", fields{"name": "U", "email": "u1@example.com", "site": "Oslo"}))
	want(false, "admin", "a member of a team", fx.op("create", "user", "u2", fields{"name": "U", "email": "u2@example.com", "site": "lisbon", "team": "board"}))
	want(true, "admin", "an imported user", fx.op("create", "user", "u3", fields{"name": "U", "email": "u3@example.com", "site": "7"}))
	want(true, "admin", "an update of an imported user", fx.op("patch", "user", "u3", fields{"title": "President"}))
	want(false, "admin", "a password for an imported user", fx.op("create", "credential", "c-u3", fields{"user": link("u3"), "kind": "password"}))
}

// A branch can set its manager's password and sign in with it at a master.
func TestAuthorize_BranchCredentialsCannotApproveCompanyWideAccess(t *testing.T) {
	fx := newFixture(t)
	until := time.UnixMilli(int64(fx.seq+60) * 1000).UTC().Format(time.RFC3339)
	request := fields{"user": "sales@example.com", "role": "auditor", "reason": "Nobody is here", "until": until}
	fx.assertAccepted(fx.editAs("sales", "create", "break_glass", "e", request))
	fx.env.AtMaster, fx.env.Site = false, "lisbon"
	fx.assertAccepted(fx.decide("admin", 0, fx.op("create", "credential", "c", fields{"user": link("manager"), "kind": "password"})))
	fx.env.AtMaster = true
	fx.assertRefused(fx.editAs("manager", "patch", "break_glass", "e", fields{"approved_by": "manager@example.com"}), "rejected forbidden", "set at a branch")
	fx.assertAccepted(fx.editAs("admin", "patch", "break_glass", "e", fields{"approved_by": "admin@example.com"}))

	fx.env.AtMaster = false // the user is an auditor for now
	fx.assertRefused(fx.decide("admin", 0, fx.op("create", "credential", "c2", fields{"user": link("sales"), "kind": "password"})), "rejected forbidden", "")
}

func TestAuthorize_BranchCannotEditCredential(t *testing.T) {
	fx := newFixture(t)
	fx.create("credential", "c", fields{"user": link("admin"), "kind": "password", "secret": "hash"})
	fx.env.AtMaster, fx.env.Site = false, "lisbon"
	for _, in := range []fields{{}, {"secret": "hash"}, {"until": "2030-01-01T00:00:00Z"}} {
		fx.assertRefused(fx.editAs("cluster", "patch", "credential", "c", in), "rejected forbidden", "cannot be edited")
	}
}
