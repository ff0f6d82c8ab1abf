package httpapi_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// If a node does not offer an operation, the error says which node does.
func TestOperate_NotOffered(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	s.run(t, scenario{name: "outbox", method: "GET", path: "/api/v1/outbox",
		status: 404, code: "not_found", want: []string{"not available on this node; use "}})
	s.goOffline()
	patterns := []string{
		"GET raft/peers", "POST raft/peers/transfer",
		"POST nodes/1/thaw", "GET wan", "POST wan",
	}
	for _, pattern := range patterns {
		method, path, _ := strings.Cut(pattern, " ")
		s.run(t, scenario{name: pattern, method: method, path: "/api/v1/" + path,
			status: 404, code: "not_found", want: []string{"not available on this node; use "}})
	}
	s.run(t, scenario{name: "join token", method: "POST", path: "/api/v1/nodes", body: `{"site":"porto","role":"replica"}`,
		status: 403, code: "forbidden", want: []string{"against a master"}})
	s.run(t, scenario{name: "status", method: "GET", path: "/api/v1/status", status: 200, want: []string{`"site":"lisbon"`}})
	s.run(t, scenario{name: "nodes", method: "GET", path: "/api/v1/nodes", status: 200, want: []string{`"node":1`, `"site":"lisbon"`}})
	if nodes, err := s.client.Nodes().List(t.Context()); err != nil || nodes[0].State != "" {
		t.Errorf("nodes without gossip: got %+v, %v, want an empty state", nodes, err)
	}
}

