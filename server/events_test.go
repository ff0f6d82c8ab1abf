package server_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// A feedReader reads the change feed one event at a time, so that every event's cursor is used.
type feedReader struct {
	t      *testing.T
	client *client.Client
	cursor string
}

func newFeedReader(t *testing.T, cl *client.Client) *feedReader {
	f := &feedReader{t, cl, api.CursorNow}
	f.want()
	return f
}

// want checks the events since the last call, each as "entity type fields".
func (f *feedReader) want(want ...string) {
	f.t.Helper()
	var got []string
	for more := true; more; {
		page, err := f.client.Events().Page(f.t.Context(), client.EventQuery{After: f.cursor, Limit: 1})
		must(f.t, err)
		for _, ev := range page.Items {
			got = append(got, strings.Join(append([]string{ev.Entity, ev.Type}, ev.Fields...), " "))
		}
		f.cursor, more = page.Next, page.HasMore
	}
	if diff := cmp.Diff(want, got); diff != "" {
		f.t.Errorf("events (-want +got):\n%s", diff)
	}
}

func TestEvents_ListEachOfflineEditOnceAcrossARestart(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		feed := newFeedReader(t, master.Client)
		var followed []string
		var follower sync.WaitGroup
		pages := master.Client.Events().Follow(t.Context(), client.EventQuery{After: feed.cursor})
		follower.Go(func() {
			for page := range pages { //nolint:errcheck // the events received are checked below
				for _, ev := range page.Items {
					if followed = append(followed, ev.Type); ev.Type == "restored" {
						return
					}
				}
			}
		})
		master.Stop()

		id := branch.Create(t, "account", api.Fields{"name": "Borealis"})
		branch.Patch(t, "account", id, api.Fields{"description": "First"})
		branch.Patch(t, "account", id, api.Fields{"description": "First"})
		branch.Patch(t, "account", id, api.Fields{"description": nil, "name": "Boreal"})
		must(t, branch.Client.Do(t.Context(), "DELETE", "/api/v1/account/"+id, nil, nil))
		must(t, branch.Client.Do(t.Context(), "POST", "/api/v1/account/"+id+"/restore", nil, nil))
		if _, err := branch.Client.Events().Page(t.Context(), client.EventQuery{}); crm.CodeOf(err) != crm.CodeNotFound {
			t.Errorf("events at a branch: got %v, want not_found", err)
		}

		servertest.Start(t, master.Settings)
		follower.Wait()
		if got := fmt.Sprint(followed); got != "[created updated updated deleted restored]" {
			t.Errorf("FollowEvents yielded %s", got)
		}
		feed.want("account created", "account updated description", "account updated name description", "account deleted", "account restored")
	})
}

func TestEvents_ApplyPermissionsAndErasure(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, _ := newPair(t)
		_, err := master.Client.Territories().Add(t.Context(), "nordics", "Nordics", 0)
		must(t, err)
		master.Create(t, "permission", api.Fields{"role": "intern", "entity": "contact", "read": "own"})
		other, _ := master.AddUser(t, "sales", "lisbon")
		_, agentClient := master.AddUser(t, "service", "lisbon")
		intern, internClient := master.AddUser(t, "intern", "lisbon")
		service, own := newFeedReader(t, agentClient), newFeedReader(t, internClient)

		account := master.Create(t, "account", api.Fields{"name": "Borealis", "territory": "iberia"})
		contact := master.Create(t, "contact", api.Fields{"last_name": "Silva", "account": account, "owner": intern})
		master.Create(t, "account", api.Fields{"name": "Fjord", "territory": "nordics"})
		master.Create(t, "lead", api.Fields{"last_name": "Costa", "territory": "iberia"})
		master.Patch(t, "account", account, api.Fields{"annual_revenue": "5 EUR"})
		master.Patch(t, "account", account, api.Fields{"annual_revenue": "6 EUR", "name": "Boreal"})
		service.want("account created", "contact created", "account updated name")
		own.want("contact created")

		master.Patch(t, "contact", contact, api.Fields{"owner": other})
		master.Patch(t, "account", account, api.Fields{"territory": "nordics"})
		master.Patch(t, "contact", contact, api.Fields{"title": "Buyer"})
		service.want("account removed", "contact removed")
		own.want("contact removed")

		master.Patch(t, "account", account, api.Fields{"territory": "iberia"})
		service.want("account updated", "contact updated")
		master.Patch(t, "contact", contact, api.Fields{"owner": intern})
		own.want("contact updated")

		_, err = master.Client.Privacy().Erase(t.Context(), api.ErasureRequest{Records: []string{"contact:" + contact}, Reason: "Request"})
		must(t, err)
		service.want("contact erased")
		own.want("contact erased")
	})
}

