package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/cluster"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/internal/platform"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// runNow runs a command against n, on the clock of n.
func runNow(t *testing.T, n *servertest.Node, args ...string) result {
	return runWithProcess(t, targetOf(n), func(p *cli.Process) { p.Now = n.Env.WithDefaults().Now }, "", args...)
}

// A healthFixture is three masters, a relay and a branch, without gossip.
type healthFixture struct {
	*testing.T
	masters *servertest.Trio
	branch  *servertest.Node
	disk    atomic.Pointer[platform.Disk] // of the branch
}

var roomyDisk = platform.Disk{Free: 1 << 39, Total: 1 << 40}

func newHealthFixture(t *testing.T) *healthFixture {
	f := &healthFixture{T: t, masters: servertest.NewTrio(t)}
	f.disk.Store(&roomyDisk)
	hq := f.masters.Nodes[0]
	mustRun(t, targetOf(hq), "territory", "add", "iberia")
	f.branch = hq.AddBranch(t, "lisbon", "iberia")
	relay := hq.AddRelay(t).Settings.Listen.Sync
	mustRun(t, targetOf(hq), "site", "update", "madrid", "--signin-for", "lisbon")
	servertest.PassTime(10 * time.Second)
	f.branch.Restart(t, func(_ *config.Settings, env *config.Env) {
		dial := env.Dial
		env.ProbeDisk = func(string) platform.Disk { return *f.disk.Load() }
		env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			if addr != relay {
				return nil, syscall.ENETUNREACH
			}
			return dial(ctx, addr)
		}
	})
	servertest.PassTime(10 * time.Minute) // until periodic reports are too rare to pass the test
	return f
}

// A verdict is a state and the code of its main problem. The zero value is that of a node that cannot respond.
type verdict struct {
	state api.HealthState
	code  crm.Code
}

func (f *healthFixture) wantText(surface, text, pattern string) {
	f.Helper()
	if !regexp.MustCompile("(?m)" + pattern).MatchString(text) {
		f.Errorf("%s does not match %s:\n%.3000s", surface, pattern, text)
	}
}

func (f *healthFixture) metrics(at *servertest.Node) string {
	all, err := at.Client.Diagnostics().Metrics(f.Context())
	must(f, err)
	return strings.Join(regexp.MustCompile(`(?m)^tradepost_node_.*`).FindAllString(string(all), -1), "\n")
}

// wantOwn checks the surfaces on which a node describes only itself.
func (f *healthFixture) wantOwn(n *servertest.Node, want verdict) {
	if err := n.Client.Diagnostics().Ready(f.Context()); (err != nil) != (want.state == api.Unavailable) {
		f.Errorf("/readyz returns %v, want %v", err, want)
	}
	f.wantText("status", runNow(f.T, n, "status").stdout, fmt.Sprintf(`^health +%s\n.*%s`, want.state, want.code))
	var s api.Status // the input of doctor and systemd
	must(f, n.Client.Diagnostics().Status(f.Context(), &s))
	f.wantText("doctor", fmt.Sprint(cluster.StatusFindings(s, s.Time)), fmt.Sprintf(`is %s.*%s`, want.state, want.code))
	if s.Ready == (want.state == api.Unavailable) {
		f.Errorf("ready is %t, want %v", s.Ready, want)
	}
}