func TestOperate(t *testing.T) {
	t.Parallel()
	var calls []string
	record := func(words ...any) { calls = append(calls, strings.TrimSpace(fmt.Sprintln(words...))) }
	link := api.SimulatedLink{A: "a", B: "b", RTTMillis: 80, Cut: true, Bytes: 5}
	s := newTestServer(t, func(c *httpapi.Config) {
		peers, thaw := *c.Peers, c.Thaw
		c.Thaw = func(ctx context.Context, actor string, n crm.NodeID) error {
			record(actor, "thaws", n)
			return thaw(ctx, actor, n)
		}
		c.Peers.TransferLeadership = func(ctx context.Context, id string) error {
			record("transfer", id)
			return peers.TransferLeadership(ctx, id)
		}
		c.WAN = &config.WAN{
			Links: func(context.Context) ([]api.SimulatedLink, error) { return []api.SimulatedLink{link}, nil },
			Cut:   func(_ context.Context, site string) error { record("cut", site); return nil },
			Heal:  func(_ context.Context, site string) error { record("heal", site); return nil },
		}
	})
	ctx, c := t.Context(), s.client
	var status struct{ Site string }
	must(t, c.Diagnostics().Status(ctx, &status))
	findings, err := c.Diagnostics().Check(ctx)
	must(t, err)
	peers, err := c.Raft().Peers(ctx)
	must(t, err)
	askedAt := s.clock()
	token, err := c.Nodes().Add(ctx, api.NewNode{Site: "lisbon", TTL: new(api.Duration(2 * time.Hour))})
	must(t, err)
	links, err := c.SimulatedWAN().Links(ctx)
	must(t, err)
	servertest.WantCode(t, c.Raft().TransferLeader(ctx, "node-3"), crm.CodeNotFound)
	servertest.WantCode(t, c.Nodes().Thaw(ctx, 7), crm.CodeNotFound)
	must(t, c.SimulatedWAN().Cut(ctx, "Porto"))
	must(t, c.SimulatedWAN().Heal(ctx, ""))
	got := mustMarshal([]any{
		status, findings, peers, token.ID != "", token.Token[:5], token.Site, token.Role, token.ExpiresAt.Sub(askedAt).Hours(), links, calls,
	})
	want := `[{"Site":"hq"},[],[{"id":"node-1","address":"` + peers[0].Address + `","suffrage":"voter","leader":true}],` +
		`true,"tpj1.","lisbon","replica",2,[{"a":"a","b":"b","rtt_ms":80,"cut":true,"bytes":5}],` +
		`["transfer node-3","ana thaws 7","cut Porto","heal"]]`
	if string(got) != want || !strings.HasPrefix(peers[0].Address, "127.0.0.1:") {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	for _, sc := range []scenario{
		{name: "token without site", method: "POST", path: "/api/v1/nodes", body: `{"role":"replica"}`, status: 422, code: "required"},
		{name: "token with unknown role", method: "POST", path: "/api/v1/nodes", body: `{"site":"porto","role":"boss"}`, status: 400, code: "invalid"},
		{name: "token TTL too long", method: "POST", path: "/api/v1/nodes",
			body: `{"site":"porto","role":"replica","ttl":"9999h"}`, status: 400, code: "invalid"},
		{name: "token unknown member", method: "POST", path: "/api/v1/nodes", body: `{"sites":"Porto"}`, status: 400, code: "unknown_field"},
		{name: "transfer of wrong type", method: "POST", path: "/api/v1/raft/peers/transfer", body: `{"to":7}`, status: 400, code: "invalid"},
		{name: "thaw with invalid node", method: "POST", path: "/api/v1/nodes/lisbon/thaw", status: 400, code: "invalid"},
		{name: "wan unknown action", method: "POST", path: "/api/v1/wan", body: `{"action":"burn"}`, status: 400, code: "invalid"},
		{name: "wan cut without site", method: "POST", path: "/api/v1/wan", body: `{"action":"cut"}`, status: 400, code: "invalid"},
		{name: "unknown parameter", method: "GET", path: "/api/v1/check?fast=true", status: 400, code: "invalid"},
	} {
		s.run(t, sc)
	}
}

func TestOperate_PropagatesErrors(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, func(c *httpapi.Config) {
		c.Fleet.NewJoinToken = func(auth.JoinGrant) (auth.JoinString, crm.Op, error) {
			return auth.JoinString{}, crm.Op{}, &crm.Error{Code: crm.CodeNoLeader, Message: "no cluster leader"}
		}
		c.CheckIntegrity = func(context.Context) ([]api.Finding, error) { return nil, errUntyped }
		c.Status = func(context.Context) (api.Status, error) { return api.Status{}, context.DeadlineExceeded }
	})
	_, err := s.client.Nodes().Add(t.Context(), api.NewNode{Site: "hq"})
	if crm.CodeOf(err) != crm.CodeNoLeader {
		t.Errorf("CreateToken: got %v, want no_leader", err)
	}
	if _, err = s.client.Diagnostics().Check(t.Context()); crm.CodeOf(err) != crm.CodeInternal || strings.Contains(err.Error(), "secret") {
		t.Errorf("Check: got %v, want an internal error without details", err)
	}
	if err = s.client.Diagnostics().Status(t.Context(), nil); crm.CodeOf(err) != crm.CodeTimeout {
		t.Errorf("Status: got %v, want timeout", err)
	}
}

func TestClient_Errors(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	unreachable := &client.Client{BaseURL: "http://127.0.0.1:1", Token: s.token}
	if err := unreachable.Diagnostics().Ready(t.Context()); crm.CodeOf(err) != crm.CodeUnavailable {
		t.Errorf("unreachable node: %v", err)
	}
	badURL := &client.Client{BaseURL: "::"}
	if err := badURL.Diagnostics().Ready(t.Context()); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("invalid address: %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.client.Diagnostics().Ready(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("canceled: %v", err)
	}
	_, _, err := s.client.Records().Get(t.Context(), "account", "../../status", client.ReadOptions{})
	if crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("path as an ID: %v", err)
	}
	_, err = s.client.Records().Create(t.Context(), "account", api.Fields{"naem": "x"}, 0)
	e, ok := errors.AsType[*crm.Error](err)
	if !ok || e.Code != crm.CodeUnknownField || e.Item != "naem" || !strings.Contains(e.Message, `did you mean "name"`) {
		t.Errorf("misspelled field: got %+v, want unknown_field with a suggestion", err)
	}
}

