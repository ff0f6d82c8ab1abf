package clustertest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A response holds the parts of an HTTP response that the idempotency cases compare.
type response struct {
	Node     crm.NodeID
	Seq      crm.Seq
	Record   struct{ ID string }
	Code     crm.Code
	status   int
	location string
	replayed bool
}

// asReplay returns the response that a retry must get.
func (r response) asReplay() response {
	r.replayed = true
	return r
}

func (s nodeUnderTest) clientOf(node string) *client.Client {
	c, err := s.client(s.ctx, node)
	s.must(err)
	return c
}

// send sends a request with an idempotency key. @NODE stands for the name of the node under test.
func (s nodeUnderTest) send(c *client.Client, key, method, path, body string) (out response) {
	req, err := http.NewRequestWithContext(s.ctx, method, c.BaseURL+"/api/v1/"+path, strings.NewReader(strings.ReplaceAll(body, "@NODE", s.name)))
	s.must(err)
	req.Header.Set("Authorization", "Bearer "+c.Token)
	req.Header.Set(api.HeaderIdempotencyKey, key+"-"+s.name)
	resp, err := c.HTTP.Do(req)
	if err == nil {
		defer resp.Body.Close()
		err = json.NewDecoder(resp.Body).Decode(&out)
	}
	if err != nil {
		s.errorf("%s %s: %v", method, path, err)
		return out
	}
	out.status, out.location, out.replayed = resp.StatusCode, resp.Header.Get("Location"), resp.Header.Get(api.HeaderReplayed) == "true"
	return out
}

func (s nodeUnderTest) wantResponse(label string, got, want response) {
	if got != want {
		s.errorf("%s: got %+v, want %+v", label, got, want)
	}
}

// wantAccounts checks how many accounts with the name the leader has after all edits are committed.
func (s nodeUnderTest) wantAccounts(name string, want int) {
	s.do("converge")
	page, _, err := s.clientOf("hq").Records().Page(s.ctx, "account", client.Query{Filter: fmt.Sprintf(`name == "%s %s"`, name, s.name)})
	s.must(err)
	if len(page.Items) != want {
		s.errorf("%d accounts are named %s, want %d", len(page.Items), name, want)
	}
}

func (s nodeUnderTest) retryIsReplayed() {
	const body = `{"name":"Retried @NODE","territory":"north"}`
	c := s.clientOf(s.name)
	first := s.send(c, "create", "POST", "account", body)
	if first.status != http.StatusCreated || first.replayed || first.Record.ID == "" {
		s.errorf("first attempt: got %+v, want 201 with a new record", first)
	}
	s.wantResponse("retry", s.send(c, "create", "POST", "account", body), first.asReplay())
	reused := response{status: http.StatusUnprocessableEntity, Code: crm.CodeKeyReused}
	s.wantResponse("another body", s.send(c, "create", "POST", "account", `{"name":"Other"}`), reused)
	s.wantResponse("another path", s.send(c, "create", "POST", "lead", body), reused)
	if !s.isMaster {
		s.do("converge") // the key reaches the masters with the edit
	}
	for _, m := range s.cluster.Masters() {
		s.wantResponse("retry at "+m.Name, s.send(s.clientOf(m.Name), "create", "POST", "account", body), first.asReplay())
	}
	s.wantAccounts("Retried", 1)

	// A delayed retry does not undo what happened since.
	path := "account/" + first.Record.ID
	deleted := s.send(c, "delete", "DELETE", path, "")
	s.wantResponse("retry of a delete", s.send(c, "delete", "DELETE", path, ""), deleted.asReplay())
	s.wantAccounts("Retried", 0)
	s.send(c, "restore", "POST", path+"/restore", "")
	if retry := s.send(c, "delete", "DELETE", path, ""); retry.Seq != deleted.Seq || !retry.replayed {
		s.errorf("delayed retry of a delete: got %+v, want a replay", retry)
	}
	s.wantAccounts("Retried", 1)
}

// Concurrent attempts with one key commit once. If the node under test is a master, attempts are also sent
// to every master.
func (s nodeUnderTest) concurrentRetriesCommitOnce() {
	clients := []*client.Client{s.clientOf(s.name), s.clientOf(s.name), s.clientOf(s.name)}
	for _, m := range s.cluster.Masters() {
		if s.isMaster {
			clients = append(clients, s.clientOf(m.Name))
		}
	}
	responses := make([]response, len(clients))
	var wg sync.WaitGroup
	for i, c := range clients {
		wg.Go(func() {
			responses[i] = s.send(c, "race", "POST", "account", `{"name":"Raced @NODE","territory":"north"}`)
		})
	}
	wg.Wait()
	committed := 0
	for _, r := range responses {
		s.wantResponse("concurrent attempt", r.asReplay(), responses[0].asReplay())
		if r.status == http.StatusCreated && !r.replayed {
			committed++
		}
	}
	if committed != 1 {
		s.errorf("%d attempts report that they committed, want 1", committed)
	}
	s.wantAccounts("Raced", 1)
}

func (s nodeUnderTest) keySurvivesACrash() {
	const body = `{"name":"Crashed @NODE","territory":"north"}`
	first := s.send(s.clientOf(s.name), "crash", "POST", "account", body)
	s.do("crash "+s.name, "restart "+s.name, "converge")
	s.wantResponse("retry", s.send(s.clientOf(s.name), "crash", "POST", "account", body), first.asReplay())
	s.wantAccounts("Crashed", 1)
}
