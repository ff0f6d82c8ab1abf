package access_test

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// An address that passes to another user must not keep the permissions of the first.
func TestLookup_FollowsAReassignedKey(t *testing.T) {
	fx := newFixture(t)
	want := func(user crm.RecordID) {
		t.Helper()
		for range 3 { // the first two fill the caches
			fx.withReader("admin", func(rd *store.Reader) error {
				users := rd.Schema().Entity("user")
				id, _, err := rd.Lookup(users, users.Field("email"), crm.EmailValue("desk@example.com"))
				if id != user {
					t.Errorf("found %s, want %s", id, user)
				}
				return err
			})
		}
	}
	for _, user := range []string{"sales", "service"} {
		fx.assertAccepted(fx.editAs("cluster", "patch", "user", user, fields{"email": "desk@example.com"}))
		want(recordID(user))
		fx.assertAccepted(fx.editAs("cluster", "patch", "user", user, fields{"email": user + "2@example.com"}))
		want(crm.RecordID{})
	}
}

func TestTitleAndSharedRecord_EqualRecord(t *testing.T) {
	x := newListTrial(t, 1)
	for range 200 {
		if err := x.edit(); err != nil {
			t.Fatal(err)
		}
		x.withReader(oneOf(x.rnd, listUsers...), func(rd *store.Reader) error {
			e, id := rd.Schema().Entity("account"), recordID(x.anyRecord("account"))
			title, titleErr := rd.Title(e.ID, id)
			shared, sharedErr := rd.SharedRecord(e.ID, id)
			rec, err := rd.Record(e.ID, id)
			if !reflect.DeepEqual(shared, rec) || rec == nil && title != "" || rec != nil && title != e.TitleOf(rec) {
				t.Errorf("title %q and shared record %v, but the record is %v", title, shared, rec)
			}
			return errors.Join(titleErr, sharedErr, err)
		})
	}
}

// A change stream asks for each changed activity, even if its caller may read none.
func TestSharedRecord_HiddenEntity(t *testing.T) {
	fx := newFixture(t)
	fx.create("account", "hidden", fields{"name": "Acme", "territory": "lisbon"})
	fx.create("user", "roleless", fields{"name": "Roleless", "email": "roleless@example.com"})
	fx.withReader("roleless", func(rd *store.Reader) error {
		if rd.Schema().EntityByID(catalog.Account) != nil {
			t.Fatal("a user without a role can see the entity")
		}
		rec, err := rd.SharedRecord(catalog.Account, recordID("hidden"))
		if rec != nil {
			t.Errorf("got %v, want no record", rec)
		}
		return err
	})
}

// A stream can be a second late, and a workflow often edits a record right after it was reassigned.
func TestVisibilityChange_AfterLaterChanges(t *testing.T) {
	fx := newListTrial(t, 1)
	fx.create("account", "moved", fields{"name": "Acme", "territory": "lisbon", "owner": link("of-own")})
	reassigned := fx.editAs("cluster", "patch", "account", "moved", fields{"owner": link("sales")})
	renamed := fx.editAs("cluster", "patch", "account", "moved", fields{"name": "Apex"})
	for rev, want := range map[crm.Rev]store.VisibilityChange{reassigned.Rev: store.NoLongerVisible, renamed.Rev: store.NotVisible} {
		fx.withReader("of-own", func(rd *store.Reader) error {
			got, err := rd.VisibilityChange(crm.Change{Entity: catalog.Account, Record: recordID("moved"), Rev: rev})
			if got != want {
				t.Errorf("revision %d: got %d, want %d", rev, got, want)
			}
			return err
		})
	}
}

// Every request builds a scope, every stream checks every change, and every row of a list has titles.
func TestFrequentReads_Allocations(t *testing.T) {
	fx := newFixture(t)
	fx.create("account", "read", fields{"name": "Acme", "territory": "lisbon", "owner": link("sales")})
	fx.withReader("sales", func(rd *store.Reader) (err error) {
		for _, c := range []struct {
			name  string
			limit float64
			read  func()
		}{
			{"scope", 13, func() { _, err = rd.As("sales@example.com", access.Read, time.Time{}) }},
			{"change", 1, func() { _, err = rd.VisibilityChange(crm.Change{Entity: catalog.Account, Record: recordID("read")}) }},
			{"title", 3, func() { _, err = rd.Title(catalog.Account, recordID("read")) }},
		} {
			if n := testing.AllocsPerRun(100, c.read); n > c.limit || err != nil {
				t.Errorf("%s: %v allocations, want at most %v; error %v", c.name, n, c.limit, err)
			}
		}
		return nil
	})
}
