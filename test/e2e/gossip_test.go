package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/test/faultnet"
)

// badGossip is a line that loses, reorders and doubles datagrams.
var badGossip = faultnet.Faults{Up: faultnet.Line{Loss: 0.3, Jitter: 20 * time.Millisecond, Reorder: 0.3, ReorderBy: time.Second, Duplicate: 0.3}}

// A gossipLine carries what others send to one node's gossip port, datagrams and
// streams. What the node sends goes over the lines of the others.
type gossipLine struct{ packets, streams *faultnet.Proxy }

// newGossipLine returns the line of the n-th node of this test, and where the node
// stands. All nodes of a cluster have one gossip port.
func newGossipLine(t *testing.T, n int) (l gossipLine, at Place) {
	t.Helper()
	pid := os.Getpid()
	host := func(net int) string { return fmt.Sprintf("127.%d.%d.%d", net+n, pid>>8&0xff, pid&0xff|1) }
	outside, inside := host(80)+":7946", host(90)+":7946"
	for _, p := range []struct {
		into   **faultnet.Proxy
		config faultnet.Config
	}{{&l.packets, faultnet.Config{Network: "udp", Faults: badGossip}}, {&l.streams, faultnet.Config{}}} {
		p.config.Listen, p.config.Target, p.config.Seed = outside, inside, uint64(n)
		proxy, err := faultnet.Open(p.config)
		must(t, err)
		t.Cleanup(func() { must(t, proxy.Close()) })
		*p.into = proxy
	}
	return l, Place{Host: host(80), Prefix: []string{"env", "TRADEPOST_LISTEN_GOSSIP=" + inside, "TRADEPOST_ADVERTISE_GOSSIP=" + outside}}
}

func (l gossipLine) set(t *testing.T, packets, streams faultnet.Faults) {
	t.Helper()
	must(t, l.packets.Spoil(packets))
	must(t, l.streams.Spoil(streams))
}

// TestGossip_BadLine runs discovery over lines that lose, reorder and double
// datagrams, and then cuts one branch off from it. The others suspect the branch, but
// its edits are decided all the same, because nothing rests on gossip but hints; and
// when the line is back all see all again.
func TestGossip_BadLine(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	lines := map[string]gossipLine{}
	c := startSitesAt(ctx, t, 1, map[string][]string{"lisbon": {"iberia"}, "porto": {"iberia"}}, func(name string) (Place, error) {
		l, at := newGossipLine(t, len(lines))
		lines[name] = l
		return at, nil
	})
	master, branch := c.Masters[0], c.Replicas[0]
	w := newWriter(ctx, t, branch, "branch", client.Wait(20*time.Second))
	for _, p := range []*Process{master, c.Replicas[0], c.Replicas[1]} {
		awaitAlive(ctx, t, p, 3)
	}
	must(t, w.edits(ctx, 20, "bad line"))

	cut := faultnet.Faults{Up: faultnet.Line{Flow: faultnet.Cut}}
	lines[branch.Name].set(t, cut, cut)
	start := time.Now()
	awaitAlive(ctx, t, master, 2)
	suspected := time.Since(start)
	must(t, w.edits(ctx, 20, "cut off"))
	lines[branch.Name].set(t, badGossip, faultnet.Faults{})
	start = time.Now()
	awaitAlive(ctx, t, master, 3)
	t.Logf("suspected %v after the cut, known to be alive %v after the heal", suspected.Round(time.Millisecond), time.Since(start).Round(time.Millisecond))
	must(t, Await(ctx, "datagrams that were lost, late and doubled", func() (bool, error) {
		var lost, late, doubled int64
		for _, l := range lines {
			n := l.packets.Counts().Up
			lost, late, doubled = lost+n.Lost, late+n.Reordered, doubled+n.Duplicated
		}
		return lost > 0 && late > 0 && doubled > 0, fmt.Errorf("%d, %d, %d", lost, late, doubled)
	}))
	verify(ctx, t, c, w, 0)
}

// awaitAlive waits until gossip at a node says that so many nodes live.
func awaitAlive(ctx context.Context, t *testing.T, p *Process, want int) {
	t.Helper()
	client, err := p.Client()
	must(t, err)
	must(t, Await(ctx, fmt.Sprintf("%s to see %d nodes alive", p.Name, want), func() (bool, error) {
		nodes, err := client.Nodes(ctx)
		alive := 0
		for _, n := range nodes {
			if n.State == "alive" {
				alive++
			}
		}
		return alive == want, errors.Join(err, fmt.Errorf("it sees %d", alive))
	}))
}
