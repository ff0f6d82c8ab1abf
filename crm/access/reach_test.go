package access_test

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// Whoever has a branch's machine can name anybody as the author of an edit. With that he gets no
// further than the branch.
func TestJudge_ABranchGivesNobodyMoreThanItHas(t *testing.T) {
	o := newOffice(t)
	o.user("clerk", fields{"roles": []string{"sales"}, "site": "oslo"})
	password := func(of string) fields {
		return fields{"user": link(of), "kind": "password", "secret": "hash of one that the branch knows"}
	}
	until := time.UnixMilli(int64(o.seq+60) * 1000).UTC().Format(time.RFC3339)
	for name, role := range map[string]string{"e1": "admin", "e2": "manager"} {
		o.accepted(o.as("sales", "create", "emergency", name, fields{"user": "sales@example.com", "role": role, "reason": "Nobody is here", "until": until}))
	}
	o.env.Admin, o.env.Site = false, "lisbon"
	for _, c := range []struct {
		what, verb, entity, name string
		in                       fields
		fine                     bool
	}{
		{"a password of an administrator", "create", "credential", "c1", password("admin"), false},
		{"a password of somebody in Oslo", "create", "credential", "c2", password("clerk"), false},
		{"a password of somebody in Lisbon", "create", "credential", "c3", password("sales"), true},
		{"another role", "patch", "user", "sales", fields{"roles": []string{"admin"}}, false},
		{"another's address", "patch", "user", "sales", fields{"email": "root@example.com"}, false},
		{"another site", "patch", "user", "clerk", fields{"site": "lisbon"}, false},
		{"a new administrator", "create", "user", "u1", fields{"name": "U", "email": "u1@example.com", "roles": []string{"admin"}}, false},
		{"a new user without a role", "create", "user", "u2", fields{"name": "U", "email": "u2@example.com"}, true},
		{"all rights in an emergency", "patch", "emergency", "e1", fields{"approved_by": "admin@example.com"}, false},
		{"some rights in an emergency", "patch", "emergency", "e2", fields{"approved_by": "admin@example.com"}, true},
		{"that somebody is signed out", "patch", "user", "clerk", fields{"signed_out": "2026-01-02T00:00:00Z"}, true},
		{"that he was not", "patch", "user", "clerk", fields{"signed_out": "2026-01-01T00:00:00Z"}, false},
		{"that somebody has left", "patch", "user", "clerk", fields{"active": false}, true},
		{"that he is back", "patch", "user", "clerk", fields{"active": true}, false},
		{"another telephone", "patch", "user", "sales", fields{"phone": "+351 21 123 45 67"}, true},
	} {
		out := o.as("admin", c.verb, c.entity, c.name, c.in) // of the branch's admin.token, which may all that the branch may
		if stands := out.Kind == crm.Accepted; stands != c.fine {
			t.Errorf("%s: %s %s %s", c.what, out.Kind, out.Code, out.Message)
		}
	}
}
