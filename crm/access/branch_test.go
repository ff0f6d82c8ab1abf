package access_test

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// Anyone who controls a replica can impersonate any user. That must not grant access beyond the branch.
func TestAuthorize_BranchCannotEscalatePrivileges(t *testing.T) {
	fx := newFixture(t)
	fx.addUser("clerk", fields{"roles": []string{"sales"}, "site": "oslo"})
	password := func(user string) fields {
		return fields{"user": link(user), "kind": "password", "secret": "hash of one that the branch knows"}
	}
	until := time.UnixMilli(int64(fx.seq+60) * 1000).UTC().Format(time.RFC3339)
	for name, role := range map[string]string{"e1": "admin", "e2": "manager"} {
		request := fields{"user": "sales@example.com", "role": role, "reason": "Nobody is here", "until": until}
		fx.assertAccepted(fx.editAs("sales", "create", "break_glass", name, request))
	}
	fx.env.AtMaster, fx.env.Site = false, "lisbon"
	for _, c := range []struct {
		desc, verb, entity, name string
		in                       fields
		allowed                  bool
	}{
		{"setting an administrator's password", "create", "credential", "c1", password("admin"), false},
		{"setting the password of a user at another site", "create", "credential", "c2", password("clerk"), false},
		{"setting the password of a user at this site", "create", "credential", "c3", password("sales"), true},
		{"changing a role", "patch", "user", "sales", fields{"roles": []string{"admin"}}, false},
		{"changing an email address", "patch", "user", "sales", fields{"email": "root@example.com"}, false},
		{"changing a user's site", "patch", "user", "clerk", fields{"site": "lisbon"}, false},
		{"a new administrator", "create", "user", "u1", fields{"name": "U", "email": "u1@example.com", "roles": []string{"admin"}}, false},
		{"a new user without a role", "create", "user", "u2", fields{"name": "U", "email": "u2@example.com"}, true},
		{"approving full break-glass access", "patch", "break_glass", "e1", fields{"approved_by": "admin@example.com"}, false},
		{"approving limited break-glass access", "patch", "break_glass", "e2", fields{"approved_by": "admin@example.com"}, true},
		{"signing a user out", "patch", "user", "mate", fields{"signed_out": "2026-01-02T00:00:00Z"}, true},
		{"undoing a sign-out", "patch", "user", "mate", fields{"signed_out": "2026-01-01T00:00:00Z"}, false},
		{"deactivating a user", "patch", "user", "mate", fields{"active": false}, true},
		{"reactivating a user", "patch", "user", "mate", fields{"active": true}, false},
		{"changing a phone number", "patch", "user", "sales", fields{"phone": "+351 21 123 45 67"}, true},
	} {
		out := fx.editAs("admin", c.verb, c.entity, c.name, c.in) // as with the branch's admin.token, which has all of the branch's privileges
		if accepted := out.Kind == crm.Accepted; accepted != c.allowed {
			t.Errorf("%s: %s %s %s", c.desc, out.Kind, out.Code, out.Message)
		}
	}
}
