package access_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

// An emergency gives its role from when somebody else has approved it until it ends, by itself.
func TestAt_Emergency(t *testing.T) {
	o := newOffice(t)
	until := time.UnixMilli(int64(o.seq+20) * 1000).UTC()
	ask := func(who, name string, more fields) (out string) {
		in := fields{"user": who + "@example.com", "role": "sales", "reason": "Nobody is here", "until": until.Format(time.RFC3339)}
		for k, v := range more {
			in[k] = v
		}
		r := o.as(who, "create", "emergency", name, in)
		return strings.TrimSpace(r.Kind.String() + " " + string(r.Code) + " " + r.Message)
	}
	for _, c := range []struct {
		more fields
		want string
	}{
		{fields{"user": "mate@example.com"}, "everybody asks for himself"},
		{fields{"role": "king"}, "no role"},
		{fields{"until": until.Add(2 * time.Hour).Format(time.RFC3339)}, "60 minutes at most"},
		{fields{"approved_by": "service@example.com"}, "somebody else"},
		{fields{"approved_by": "manager@example.com"}, "somebody else"},
		{fields{"alone": true}, "at head office somebody has to approve it"},
	} {
		if got := ask("service", "wrong", c.more); !strings.Contains(got, c.want) || !strings.HasPrefix(got, "rejected") {
			t.Errorf("%v: %s, want %s", c.more, got, c.want)
		}
	}
	if got := ask("service", "help", nil); got != "accepted" {
		t.Fatal(got)
	}
	sees := func(at time.Time, want bool) {
		t.Helper()
		err := o.db.View(func(tx *store.Tx) error {
			s, err := access.At(tx, "service@example.com", at)
			if err == nil && (s.Schema().Entity("opportunity") != nil) != want {
				t.Errorf("at %v the role of the emergency holds: %v, want %v", at, !want, want)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	before := until.Add(-time.Second)
	sees(before, false)
	o.refused(o.as("service", "patch", "emergency", "help", fields{"approved_by": "service@example.com"}), "rejected forbidden", "somebody else")
	o.refused(o.as("sales", "patch", "emergency", "help", fields{"approved_by": "sales@example.com"}), "rejected not_found", "")
	o.accepted(o.as("manager", "patch", "emergency", "help", fields{"approved_by": "manager@example.com"}))
	sees(before, true)
	sees(until, false)
	o.refused(o.as("service", "patch", "emergency", "help", fields{"until": until.Add(time.Minute).Format(time.RFC3339)}), "rejected forbidden", "ask anew")
	until = until.Add(time.Minute) // asked for anew
	if got := ask("service", "crown", fields{"role": "admin"}); got != "accepted" {
		t.Fatal(got)
	}
	o.refused(o.as("manager", "patch", "emergency", "crown", fields{"approved_by": "manager@example.com"}), "rejected forbidden", "only who has all rights")
	o.accepted(o.as("admin", "patch", "emergency", "crown", fields{"approved_by": "admin@example.com"}))
	o.env.Admin = false
	if got := ask("billing", "alone", fields{"alone": true, "role": "admin"}); !strings.Contains(got, "nobody gets all rights without approval") {
		t.Error(got)
	}
	if got := ask("billing", "alone", fields{"alone": true}); got != "accepted" {
		t.Error(got)
	}
}
