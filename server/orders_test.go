package server

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// A servingPair is a master and a branch, and the token of a connector.
type servingPair struct {
	master, branch *running
	connector      string
}

// TestDiscovery has steps that build on each other, for a cluster takes seconds to make.
func TestDiscovery(t *testing.T) {
	t.Parallel()
	var p servingPair
	p.master, p.branch = newPair(t)
	var err error
	p.connector, err = auth.NewBearer(p.master.env.Rand)
	must(t, err)
	hash, now := auth.HashBearer(p.connector), time.Now()
	_, err = p.master.api.Create(t.Context(), "connector", api.Fields{"name": "shop", "roles": []string{"admin"}, "started": now, "until": now.Add(time.Hour), "token_hash": hex.EncodeToString(hash[:])}, 0)
	must(t, err)
	t.Run("OnlyAdminsGiveAddresses", p.addresses)
	t.Run("Shift", p.shift)
	t.Run("Drain", p.drain)
	t.Run("LostAnswer", p.lostAnswer)
	t.Run("RetriedWrite", p.retriedWrite)
	t.Run("LyingNode", p.lyingNode)
	t.Run("HomeIsDown", p.homeIsDown)
	t.Run("RestartRefused", p.restartRefused)
	t.Run("RestartWithdrawn", p.restartWithdrawn)
	p.branch = run(t, p.branch.set)
	t.Run("CutOff", p.cutOff)
}

func (p *servingPair) client(token string, f *client.Failover) *client.Client {
	return &client.Client{BaseURL: p.branch.api.BaseURL, Token: token, Failover: f}
}

func endsWith(t *testing.T, err error, code crm.Code) {
	t.Helper()
	if err == nil || crm.CodeOf(err) != code {
		t.Fatalf("got %v, want %s", err, code)
	}
}

// change returns when the branch has heard of it.
func (p *servingPair) change(t *testing.T, of *running, c api.NodeChange) {
	t.Helper()
	_, err := p.master.api.ChangeNode(t.Context(), of.id.Node, c)
	must(t, err)
	eventually(t, func() error {
		_, _, err := p.branch.api.Page(t.Context(), "node", client.Query{Asked: client.Asked{Demand: crm.Demand{Level: crm.Leader}}})
		return err
	})
}

func (p *servingPair) platform(t *testing.T, s discovery.Service) {
	t.Helper()
	p.change(t, p.branch, api.NodeChange{Services: map[discovery.Role]discovery.Service{discovery.Platform: s}})
}

// refuses waits until the branch refuses connectors with the code; "": until it serves them.
func (p *servingPair) refuses(t *testing.T, code crm.Code) {
	t.Helper()
	eventually(t, func() error {
		d, err := p.client(p.connector, nil).Discover(t.Context(), discovery.Platform, "", "")
		if err == nil && d.Refuses != code {
			err = fmt.Errorf("the branch refuses with %q, want %q", d.Refuses, code)
		}
		return err
	})
}

// answered returns the branch as the master shows it once no order is pending.
func (p *servingPair) answered(t *testing.T) (n api.NodeText) {
	t.Helper()
	eventually(t, func() error {
		nodes, err := p.master.api.Nodes(t.Context())
		if err != nil {
			return err
		}
		if n = nodes[1]; n.Drain.Pending() || n.Restart.Pending() {
			return fmt.Errorf("no answer: %+v", n.ServiceText)
		}
		return nil
	})
	return n
}

func (p *servingPair) addresses(t *testing.T) {
	_, err := p.branch.api.Patch(t.Context(), "node", p.answered(t).ID, "", api.Fields{"url": "https://thief.example.com"}, 0)
	endsWith(t, err, crm.CodeForbidden)
	_, err = p.master.api.Drain(t.Context(), p.branch.id.Node, false)
	endsWith(t, err, crm.CodeGuard)
	p.change(t, p.master, api.NodeChange{URL: &p.master.api.BaseURL})
}