func TestEvents_WaitEndsWithAnEventOrTheTimeout(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, _ := newPair(t)
		q := client.EventQuery{After: newFeedReader(t, master.Client).cursor, Entities: []string{"lead"}, Wait: 20 * time.Second}
		var page api.EventPage
		var waiter sync.WaitGroup
		start := time.Now()
		waiter.Go(func() { page, _ = master.Client.Events().Page(t.Context(), q) })
		master.Create(t, "account", api.Fields{"name": "Borealis"})
		lead := master.Create(t, "lead", api.Fields{"last_name": "Costa"})
		if waiter.Wait(); len(page.Items) != 1 || page.Items[0].Record != lead || time.Since(start) > time.Second {
			t.Fatalf("got %+v after %v, want the lead at once", page, time.Since(start))
		}
		q.After, start = page.Next, time.Now()
		page, err := master.Client.Events().Page(t.Context(), q)
		if err != nil || len(page.Items) > 0 || page.Next != q.After || time.Since(start).Round(time.Second) != q.Wait {
			t.Errorf("got %+v, %v after %v, want an empty page after %v", page, err, time.Since(start), q.Wait)
		}
	})
}

func TestEvents_RefuseBadQueriesAndCursorsFromBeforeARecovery(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, _ := newPair(t)
		cursor := newFeedReader(t, master.Client).cursor
		for _, q := range []client.EventQuery{{After: "12"}, {After: cursor + "x"}, {Wait: time.Hour}, {Limit: 1001}, {Entities: []string{"node"}}} {
			if _, err := master.Client.Events().Page(t.Context(), q); crm.CodeOf(err) != crm.CodeInvalid {
				t.Errorf("%+v: got %v, want invalid", q, err)
			}
		}
		master.Stop()
		_, err := recovery.Promote(t.Context(), master.Settings, servertest.Env())
		must(t, err)
		master = servertest.Start(t, master.Settings)
		servertest.Eventually(t, master.App().Ready)
		if _, err := master.Client.Events().Page(t.Context(), client.EventQuery{After: cursor}); crm.CodeOf(err) != api.CodeCursorExpired {
			t.Errorf("got %v, want cursor_expired", err)
		}
	})
}

func TestEvents_FailOverToAnotherMaster(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		first, branch := newPair(t)
		token, err := first.Client.Nodes().Add(t.Context(), api.NewNode{Site: "hq", Role: "master"})
		must(t, err)
		s := servertest.Settings(t)
		_, err = server.Join(t.Context(), s, token.Token, servertest.Env())
		must(t, err)
		second, failover := servertest.Start(t, s), &client.Failover{Site: "lisbon", Tokens: map[string]string{}}
		servertest.Eventually(t, second.App().Ready)
		for _, n := range []*servertest.Node{first, branch} {
			failover.Tokens[n.Client.BaseURL] = n.Client.Token
		}
		feed := newFeedReader(t, &client.Client{BaseURL: second.Client.BaseURL, Token: second.Client.Token, Failover: failover})
		first.Create(t, "lead", api.Fields{"last_name": "Costa"})
		second.Stop()
		feed.want("lead created")
	})
}