func TestClient_ListAndReport(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	for range 25 {
		s.mustCreate(t, "account", api.Fields{"name": "Acme", "rating": "hot"})
	}
	n := 0
	hotAccounts := client.Query{
		ReadOptions: client.ReadOptions{Fields: []string{"name"}},
		Filter:      `rating == "hot"`,
		Sort:        "-name",
		Limit:       10,
	}
	for it, err := range s.client.Records().List(t.Context(), "account", hotAccounts) {
		must(t, err)
		if it.Text("name") != "Acme" || len(it.Fields) != 1 {
			t.Fatalf("got %+v, want only the name Acme", it)
		}
		n++
	}
	if n != 25 {
		t.Errorf("listed %d, want 25", n)
	}
	for _, err := range s.client.Records().List(t.Context(), "account", client.Query{Filter: "x"}) {
		if crm.CodeOf(err) != crm.CodeUnknownField {
			t.Errorf("invalid filter: got %v, want unknown_field", err)
		}
	}
	r, f, err := s.client.Reports().Run(t.Context(), api.ReportQuery{Entity: "account", Group: "rating"})
	must(t, err)
	if len(r.Rows) != 1 || string(r.Rows[0][1]) != "25" || f.Rev == 0 || !f.Connected {
		t.Errorf("got report %+v with freshness %+v, want one row that counts 25", r, f)
	}
	hits, err := s.client.Records().Search(t.Context(), "acm", []string{"account"}, 5)
	must(t, err)
	if len(hits) != 5 || hits[0].Title != "Acme" {
		t.Errorf("got search results %+v, want 5 named Acme", hits)
	}
	id := hits[0].ID
	_, err = s.client.Records().Delete(t.Context(), "account", id, hits[0].ETag, 0)
	must(t, err)
	restored, err := s.client.Records().Restore(t.Context(), "account", id, client.Wait(time.Second))
	must(t, err)
	if restored.Item.Text("name") != "Acme" || restored.Saved != "committed" {
		t.Errorf("restore: got %+v, want Acme committed", restored)
	}
	page, _, err := s.client.Records().Page(t.Context(), "account", client.Query{})
	must(t, err)
	if page.Count == nil || *page.Count != 25 {
		t.Errorf("got count %v, want 25", page.Count)
	}
}

func TestOperate_Outbox(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	s.goOffline()
	edit := s.mustCreate(t, "account", api.Fields{"id": acmeID, "name": "Acme"})
	outbox, err := s.client.Diagnostics().Outbox(t.Context())
	must(t, err)
	if len(outbox) != 1 || outbox[0].Seq != edit.Seq || !outbox[0].At.Equal(s.clock()) || outbox[0].Bytes == 0 {
		t.Errorf("got %+v, want edit %d with its time and size", outbox, edit.Seq)
	}
	wantTexts(t, string(mustMarshal(outbox)), `"actor":"ana","intent":"account.create"`, `"op":"create","entity":"account","record":"`+acmeID)
}

func TestOperate_ListsAFrozenNode(t *testing.T) {
	t.Parallel()
	frozen := fleet.Member{
		Node: 1, State: "alive", RTT: 1500 * time.Microsecond, Since: noon, LastSeen: noon.Add(-time.Minute),
		FrozenReason: "two disks", FrozenSince: noon,
	}
	s := newTestServer(t, func(c *httpapi.Config) {
		c.Fleet.Members = func(context.Context) ([]fleet.Member, error) { return []fleet.Member{frozen}, nil }
	})
	nodes, err := s.client.Nodes().List(t.Context())
	must(t, err)
	n := nodes[0]
	got := mustMarshal([]any{n.State, n.RTTMillis, *n.LastSeenSeconds >= 60, n.FrozenReason, n.FrozenSince})
	wantTexts(t, string(got), `["alive",1.5,true,"two disks","2026-11-21T12:00:00Z"]`)
}
