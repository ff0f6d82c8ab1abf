package clustertest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

func TestReapply(t *testing.T) {
	withFixture(t, func(s fixture) {
		// The second edit has as many ops as a mutation can hold, and the third will fail again.
		large := strings.Repeat(" ; edit contact/ana points+=1", crm.MaxOps)[3:]
		s.do("cluster masters=1 branches=lisbon",
			"do hq create account/local name=Local territory=lisbon ; create contact/rui last_name=Melo account=local",
			"converge", "cut lisbon",
			"create hq account/first name=First external_id=A1 territory=key-accounts",
			"create hq contact/first last_name=First external_id=C1 account=first",
			"do lisbon create account/second name=Second territory=lisbon ; create order/one account=second order_date=2000-01-01 ; "+
				"create contact/ana last_name=Reis account=second ; edit contact/rui external_id=C1",
			"do lisbon "+large,
			"do lisbon edit contact/ana title=Buyer ; edit account/second external_id=A1",
			"edit lisbon order/one description=rush",
			"heal", "converge")
		hq, err := s.client(s.ctx, "hq")
		s.must(err)
		open := func() []api.ReviewItem { // newest first
			page, err := hq.Reviews().Page(s.ctx, client.ReviewQuery{Kind: "rejected"})
			s.must(err)
			slices.SortFunc(page.Items, func(a, b api.ReviewItem) int { return cmp.Compare(b.Seq, a.Seq) })
			return page.Items
		}
		items := open()
		if len(items) != 4 || items[3].Dependents != 3 {
			t.Fatalf("got %d items, want 4, of which 3 depend on the oldest", len(items))
		}
		cause, failing := items[3], items[1]

		// Only the number that the branch issued for that record is exempt from the check.
		order := crm.OpJSON{Op: "create", Entity: "order", Fields: map[string]json.RawMessage{
			"account": fmt.Appendf(nil, "%q", s.id("account/first")), "order_date": []byte(`"2000-01-01"`), "number": []byte(`"ORD-LISBON-000001"`)}}
		guards := []api.Guard{{Kind: "exists", Entity: "review", Record: cause.ID}}
		_, err = hq.Records().Mutate(s.ctx, api.MutationRequest{Intent: "review.apply", Ops: []crm.OpJSON{order}, Guards: guards}, 0)
		if err == nil || !strings.Contains(err.Error(), "number series") {
			t.Errorf("an order with a number of the branch: got %v, want it refused", err)
		}

		s.do("edit hq contact/first external_id=C0")
		if _, err := hq.Reviews().Resolve(s.ctx, cause.ID, "apply", 0); err == nil || !strings.Contains(err.Error(), failing.ID) || len(open()) != 2 {
			t.Fatalf("got %v and %d open items, want an error that names the third item, and 2", err, len(open()))
		}
		s.do("edit hq account/first external_id=A0")
		_, err = hq.Reviews().Resolve(s.ctx, failing.ID, "apply", 0)
		s.must(err)
		for _, c := range [][3]string{
			{"order/one", "number", "ORD-LISBON-000001"},
			{"contact/ana", "points", "1000"},
			{"contact/ana", "title", "Buyer"},
			{"order/one", "description", "rush"},
		} {
			if got, err := s.value("hq", crm.Consistency{Level: crm.Local}, c[0], c[1]); got != c[2] || err != nil {
				t.Errorf("%s of %s is %q (%v), want %q", c[1], c[0], got, err, c[2])
			}
		}
		if left := open(); len(left) != 0 {
			t.Errorf("%d items are still open", len(left))
		}
	})
}