// wantSeen checks the surfaces on which the node at describes n.
func (f *healthFixture) wantSeen(at, n *servertest.Node, want verdict) {
	id := n.Identity().Node
	state := strings.TrimSuffix(fmt.Sprintf("%s: %s", want.state, want.code), ": ")
	f.wantText("node list", runNow(f.T, at, "node", "list").stdout, fmt.Sprintf(`^%d .* %s`, id, state))
	status := runNow(f.T, at, "status", fmt.Sprint(id), "--detailed-exitcode")
	if f.wantText("status NODE", status.stdout, `^health +`+state); (status.code == cli.ExitOK) != (want.state == api.Healthy) {
		f.Errorf("status NODE exits with %d, want %v", status.code, want)
	}
	metrics, series := f.metrics(at), fmt.Sprintf(`peer="%d".* %d$`, id, health.Level(want.state))
	if f.wantText("/metrics", metrics, `node_health\{`+series); want.code != "" {
		f.wantText("/metrics", metrics, fmt.Sprintf(`node_problem\{code="%s",%s`, want.code, series))
	}
	d, err := at.Client.Nodes().Discover(f.Context(), discovery.Platform, "lisbon", "")
	must(f, err)
	isOffered := slices.ContainsFunc(d.Nodes, func(e discovery.Endpoint) bool { return e.Node == id && e.LastError == "" })
	if isOffered == (want.state == api.Unavailable) || n == f.branch && isOffered != (d.Nodes[0].Node == id) {
		f.Errorf("discovery at node %d returns %+v, want %v for node %d", d.Node, d.Nodes, want, id)
	}
}

func (f *healthFixture) wantWithinAMinute(n *servertest.Node, own, atMasters verdict) {
	servertest.PassTime(time.Minute)
	if own != (verdict{}) {
		f.wantOwn(n, own)
		f.wantSeen(n, n, own)
	}
	for _, m := range f.masters.Nodes {
		if m != n {
			f.wantSeen(m, n, cmp.Or(atMasters, own))
		}
	}
}

func TestHealth_AllSurfacesAgree(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: runs five nodes for half an hour of virtual time")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		f := newHealthFixture(t)
		disk := func(d platform.Disk) func() { return func() { f.disk.Store(&d) } }
		command := func(line string) func() {
			return func() { mustRun(t, targetOf(f.masters.Nodes[0]), strings.Fields(line)...) }
		}
		healthy, unreachable := verdict{state: api.Healthy}, verdict{api.Unavailable, "unreachable"}
		for _, c := range []struct {
			name           string
			node           *servertest.Node // the branch by default
			begin, end     func()
			own, atMasters verdict // the same by default
		}{
			{name: "full disk", begin: disk(platform.Disk{Total: 1 << 40}), end: disk(roomyDisk), own: verdict{api.Unavailable, "disk_full"}},
			{name: "read-only disk", begin: disk(platform.Disk{Err: syscall.EROFS}), end: disk(roomyDisk),
				own: verdict{api.Unavailable, "disk_failed"}},
			{name: "low disk", begin: disk(platform.Disk{Free: 1 << 30, Total: 1 << 40}), end: disk(roomyDisk),
				own: verdict{api.Degraded, "disk_low"}},
			{name: "drain", begin: command("node drain lisbon --force"), end: command("node resume lisbon"),
				own: verdict{api.Unavailable, "drained"}},
			{name: "cut link", begin: func() { f.branch.Disconnect(t) }, end: func() { f.branch.Reconnect(t) },
				own: verdict{api.Degraded, "offline"}, atMasters: unreachable},
			{name: "stopped branch", begin: f.branch.Stop, end: func() { f.branch.Restart(t) }, atMasters: unreachable},
			{name: "master without a quorum", node: f.masters.Nodes[2], begin: func() { f.masters.Isolate(2) },
				end: func() { f.masters.Isolate(-1) }, own: verdict{api.Unavailable, "no_leader"}, atMasters: unreachable},
		} {
			t.Log(c.name)
			c.begin()
			f.wantWithinAMinute(cmp.Or(c.node, f.branch), c.own, c.atMasters)
			c.end()
			f.wantWithinAMinute(cmp.Or(c.node, f.branch), healthy, healthy)
		}

		_, _, err := f.branch.Client.Records().Page(t.Context(), "account", client.Query{})
		must(t, err)
		servertest.PassTime(30 * time.Second)
		for _, m := range f.masters.Nodes {
			f.wantText("/metrics", f.metrics(m), `node_lag_seconds.*"lisbon"(?s:.*)node_request_latency_seconds.*"lisbon"`)
		}

		command("node remove lisbon --yes --force")()
		servertest.PassTime(time.Minute)
		f.wantOwn(f.branch, verdict{api.Unavailable, "node_removed"})
	})
}
