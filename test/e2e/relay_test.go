package e2e

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/test/faultnet"
)

// inSession waits until a branch is in session with the node at addr.
func inSession(ctx context.Context, t *testing.T, p *Process, addr string) {
	t.Helper()
	client, err := p.Client()
	must(t, err)
	must(t, Await(ctx, p.Name+" to be in session with "+addr, func() (bool, error) {
		var s replica.Status
		err := client.Status(ctx, &s)
		return s.Connected && s.Master == addr, err
	}))
}

// farLine is what a line of 80 ms does.
var farLine = faultnet.Faults{Up: faultnet.Line{Delay: 40 * time.Millisecond}, Down: faultnet.Line{Delay: 40 * time.Millisecond}}

// cutLine is a line on which nothing passes.
var cutLine = faultnet.Faults{Up: faultnet.Line{Flow: faultnet.Cut}, Down: faultnet.Line{Flow: faultnet.Cut}}

// startFar starts a cluster whose only master stands behind a farLine, on an address
// of loopback that is this test's own: net is a number below 256 that no other test
// gives.
func startFar(ctx context.Context, t *testing.T, net int, sites map[string][]string) (*Cluster, *faultnet.Proxy) {
	t.Helper()
	pid := os.Getpid()
	host := fmt.Sprintf("127.%d.%d.%d", net, pid>>8&0xff, pid&0xff|1)
	far, err := faultnet.Open(faultnet.Config{Listen: host + ":7500", Target: host + ":7400", Seed: 1, Faults: farLine})
	must(t, err)
	t.Cleanup(func() { must(t, far.Close()) })
	return startSitesAt(ctx, t, 1, sites, func(name string) (Place, error) {
		if name == "m1" {
			return Place{Host: host, Prefix: []string{"env", "TRADEPOST_ADVERTISE_SYNC=" + far.Addr()}}, nil
		}
		return Place{}, nil
	}), far
}

// A master that joined as a relay serves a branch that is far from the masters:
// the branch finds that it is nearer, goes to the masters when it dies, and loses
// nothing, and the relay gets a vote when an operator says so.
func TestRelay_OfMasters(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	c, far := startFar(ctx, t, 78, map[string][]string{"lisbon": {"iberia"}})
	b := newBranch(ctx, t, c.Replicas[0], 2)
	inSession(ctx, t, b.process, far.Addr())
	b.awaitDecided(ctx, t)

	must(t, c.join(ctx, "m2", "hq", "relay", &c.Masters))
	relay := c.Masters[1]
	near := relay.sync
	must(t, awaitRev(ctx, b.client, headOf(ctx, t, c))) // the relay's record is here
	far.Reset()
	inSession(ctx, t, b.process, near)
	b.awaitEdits(ctx, t, 20)
	b.awaitDecided(ctx, t)
	b.shows(ctx, t, near, far.Addr())
	if got := suffrages(ctx, t, c); got != "nonvoter voter" {
		t.Errorf("the masters are %s", got)
	}

	must(t, relay.Kill())
	inSession(ctx, t, b.process, far.Addr())
	b.awaitEdits(ctx, t, 20)
	b.awaitDecided(ctx, t)
	must(t, relay.Start())
	must(t, relay.AwaitReady(ctx))

	number := nodeNumber(ctx, t, relay)
	_, err := c.Masters[0].run(ctx, "node promote", at(c.Masters[0], number)...)
	must(t, err)
	must(t, Await(ctx, "the relay to vote", func() (bool, error) { return suffrages(ctx, t, c) == "voter voter", nil }))
	b.awaitEdits(ctx, t, 20)
	b.stop()
	verify(ctx, t, c, b.writer, 1)
}

// A branch that becomes a relay serves another one that is far from the master. While
// the line above both is down, what is edited below waits at the branch. When the
// relay dies, its branch goes to the master, and comes back later. Every edit is
// there once.
func TestRelay_OfABranch(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	c, far := startFar(ctx, t, 79, map[string][]string{"lisbon": {"iberia", "nordic"}, "porto": {"iberia"}})
	relay := c.Replicas[0]
	b := newBranch(ctx, t, c.Replicas[1], 2)
	inSession(ctx, t, b.process, far.Addr())
	must(t, relay.Stop())
	relay.args = append(relay.args, "--relay")
	must(t, relay.Start())
	must(t, Await(ctx, "the relay's record", func() (bool, error) {
		nodes, err := b.client.Nodes(ctx)
		return slices.ContainsFunc(nodes, func(n api.NodeText) bool { return n.Sync == relay.sync }), err
	}))
	far.Reset()
	inSession(ctx, t, b.process, relay.sync)
	b.awaitEdits(ctx, t, 20)
	b.awaitDecided(ctx, t)

	must(t, far.Spoil(cutLine))
	far.Reset()
	if s := b.awaitUndecided(ctx, t, 50); !s.Connected || s.Master != relay.sync {
		t.Errorf("below a relay that is cut off: connected to %s: %v", s.Master, s.Connected)
	}
	must(t, far.Spoil(farLine))
	b.awaitDecided(ctx, t)

	must(t, relay.Kill())
	inSession(ctx, t, b.process, far.Addr())
	b.awaitEdits(ctx, t, 20)
	b.awaitDecided(ctx, t)
	must(t, relay.Start())
	must(t, relay.AwaitReady(ctx))
	inSession(ctx, t, relay, far.Addr())
	// A branch that is started again need not wait until the relay has been good for
	// minutes. The line above is down meanwhile, so that it is not a matter of who
	// answers first on a busy machine. A relay that knew less than the branch would
	// have it wait for that line.
	must(t, b.process.Stop())
	client, err := relay.Client()
	must(t, err)
	must(t, awaitRev(ctx, client, headOf(ctx, t, &Cluster{Masters: c.Masters})))
	must(t, far.Spoil(cutLine))
	far.Reset()
	must(t, b.process.Start())
	must(t, b.process.AwaitReady(ctx))
	inSession(ctx, t, b.process, relay.sync)
	must(t, far.Spoil(farLine))
	b.awaitEdits(ctx, t, 20)
	b.stop()
	verify(ctx, t, c, b.writer, 1)
}

// shows wants the branch's status to say who is in use and how near each is.
func (b *branch) shows(ctx context.Context, t *testing.T, near, far string) {
	t.Helper()
	var s api.Status
	must(t, b.client.Status(ctx, &s))
	rtt := map[string]float64{}
	for _, c := range s.Candidates {
		rtt[c.Address] = c.RTTMillis
		if c.InUse != (c.Address == near) {
			t.Errorf("in use: %+v", c)
		}
	}
	if rtt[near] <= 0 || rtt[far] <= rtt[near] {
		t.Errorf("round trips %v", rtt)
	}
	t.Logf("the relay is %.1f ms away, the master %.1f ms", rtt[near], rtt[far])
}

// suffrages returns which masters vote, sorted.
func suffrages(ctx context.Context, t *testing.T, c *Cluster) string {
	t.Helper()
	client, err := c.Masters[0].Client()
	must(t, err)
	peers, err := client.Peers(ctx)
	must(t, err)
	var out []string
	for _, p := range peers {
		out = append(out, p.Suffrage)
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

func nodeNumber(ctx context.Context, t *testing.T, p *Process) string {
	t.Helper()
	client, err := p.Client()
	must(t, err)
	var s api.Status
	must(t, client.Status(ctx, &s))
	return strconv.Itoa(int(s.Node))
}