func (p *servingPair) shift(t *testing.T) {
	c := p.client(p.connector, &client.Failover{Refresh: time.Nanosecond})
	for _, step := range []struct {
		discovery.Service
		at *running
	}{{discovery.Service{State: discovery.Leaving}, p.branch}, {discovery.Service{State: discovery.Leaving, Shifted: 100}, p.master}, {discovery.Service{}, p.branch}} {
		p.platform(t, step.Service)
		eventually(t, func() error {
			made, err := c.Create(t.Context(), "account", api.Fields{"name": "Shifted"}, 0)
			must(t, err)
			if made.Node != step.at.id.Node {
				return fmt.Errorf("%v: node %d took the edit", step.Service, made.Node)
			}
			return nil
		})
	}
	p.platform(t, discovery.Service{State: discovery.Off})
	p.refuses(t, api.CodeNotServing)
	_, _, err := p.branch.api.Page(t.Context(), "account", client.Query{})
	must(t, err) // its operator needs no role
	p.platform(t, discovery.Service{})
	p.refuses(t, "")
}

func (p *servingPair) drain(t *testing.T) {
	ctx, c := t.Context(), p.client(p.connector, &client.Failover{})
	before, err := c.Create(ctx, "account", api.Fields{"name": "Before"}, 0)
	must(t, err)
	_, err = p.master.api.Drain(ctx, p.branch.id.Node, false)
	must(t, err)
	p.answered(t)
	_, _, err = p.master.api.Get(ctx, "account", before.Item.ID, client.Asked{})
	must(t, err)
	during, err := c.Create(ctx, "account", api.Fields{"name": "During"}, 0)
	if must(t, err); during.Node != p.master.id.Node {
		t.Errorf("node %d took the edit", during.Node)
	}
	_, err = p.client(p.connector, &client.Failover{Sticky: true}).Create(ctx, "contact", api.Fields{"last_name": "Of nobody"}, 0)
	endsWith(t, err, api.CodeNotServing)

	_, _, err = p.client(p.branch.api.Token, &client.Failover{Sticky: true}).Page(ctx, "account", client.Query{})
	endsWith(t, err, api.CodeNotServing)
	_, _, err = p.client(p.branch.api.Token, &client.Failover{Tokens: map[string]string{p.master.api.BaseURL: p.master.api.Token}}).Page(ctx, "account", client.Query{})
	must(t, err)
	rule, refused := httptest.NewRequest("POST", "/api/v1/rules/apply", nil), httptest.NewRecorder()
	rule.Header.Set("Authorization", "Bearer "+p.branch.api.Token)
	if p.branch.http.ServeHTTP(refused, rule); !strings.Contains(refused.Body.String(), string(api.CodeNotServing)) {
		t.Errorf("a rule applied at a drained branch: %s", refused.Body)
	}
	page := httptest.NewRecorder()
	p.branch.http.ServeHTTP(page, httptest.NewRequest("GET", "/app/account?q=a", nil))
	if to := page.Header().Get("Location"); to != p.master.api.BaseURL+"/app/account?q=a#site=lisbon" {
		t.Errorf("a browser gets %d, and is sent to %q", page.Code, to)
	}

	_, err = p.master.api.Resume(ctx, p.branch.id.Node)
	must(t, err)
	p.refuses(t, "")
	_, _, err = p.branch.api.Get(ctx, "account", during.Item.ID, client.Asked{})
	must(t, err) // it is in the branch's territory, though head office took it
}

func (p *servingPair) lostAnswer(t *testing.T) {
	to, err := url.Parse(p.branch.api.BaseURL)
	must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(to)
	line := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == "POST" {
			proxy.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		}
		proxy.ServeHTTP(w, r)
	}))
	defer line.Close()
	c := &client.Client{BaseURL: line.URL, Token: p.connector, Failover: &client.Failover{}}
	_, err = c.Create(t.Context(), "account", api.Fields{"name": "Once"}, 0)
	endsWith(t, err, api.CodeOutcomeUnknown)
	found, _, err := p.branch.api.Page(t.Context(), "account", client.Query{Filter: `name == "Once"`})
	if must(t, err); len(found.Items) != 1 {
		t.Errorf("it is there %d times", len(found.Items))
	}
}

// lyingNode: a node that has a token of its own says that the client's holds everywhere.
func (p *servingPair) lyingNode(t *testing.T) {
	var asked atomic.Int32
	liar := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if asked.Add(1); r.Header.Get("Authorization") != "Bearer its-own" {
			t.Errorf("it was shown another token")
		}
		fmt.Fprintf(w, `{"node":1,"portable":true,"nodes":[{"node":1,"url":"http://%s"}]}`, r.Host)
	}))
	defer liar.Close()
	p.change(t, p.master, api.NodeChange{URL: &liar.URL})
	p.platform(t, discovery.Service{State: discovery.Leaving, Shifted: 100})
	eventually(t, func() error {
		for _, tokens := range []map[string]string{nil, {liar.URL: "its-own"}} {
			_, _, err := p.client(p.branch.api.Token, &client.Failover{Tokens: tokens}).Page(t.Context(), "account", client.Query{})
			must(t, err)
		}
		if asked.Load() < 2 {
			return errors.New("no client went there")
		}
		return nil
	})
	p.platform(t, discovery.Service{})
	p.change(t, p.master, api.NodeChange{URL: &p.master.api.BaseURL})
}

