package server

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/recovery"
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

func (n *testNode) mustCreate(t *testing.T, entity string, fields api.Fields) string {
	t.Helper()
	out, err := n.api.Records().Create(t.Context(), entity, fields, 0)
	must(t, err)
	return out.Item.ID
}

func (n *testNode) mustPatch(t *testing.T, entity, id string, fields api.Fields) {
	t.Helper()
	_, err := n.api.Records().Patch(t.Context(), entity, id, "", fields, 0)
	must(t, err)
}

// userWithRole creates a user at the site lisbon, and returns the user's ID and client.
func (n *testNode) userWithRole(t *testing.T, role string) (string, *client.Client) {
	return n.userAtSite(t, role, "lisbon")
}

func (n *testNode) userAtSite(t *testing.T, role, site string) (string, *client.Client) {
	id := n.mustCreate(t, "user", api.Fields{"name": role, "email": role + "@example.com", "roles": []string{role}, "site": site})
	token, err := n.api.Users().CreateToken(t.Context(), "user", id)
	must(t, err)
	return id, &client.Client{BaseURL: n.api.BaseURL, Token: token.Token}
}

func TestEvents_ListEachOfflineEditOnceAcrossARestart(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		feed := newFeedReader(t, master.api)
		var followed []string
		var follower sync.WaitGroup
		pages := master.api.Events().Follow(t.Context(), client.EventQuery{After: feed.cursor})
		follower.Go(func() {
			for page := range pages {
				for _, ev := range page.Items {
					if followed = append(followed, ev.Type); ev.Type == "restored" {
						return
					}
				}
			}
		})
		master.stop()

		id := branch.mustCreate(t, "account", api.Fields{"name": "Borealis"})
		branch.mustPatch(t, "account", id, api.Fields{"description": "First"})
		branch.mustPatch(t, "account", id, api.Fields{"description": "First"})
		branch.mustPatch(t, "account", id, api.Fields{"description": nil, "name": "Boreal"})
		must(t, branch.api.Do(t.Context(), "DELETE", "/api/v1/account/"+id, nil, nil))
		must(t, branch.api.Do(t.Context(), "POST", "/api/v1/account/"+id+"/restore", nil, nil))
		if _, err := branch.api.Events().Page(t.Context(), client.EventQuery{}); crm.CodeOf(err) != crm.CodeNotFound {
			t.Errorf("events at a branch: got %v, want not_found", err)
		}

		startNode(t, master.settings)
		follower.Wait()
		if got := fmt.Sprint(followed); got != "[created updated updated deleted restored]" {
			t.Errorf("FollowEvents yielded %s", got)
		}
		feed.want("account created", "account updated description", "account updated name description", "account deleted", "account restored")
	})
}

func TestEvents_ApplyPermissionsAndErasure(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, _ := newPair(t)
		_, err := master.api.Territories().Add(t.Context(), "nordics", "Nordics", 0)
		must(t, err)
		master.mustCreate(t, "permission", api.Fields{"role": "intern", "entity": "contact", "read": "own"})
		other, _ := master.userWithRole(t, "sales")
		_, agentClient := master.userWithRole(t, "service")
		intern, internClient := master.userWithRole(t, "intern")
		service, own := newFeedReader(t, agentClient), newFeedReader(t, internClient)

		account := master.mustCreate(t, "account", api.Fields{"name": "Borealis", "territory": "iberia"})
		contact := master.mustCreate(t, "contact", api.Fields{"last_name": "Silva", "account": account, "owner": intern})
		master.mustCreate(t, "account", api.Fields{"name": "Fjord", "territory": "nordics"})
		master.mustCreate(t, "lead", api.Fields{"last_name": "Costa", "territory": "iberia"})
		master.mustPatch(t, "account", account, api.Fields{"annual_revenue": "5 EUR"})
		master.mustPatch(t, "account", account, api.Fields{"annual_revenue": "6 EUR", "name": "Boreal"})
		service.want("account created", "contact created", "account updated name")
		own.want("contact created")

		master.mustPatch(t, "contact", contact, api.Fields{"owner": other})
		master.mustPatch(t, "account", account, api.Fields{"territory": "nordics"})
		master.mustPatch(t, "contact", contact, api.Fields{"title": "Buyer"})
		service.want("account removed", "contact removed")
		own.want("contact removed")

		master.mustPatch(t, "account", account, api.Fields{"territory": "iberia"})
		service.want("account updated", "contact updated")
		master.mustPatch(t, "contact", contact, api.Fields{"owner": intern})
		own.want("contact updated")

		_, err = master.api.Privacy().Erase(t.Context(), api.ErasureRequest{Records: []string{"contact:" + contact}, Reason: "Request"})
		must(t, err)
		service.want("contact erased")
		own.want("contact erased")
	})
}

