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

// unreliableGossipFaults makes a link lose, reorder and duplicate datagrams.
var unreliableGossipFaults = faultnet.Faults{Up: faultnet.Link{Loss: 0.3, Jitter: 20 * time.Millisecond, Reorder: 0.3, ReorderBy: time.Second, Duplicate: 0.3}}

// A gossipLink proxies the datagrams and streams that arrive at one node's gossip port. The node's
// outbound traffic passes through the other nodes' links.
type gossipLink struct{ packets, streams *faultnet.Proxy }

// newGossipLink returns the link and the location of this test's nth node. All nodes in a cluster use the
// same gossip port number.
func newGossipLink(t *testing.T, n int) (l gossipLink, loc Location) {
	t.Helper()
	pid := os.Getpid()
	host := func(net int) string { return fmt.Sprintf("127.%d.%d.%d", net+n, pid>>8&0xff, pid&0xff|1) }
	proxyAddr, nodeAddr := host(80)+":7946", host(90)+":7946"
	for _, p := range []struct {
		dest   **faultnet.Proxy
		config faultnet.Config
	}{{&l.packets, faultnet.Config{Network: "udp", Faults: unreliableGossipFaults}}, {&l.streams, faultnet.Config{}}} {
		p.config.Listen, p.config.Target, p.config.Seed = proxyAddr, nodeAddr, uint64(n)
		proxy, err := faultnet.Open(p.config)
		must(t, err)
		t.Cleanup(func() { must(t, proxy.Close()) })
		*p.dest = proxy
	}
	return l, Location{Host: host(80), Prefix: []string{"env", "TRADEPOST_LISTEN_GOSSIP=" + nodeAddr, "TRADEPOST_ADVERTISE_GOSSIP=" + proxyAddr}}
}

func (l gossipLink) set(t *testing.T, packets, streams faultnet.Faults) {
	t.Helper()
	must(t, l.packets.SetFaults(packets))
	must(t, l.streams.SetFaults(streams))
}

// TestGossip_UnreliableNetwork runs discovery over links that lose, reorder and duplicate datagrams, and
// then blocks gossip to one branch. The other nodes suspect the branch, but its edits are still committed,
// because gossip provides only hints. When the link is restored, all nodes are seen as alive again.
func TestGossip_UnreliableNetwork(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	links := map[string]gossipLink{}
	c := startSitesAt(ctx, t, 1, map[string][]string{"lisbon": {"iberia"}, "porto": {"iberia"}}, func(name string) (Location, error) {
		l, loc := newGossipLink(t, len(links))
		links[name] = l
		return loc, nil
	})
	master, branch := c.Masters[0], c.Replicas[0]
	w := newWriter(ctx, t, branch, "branch", client.Wait(20*time.Second))
	for _, p := range []*Process{master, c.Replicas[0], c.Replicas[1]} {
		awaitAlive(ctx, t, p, 3)
	}
	must(t, w.makeEdits(ctx, 20, "unreliable"))

	cut := faultnet.Faults{Up: faultnet.Link{Flow: faultnet.Cut}}
	links[branch.Name].set(t, cut, cut)
	start := time.Now()
	awaitAlive(ctx, t, master, 2)
	timeToSuspect := time.Since(start)
	must(t, w.makeEdits(ctx, 20, "cut off"))
	links[branch.Name].set(t, unreliableGossipFaults, faultnet.Faults{})
	start = time.Now()
	awaitAlive(ctx, t, master, 3)
	t.Logf("suspected %v after the cut, known to be alive %v after the heal", timeToSuspect.Round(time.Millisecond), time.Since(start).Round(time.Millisecond))
	must(t, Await(ctx, "datagrams that were lost, reordered and duplicated", func() (bool, error) {
		var lost, reordered, duplicated int64
		for _, l := range links {
			n := l.packets.Counts().Up
			lost, reordered, duplicated = lost+n.Lost, reordered+n.Reordered, duplicated+n.Duplicated
		}
		return lost > 0 && reordered > 0 && duplicated > 0, fmt.Errorf("%d lost, %d reordered, %d duplicated", lost, reordered, duplicated)
	}))
	verify(ctx, t, c, w, 0)
}

// awaitAlive waits until gossip on p reports want nodes as alive.
func awaitAlive(ctx context.Context, t *testing.T, p *Process, want int) {
	t.Helper()
	client, err := p.Client()
	must(t, err)
	must(t, Await(ctx, fmt.Sprintf("%s to see %d nodes alive", p.Name, want), func() (bool, error) {
		nodes, err := client.Nodes().List(ctx)
		alive := 0
		for _, n := range nodes {
			if n.State == "alive" {
				alive++
			}
		}
		return alive == want, errors.Join(err, fmt.Errorf("it sees %d", alive))
	}))
}
