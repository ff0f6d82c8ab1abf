package e2e

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
)

var webhookKills = flag.Int("webhook-kills", 4, "number of kills in TestWebhook_SurvivesKills; each has 500 edits")

// A webhookReceiver records the IDs under which each record was delivered.
type webhookReceiver struct {
	t        *testing.T
	mu       sync.Mutex
	secret   string
	ids      map[string]string
	requests int
}

func (r *webhookReceiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	payload, err := client.VerifyWebhook(req, r.secret)
	if err != nil { // for example, the sender was killed in the middle of the request
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	id := req.Header.Get("webhook-id")
	if first, ok := r.ids[payload.Data.Record]; ok && first != id {
		r.t.Errorf("record %s was delivered as %s and as %s", payload.Data.Record, first, id)
	}
	r.ids[payload.Data.Record], r.requests = id, r.requests+1
}

func (r *webhookReceiver) await(ctx context.Context, records int) {
	must(r.t, Await(ctx, fmt.Sprint(records, " deliveries"), func() (bool, error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		return len(r.ids) >= records, nil
	}))
}

// The master that runs the jobs is killed during deliveries, and stays down until another has finished them. In every other
// round it is a follower, because only that one has the platform role.
func TestWebhook_SurvivesKills(t *testing.T) {
	const editsPerKill = 500
	ctx, c := newCluster(t, 3)
	settings := filepath.Join(t.TempDir(), "tradepost.yaml")
	must(t, os.WriteFile(settings, []byte("egress_allow: [127.0.0.1]\n"), 0o600))
	for _, p := range c.Masters {
		p.args = append(p.args, "--config", settings)
		must(t, p.Stop())
		must(t, p.Start())
		must(t, p.AwaitReady(ctx))
	}
	receiver := &webhookReceiver{t: t, ids: map[string]string{}}
	server := httptest.NewServer(receiver)
	defer server.Close()
	clientOf := func(p *Process) *client.Client {
		cl, err := p.Client()
		must(t, err)
		return cl
	}
	hook, err := clientOf(c.Masters[0]).Webhooks().Create(ctx, api.NewWebhook{Name: "sync", URL: server.URL, Events: []string{"activity.created"}})
	must(t, err)
	receiver.secret = hook.Secret

	branch := clientOf(c.Replicas[0])
	for round := range *webhookKills {
		leader, err := c.Leader(ctx)
		must(t, err)
		victim := c.Masters[(slices.Index(c.Masters, leader)+round%2)%len(c.Masters)]
		var wantNode crm.NodeID
		for _, p := range c.Masters {
			var s api.Status
			must(t, clientOf(p).Status(ctx, &s))
			setPlatformRole(ctx, t, clientOf(leader), s.Node, p == victim)
			if p == victim && p != leader {
				wantNode = s.Node
			}
		}
		must(t, Await(ctx, "the assignment of the queue", func() (bool, error) {
			s, err := clientOf(leader).JobQueue().Status(ctx)
			return err == nil && s.Node == wantNode, err
		}))
		for i := range editsPerKill {
			_, err := branch.Create(ctx, "activity", api.Fields{"at": "2026-01-01T00:00:00Z"}, 0)
			if must(t, err); i == editsPerKill/2 {
				receiver.await(ctx, round*editsPerKill+1)
				must(t, victim.Kill())
			}
		}
		receiver.await(ctx, (round+1)*editsPerKill)
		must(t, victim.Start())
		must(t, victim.AwaitReady(ctx))
	}

	total := *webhookKills * editsPerKill
	var first []string
	for _, p := range c.Masters {
		var events []string
		for page, err := range clientOf(p).FollowEvents(ctx, client.EventQuery{Entities: []string{"activity"}, Limit: 1000}) {
			must(t, err)
			for _, ev := range page.Items {
				events = append(events, ev.ID+ev.Record)
			}
			if len(events) >= total && !page.HasMore {
				break
			}
		}
		if first == nil {
			first = events
		}
		if len(events) != total || !slices.Equal(events, first) {
			t.Errorf("%s has %d events, want the same %d on every master", p.Name, len(events), total)
		}
	}
	if reviews, _, err := clientOf(c.Masters[0]).Page(ctx, "review", client.Query{}); err != nil || len(reviews.Items) > 0 {
		t.Errorf("got review items %v, %v, want none", reviews.Items, err)
	}
	server.Close()
	t.Logf("%d kills: %d edits, %d delivered under one ID each, in %d requests", *webhookKills, total, len(receiver.ids), receiver.requests)
}

func setPlatformRole(ctx context.Context, t *testing.T, cl *client.Client, n crm.NodeID, on bool) {
	service := discovery.Service{State: discovery.Off}
	if on {
		service.State = discovery.On
	}
	_, err := cl.ChangeNode(ctx, n, api.NodeChange{Services: map[discovery.Role]discovery.Service{discovery.Platform: service}, Force: true})
	must(t, err)
}