func TestEvents_WaitEndsWithAnEventOrTheTimeout(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, _ := newPair(t)
		q := client.EventQuery{After: newFeedReader(t, master.api).cursor, Entities: []string{"lead"}, Wait: 20 * time.Second}
		var page api.EventPage
		var waiter sync.WaitGroup
		start := time.Now()
		waiter.Go(func() { page, _ = master.api.Events().Page(t.Context(), q) })
		master.mustCreate(t, "account", api.Fields{"name": "Borealis"})
		lead := master.mustCreate(t, "lead", api.Fields{"last_name": "Costa"})
		if waiter.Wait(); len(page.Items) != 1 || page.Items[0].Record != lead || time.Since(start) > time.Second {
			t.Fatalf("got %+v after %v, want the lead at once", page, time.Since(start))
		}
		q.After, start = page.Next, time.Now()
		page, err := master.api.Events().Page(t.Context(), q)
		if err != nil || len(page.Items) > 0 || page.Next != q.After || time.Since(start).Round(time.Second) != q.Wait {
			t.Errorf("got %+v, %v after %v, want an empty page after %v", page, err, time.Since(start), q.Wait)
		}
	})
}

func TestEvents_RefuseBadQueriesAndCursorsFromBeforeARecovery(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, _ := newPair(t)
		cursor := newFeedReader(t, master.api).cursor
		for _, q := range []client.EventQuery{{After: "12"}, {After: cursor + "x"}, {Wait: time.Hour}, {Limit: 1001}, {Entities: []string{"node"}}} {
			if _, err := master.api.Events().Page(t.Context(), q); crm.CodeOf(err) != crm.CodeInvalid {
				t.Errorf("%+v: got %v, want invalid", q, err)
			}
		}
		master.stop()
		_, err := recovery.Promote(t.Context(), master.settings, testEnv)
		must(t, err)
		master = startNode(t, master.settings)
		eventually(t, master.app.Ready)
		if _, err := master.api.Events().Page(t.Context(), client.EventQuery{After: cursor}); crm.CodeOf(err) != api.CodeCursorExpired {
			t.Errorf("got %v, want cursor_expired", err)
		}
	})
}

func TestEvents_FailOverToAnotherMaster(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		first, branch := newPair(t)
		token, err := first.api.JoinTokens().Create(t.Context(), "hq", "master", time.Hour)
		must(t, err)
		s := newTestSettings(t, filepath.Join(t.TempDir(), "second"))
		_, err = Join(t.Context(), s, auth.RoleMaster, token.Token, testEnv)
		must(t, err)
		second, failover := startNode(t, s), &client.Failover{Site: "lisbon", Tokens: map[string]string{}}
		eventually(t, second.app.Ready)
		for _, n := range []*testNode{first, branch} {
			failover.Tokens[n.api.BaseURL] = n.api.Token
			_, err = second.api.Nodes().Update(t.Context(), n.id.Node, api.NodeChange{URL: &n.api.BaseURL})
			must(t, err)
		}
		feed := newFeedReader(t, &client.Client{BaseURL: second.api.BaseURL, Token: second.api.Token, Failover: failover})
		first.mustCreate(t, "lead", api.Fields{"last_name": "Costa"})
		second.stop()
		feed.want("lead created")
	})
}
