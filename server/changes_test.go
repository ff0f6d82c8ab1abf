package server_test

import (
	"bufio"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// A changeReader reads the stream of changes to accounts and contacts, and resumes it as a browser would.
type changeReader struct {
	t      *testing.T
	client *client.Client
	lastID string
	lines  *bufio.Scanner
}

func (c *changeReader) connect(want ...string) {
	c.t.Helper()
	req, err := http.NewRequestWithContext(c.t.Context(), "GET", c.client.BaseURL+"/api/v1/changes?entity=account,contact", nil)
	must(c.t, err)
	req.Header.Set("Authorization", "Bearer "+c.client.Token)
	req.Header.Set("Last-Event-ID", c.lastID)
	resp, err := http.DefaultClient.Do(req)
	must(c.t, err)
	c.t.Cleanup(func() { resp.Body.Close() })
	c.lines = bufio.NewScanner(resp.Body)
	for _, w := range want {
		if got := c.next(); got != w {
			c.t.Fatalf("got %q, want %q", got, w)
		}
	}
}

// next returns the name of the next event, or what happened to which record.
func (c *changeReader) next() (name string) {
	var ev api.ChangeEvent
	for c.lines.Scan() && c.lines.Text() != "" {
		switch key, value, _ := strings.Cut(c.lines.Text(), ": "); key {
		case "event":
			name = value
		case "id":
			c.lastID = value
		case "data":
			must(c.t, json.Unmarshal([]byte(value), &ev))
		}
	}
	if name == "heartbeat" {
		return c.next()
	}
	if ev.Deleted {
		name = "deleted"
	} else if ev.MovedOut {
		name = "left"
	}
	return strings.TrimSpace(name + " " + ev.ID)
}

func TestChanges_ResumeAtAMaster(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		_, err := master.Client.Territories().Add(t.Context(), "nordics", "Nordics", 0)
		must(t, err)
		user, cl := master.AddUser(t, "service", "lisbon")
		create := func(name, territory string) string {
			return master.Create(t, "account", api.Fields{"name": name, "territory": territory})
		}
		stream, atBranch := &changeReader{t: t, client: cl}, &changeReader{t: t, client: branch.Client}
		moved, deleted := create("Borealis", "iberia"), create("Contoso", "iberia")
		stream.connect("ready")
		atBranch.connect("ready")

		create("Hidden", "nordics")
		master.Create(t, "lead", api.Fields{"last_name": "Costa", "territory": "iberia"})
		master.Patch(t, "account", moved, api.Fields{"territory": "nordics"})
		master.Patch(t, "account", moved, api.Fields{"name": "Boreal"})
		must(t, master.Client.Do(t.Context(), "DELETE", "/api/v1/account/"+deleted, nil, nil))
		added := create("Dynamo", "iberia")
		stream.connect("left "+moved, "deleted "+deleted, "change "+added, "ready")

		create("Echo", "iberia")
		stream.next()
		last := create("Fjord", "iberia")
		stream.next()
		stream.connect("change "+last, "ready") // the last revision may have been received only in part

		master.Patch(t, "user", user, api.Fields{"roles": []string{"sales"}})
		stream.connect("reload")
		for _, id := range []string{atBranch.lastID, "1.1.1.1", "nonsense"} {
			(&changeReader{t: t, client: master.Client, lastID: id}).connect("reload")
		}
	})
}