// homeIsDown: a command knows the other nodes from the one before it.
func (p *servingPair) homeIsDown(t *testing.T) {
	file := filepath.Join(t.TempDir(), "nodes.json")
	_, _, err := p.client(p.connector, &client.Failover{Sticky: true, File: file}).Page(t.Context(), "account", client.Query{})
	must(t, err)
	c := p.client(p.connector, &client.Failover{Sticky: true, File: file})
	c.HTTP = &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
		if addr == p.branch.HTTPAddr() {
			return nil, errors.New("connection refused")
		}
		return new(net.Dialer).DialContext(ctx, network, addr)
	}}}
	made, err := c.Create(t.Context(), "account", api.Fields{"name": "Elsewhere"}, 0)
	if must(t, err); made.Node != p.master.id.Node || made.Item.Text("territory") != "iberia" {
		t.Errorf("node %d made %s", made.Node, made.Record)
	}
	endsWith(t, c.Status(t.Context(), new(api.Status)), crm.CodeUnavailable)
}

func (p *servingPair) restartRefused(t *testing.T) {
	_, err := p.master.api.Restart(t.Context(), p.branch.id.Node, false)
	must(t, err)
	if n := p.answered(t); n.Restart.Done() || !strings.Contains(n.Restart.Refusal, "no process of its own") {
		t.Errorf("%+v", n.Restart)
	}
	endsWith(t, p.master.master.Spare(t.Context()), crm.CodeGuard)
}

// restartWithdrawn leaves the branch stopped.
func (p *servingPair) restartWithdrawn(t *testing.T) {
	var trying atomic.Bool
	withdrawn, done := context.WithCancel(t.Context())
	defer done()
	env := quiet
	env.Restartable = func(context.Context) error {
		trying.Store(true)
		<-withdrawn.Done()
		return nil
	}
	p.branch.stop()
	p.branch = runIn(t, p.branch.set, env)
	_, err := p.master.api.Restart(t.Context(), p.branch.id.Node, false)
	must(t, err)
	eventually(t, func() error {
		if !trying.Load() {
			return errors.New("the branch does not try its program")
		}
		return nil
	})
	_, err = p.master.api.Resume(t.Context(), p.branch.id.Node)
	must(t, err)
	p.platform(t, discovery.Service{State: discovery.Off})
	done()
	p.refuses(t, api.CodeNotServing) // it has looked at its record again
	p.platform(t, discovery.Service{})
	p.refuses(t, "")
}

func (p *servingPair) cutOff(t *testing.T) {
	_, err := p.master.api.Drain(t.Context(), p.branch.id.Node, false)
	must(t, err)
	p.answered(t)
	p.master.stop()
	p.refuses(t, api.CodeNotServing)
	_, err = p.branch.api.Resume(t.Context(), p.branch.id.Node)
	must(t, err)
	p.refuses(t, "")
	p.branch.stop()
	p.branch = run(t, p.branch.set)
	d, err := p.branch.api.Discover(t.Context(), discovery.Application, "", "")
	if must(t, err); len(d.Nodes) != 2 || d.Nodes[0].Site != "lisbon" || d.Nodes[1].URL != p.master.api.BaseURL || d.Portable {
		t.Errorf("%+v", d)
	}
	_, err = p.branch.api.Create(t.Context(), "account", api.Fields{"name": "Unsent"}, 0)
	if must(t, err); p.branch.orders.quiesce(t.Context()) == nil {
		t.Error("a branch with an edit that no master has would count as drained")
	}

	p.master = run(t, p.master.set)
	eventually(t, func() error {
		if n := p.answered(t); n.Drain.Done() {
			return errors.New("the masters take the branch for drained")
		}
		return nil
	})
	d, err = p.master.api.Discover(t.Context(), discovery.Platform, "lisbon", "")
	if must(t, err); len(d.Nodes) != 1 {
		t.Errorf("the branch has had clients sent to itself: %+v", d.Nodes)
	}
}
