package access_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

// A break-glass role takes effect when another user approves the request, and ends when the grant expires.
func TestAt_BreakGlass(t *testing.T) {
	fx := newFixture(t)
	until := time.UnixMilli(int64(fx.seq+20) * 1000).UTC()
	request := func(user, name string, overrides fields) (out string) {
		in := fields{"user": user + "@example.com", "role": "sales", "reason": "Nobody is here", "until": until.Format(time.RFC3339)}
		for k, v := range overrides {
			in[k] = v
		}
		r := fx.editAs(user, "create", "break_glass", name, in)
		return strings.TrimSpace(r.Kind.String() + " " + string(r.Code) + " " + r.Message)
	}
	for _, c := range []struct {
		overrides fields
		want      string
	}{
		{fields{"user": "mate@example.com"}, "only for yourself"},
		{fields{"role": "king"}, "no role"},
		{fields{"until": until.Add(2 * time.Hour).Format(time.RFC3339)}, "60 minutes at most"},
		{fields{"approved_by": "service@example.com"}, "another user must approve"},
		{fields{"approved_by": "manager@example.com"}, "another user must approve"},
		{fields{"unapproved": true}, "at a master always needs approval"},
	} {
		if got := request("service", "wrong", c.overrides); !strings.Contains(got, c.want) || !strings.HasPrefix(got, "rejected") {
			t.Errorf("%v: %s, want %s", c.overrides, got, c.want)
		}
	}
	if got := request("service", "help", nil); got != "accepted" {
		t.Fatal(got)
	}
	assertActive := func(at time.Time, want bool) {
		t.Helper()
		err := fx.db.View(func(tx *store.Tx) error {
			s, err := access.At(tx, "service@example.com", 1, at)
			if err == nil && (s.Schema().Entity("opportunity") != nil) != want {
				t.Errorf("at %v the break-glass role is active: %v, want %v", at, !want, want)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	before := until.Add(-time.Second)
	assertActive(before, false)
	selfApproval := fx.editAs("service", "patch", "break_glass", "help", fields{"approved_by": "service@example.com"})
	fx.assertRefused(selfApproval, "rejected forbidden", "another user must approve")
	fx.assertRefused(fx.editAs("sales", "patch", "break_glass", "help", fields{"approved_by": "sales@example.com"}), "rejected not_found", "")
	fx.assertAccepted(fx.editAs("manager", "patch", "break_glass", "help", fields{"approved_by": "manager@example.com"}))
	assertActive(before, true)
	assertActive(until, false)
	later := until.Add(time.Minute).Format(time.RFC3339)
	extension := fx.editAs("service", "patch", "break_glass", "help", fields{"until": later})
	fx.assertRefused(extension, "rejected forbidden", "make a new request")
	until = until.Add(time.Minute) // a new request
	if got := request("service", "crown", fields{"role": "admin"}); got != "accepted" {
		t.Fatal(got)
	}
	byManager := fx.editAs("manager", "patch", "break_glass", "crown", fields{"approved_by": "manager@example.com"})
	fx.assertRefused(byManager, "rejected forbidden", "only a user with full access")
	fx.assertAccepted(fx.editAs("admin", "patch", "break_glass", "crown", fields{"approved_by": "admin@example.com"}))
	fx.env.AtMaster = false
	if got := request("billing", "unapproved", fields{"unapproved": true, "role": "admin"}); !strings.Contains(got, "full access always needs approval") {
		t.Error(got)
	}
	if got := request("billing", "unapproved", fields{"unapproved": true}); got != "accepted" {
		t.Error(got)
	}
}

// A grant takes effect once. No later edit extends it, revives it or makes it valid at more nodes.
func TestAuthorize_BreakGlassCannotGrow(t *testing.T) {
	fx := newFixture(t)
	in := func(d time.Duration) string {
		return time.UnixMilli(int64(fx.seq) * 1000).Add(d).UTC().Format(time.RFC3339)
	}
	request := func(user, name, role string) {
		values := fields{"user": "service@example.com", "role": role, "reason": "Outage", "until": in(30 * time.Minute)}
		fx.assertAccepted(fx.editAs(user, "create", "break_glass", name, values))
	}
	approval := func(user string) fields { return fields{"approved_by": user + "@example.com"} }
	for _, name := range []string{"pending", "active", "ended", "withdrawn"} {
		request("service", name, "manager")
	}
	fx.assertAccepted(fx.editAs("manager", "patch", "break_glass", "active", approval("manager")))
	fx.assertAccepted(fx.editAs("manager", "patch", "break_glass", "ended", approval("manager")))
	for _, name := range []string{"ended", "ended", "withdrawn"} {
		fx.assertAccepted(fx.editAs("service", "patch", "break_glass", name, fields{"until": in(0)}))
	}
	salesRequest := fields{"user": "sales@example.com", "role": "manager", "reason": "Outage", "until": in(time.Hour)}
	fx.assertAccepted(fx.editAs("sales", "create", "break_glass", "friend", salesRequest))
	request("cluster", "operator", "manager")
	for _, fx.env.AtMaster = range []bool{true, false} {
		fx.env.Site = "lisbon"
		for _, c := range []struct {
			user, verb, name string
			in               fields
			want             string
		}{
			{"admin", "patch", "active", fields{"until": in(40 * time.Minute)}, "cannot be extended"},
			{"cluster", "patch", "ended", fields{"until": in(10 * time.Minute)}, "cannot be extended"},
			{"cluster", "patch", "pending", fields{"until": in(40 * time.Minute)}, "cannot be extended"},
			{"cluster", "patch", "active", fields{"approved_by": nil}, "already granted"},
			{"admin", "patch", "active", approval("admin"), "already granted"},
			{"admin", "patch", "withdrawn", approval("admin"), "has ended"},
			{"cluster", "delete", "active", nil, "cannot be deleted"},
			{"cluster", "fill", "pending", fields{"unapproved": true}, "cannot be changed"},
			{"cluster", "patch", "operator", fields{"approved_by": "cluster"}, "another user must approve"},
		} {
			fx.assertRefused(fx.editAs(c.user, c.verb, "break_glass", c.name, c.in), "rejected forbidden", c.want)
		}
	}
	fx.env.AtMaster = true // "service" is a manager only through break-glass access
	fx.assertRefused(fx.editAs("service", "patch", "break_glass", "friend", approval("service")), "rejected not_found", "")
}
