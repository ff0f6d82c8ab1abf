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

// awaitUpstream waits until a branch is connected to the node at addr.
func awaitUpstream(ctx context.Context, t *testing.T, p *Process, addr string) {
	t.Helper()
	client, err := p.Client()
	must(t, err)
	var last replica.Status
	err = Await(ctx, p.Name+" to connect to "+addr, func() (bool, error) {
		var s replica.Status
		if err := client.Diagnostics().Status(ctx, &s); err != nil {
			return false, err
		}
		last = s
		return s.Connected && s.Master == addr, nil
	})
	if err != nil {
		t.Fatalf("%v; its candidates are %+v", err, last.Candidates)
	}
}

// farLink is a link with a round-trip time of 300 ms. A branch leaves it only if one probe of the other upstream takes less
// than half of that, including the time for which a busy machine does not run the branch.
var farLink = faultnet.Faults{Up: faultnet.Link{Delay: 150 * time.Millisecond}, Down: faultnet.Link{Delay: 150 * time.Millisecond}}

// cutLink is a link that passes no traffic.
var cutLink = faultnet.Faults{Up: faultnet.Link{Flow: faultnet.Cut}, Down: faultnet.Link{Flow: faultnet.Cut}}

// startWithRemoteMaster starts a cluster whose only master is behind a farLink, on a loopback address
// unique to the test. net must be a number below 256 that no other test uses.
func startWithRemoteMaster(ctx context.Context, t *testing.T, net int, sites map[string][]string) (*Cluster, *faultnet.Proxy) {
	t.Helper()
	pid := os.Getpid()
	host := fmt.Sprintf("127.%d.%d.%d", net, pid>>8&0xff, pid&0xff|1)
	far, err := faultnet.Open(faultnet.Config{Listen: host + ":7500", Target: host + ":7400", Seed: 1, Faults: farLink})
	must(t, err)
	t.Cleanup(func() { must(t, far.Close()) })
	return startSitesAt(ctx, t, 1, sites, func(name string) (Location, error) {
		if name == "m1" {
			return Location{Host: host, Prefix: []string{"env", "TRADEPOST_ADVERTISE_SYNC=" + far.Addr()}}, nil
		}
		return Location{}, nil
	}), far
}

// TestNonvoter_ServesNearbyBranch joins a master as a nonvoter for a branch that is far from the other
// master. The branch must switch to the nearer nonvoter, and fall back without losing edits when the nonvoter
// dies. The nonvoter becomes a voter when an operator promotes it.
func TestNonvoter_ServesNearbyBranch(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	c, far := startWithRemoteMaster(ctx, t, 78, map[string][]string{"lisbon": {"iberia"}})
	b := newBranch(ctx, t, c.Replicas[0], 2)
	awaitUpstream(ctx, t, b.process, far.Addr())
	b.awaitCommitted(ctx, t)

	must(t, c.join(ctx, "m2", "hq", "nonvoter", &c.Masters))
	nonvoter := c.Masters[1]
	nonvoterAddr := nonvoter.syncAddr
	must(t, awaitRev(ctx, b.client, headOf(ctx, t, c))) // the branch now has the nonvoter's node record
	far.Reset()
	awaitUpstream(ctx, t, b.process, nonvoterAddr)
	b.awaitEdits(ctx, t, 20)
	b.awaitCommitted(ctx, t)
	b.wantUpstreams(ctx, t, nonvoterAddr, far.Addr())
	if got := suffrages(ctx, t, c); got != "nonvoter voter" {
		t.Errorf("got suffrages %q, want a nonvoter and a voter", got)
	}

	must(t, nonvoter.Kill())
	awaitUpstream(ctx, t, b.process, far.Addr())
	b.awaitEdits(ctx, t, 20)
	b.awaitCommitted(ctx, t)
	must(t, nonvoter.Start())
	must(t, nonvoter.AwaitReady(ctx))

	nodeID := nodeNumber(ctx, t, nonvoter)
	_, err := c.Masters[0].run(ctx, "node promote", adminArgs(c.Masters[0], nodeID)...)
	must(t, err)
	must(t, Await(ctx, "the nonvoter to vote", func() (bool, error) { return suffrages(ctx, t, c) == "voter voter", nil }))
	b.awaitEdits(ctx, t, 20)
	b.stop()
	verify(ctx, t, c, b.writer, 1)
}

