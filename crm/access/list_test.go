package access_test

import (
	"errors"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// Lists share cached records between users, so one user's list must not affect what another sees.
func TestList_CachedRecordsFollowEachScope(t *testing.T) {
	fx := newFixture(t)
	permission := fields{"role": "clerk", "entity": "account", "read": "own", "hidden": []string{"credit_limit"}}
	fx.assertAccepted(fx.editAs("admin", "create", "permission", "clerk", permission))
	fx.addUser("clerk", fields{"roles": []string{"clerk"}})
	for _, owner := range []string{"clerk", "rival"} {
		account := fields{"name": "Acme", "territory": "lisbon", "owner": link(owner), "credit_limit": "500 EUR"}
		fx.assertAccepted(fx.editAs("cluster", "create", "account", "of "+owner, account))
	}
	check := func(user string, wantRecords int, wantLimit bool) error {
		return fx.db.View(func(tx *store.Tx) error {
			rd, err := store.NewReader(tx, nil)
			if err != nil {
				return err
			}
			if rd, err = rd.As(user+"@example.com", access.Read, time.Time{}); err != nil {
				return err
			}
			l := query.List{Entity: rd.Schema().Entity("account")}
			if l.Where, err = query.Parse(rd.Schema(), l.Entity, `name == "Acme"`); err != nil {
				return err
			}
			page, err := rd.List(l)
			if len(page.Records) != wantRecords {
				t.Errorf("%s sees %d records, want %d", user, len(page.Records), wantRecords)
			}
			for _, r := range page.Records {
				if limit := r.Value(tx.Schema().Entity("account").Field("credit_limit").ID); limit.IsNull() == wantLimit {
					t.Errorf("%s sees the credit limit %q", user, limit)
				}
			}
			return err
		})
	}
	for range 2 {
		if err := errors.Join(check("admin", 2, true), check("clerk", 1, false)); err != nil {
			t.Fatal(err)
		}
	}
}