// TestRelay_ServesNearbyBranch makes one branch the relay for another that is far from the master. While the
// WAN to the master is down, the downstream branch keeps its edits pending. When the relay dies, that branch
// fails over to the master, and later returns to the relay. Every edit must be applied exactly once.
func TestRelay_ServesNearbyBranch(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	c, far := startWithRemoteMaster(ctx, t, 79, map[string][]string{"lisbon": {"iberia", "nordic"}, "porto": {"iberia"}})
	relay := c.Replicas[0]
	b := newBranch(ctx, t, c.Replicas[1], 2)
	awaitUpstream(ctx, t, b.process, far.Addr())
	must(t, relay.Stop())
	relay.args = append(relay.args, "--relay")
	must(t, relay.Start())
	must(t, relay.AwaitReady(ctx))
	must(t, Await(ctx, "the relay's record", func() (bool, error) {
		nodes, err := b.client.Nodes().List(ctx)
		return slices.ContainsFunc(nodes, func(n api.Node) bool { return n.Sync == relay.syncAddr }), err
	}))
	// A relay refuses a branch until its own base has that record too, and the branch then uses the master for minutes.
	client, err := relay.Client()
	must(t, err)
	must(t, awaitRev(ctx, client, headOf(ctx, t, &Cluster{Masters: c.Masters})))
	far.Reset()
	awaitUpstream(ctx, t, b.process, relay.syncAddr)
	b.awaitEdits(ctx, t, 20)
	b.awaitCommitted(ctx, t)

	must(t, far.SetFaults(cutLink))
	far.Reset()
	if s := b.awaitUncommitted(ctx, t, 50); !s.Connected || s.Master != relay.syncAddr {
		t.Errorf("branch behind an offline relay: got upstream %s, connected %v, want it connected to the relay", s.Master, s.Connected)
	}
	must(t, far.SetFaults(farLink))
	b.awaitCommitted(ctx, t)

	must(t, relay.Kill())
	awaitUpstream(ctx, t, b.process, far.Addr())
	b.awaitEdits(ctx, t, 20)
	b.awaitCommitted(ctx, t)
	must(t, relay.Start())
	must(t, relay.AwaitReady(ctx))
	awaitUpstream(ctx, t, relay, far.Addr())
	// A restarted branch uses the relay without waiting for it to be stable for minutes. The master is down during the
	// restart, so that the result does not depend on which node responds first on a busy machine. Both must be at the
	// same revision, because that is the only one that a relay can verify without the masters.
	b.stop()
	b.awaitCommitted(ctx, t)
	client, err = relay.Client()
	must(t, err)
	head := headOf(ctx, t, &Cluster{Masters: c.Masters})
	must(t, awaitRev(ctx, client, head))
	must(t, awaitRev(ctx, b.client, head))
	must(t, c.Masters[0].Kill())
	must(t, b.process.Stop())
	must(t, b.process.Start())
	must(t, b.process.AwaitReady(ctx))
	awaitUpstream(ctx, t, b.process, relay.syncAddr)
	must(t, c.Masters[0].Start())
	must(t, c.Masters[0].AwaitReady(ctx))
	verify(ctx, t, c, b.writer, 1)
}

// wantUpstreams checks that the branch's status shows nonvoterAddr as the upstream in use, with a shorter
// round trip than masterAddr.
func (b *branch) wantUpstreams(ctx context.Context, t *testing.T, nonvoterAddr, masterAddr string) {
	t.Helper()
	var s api.Status
	must(t, b.client.Diagnostics().Status(ctx, &s))
	rtt := map[string]float64{}
	for _, c := range s.Candidates {
		rtt[c.Address] = c.RTTMillis
		if c.InUse != (c.Address == nonvoterAddr) {
			t.Errorf("got upstream %+v, want only the nonvoter to be in use", c)
		}
	}
	if rtt[nonvoterAddr] <= 0 || rtt[masterAddr] <= rtt[nonvoterAddr] {
		t.Errorf("got round-trip times %v, want the nonvoter's to be positive and below the master's", rtt)
	}
	t.Logf("the nonvoter is %.1f ms away, the master %.1f ms", rtt[nonvoterAddr], rtt[masterAddr])
}

// suffrages returns the masters' suffrages, sorted and separated by spaces.
func suffrages(ctx context.Context, t *testing.T, c *Cluster) string {
	t.Helper()
	client, err := c.Masters[0].Client()
	must(t, err)
	peers, err := client.Raft().Peers(ctx)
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
	must(t, client.Diagnostics().Status(ctx, &s))
	return strconv.Itoa(int(s.Node))
}
