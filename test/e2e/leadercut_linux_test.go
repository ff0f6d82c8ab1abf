package e2e

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master"
)

// maxElectionTime is how long the masters may take to replace a partitioned leader. They detect the
// failure after 1.5 to 3 s, and each split vote takes as long again.
const maxElectionTime = 20 * time.Second

// TestNetns_LeaderCutOff partitions the leader of three masters: first in both directions from every node,
// then in one direction from the other masters only, so that branches can still reach it. Another master
// must become leader. Reads at consistency level leader must never be stale on any master, and the old
// leader must become a follower when the partition heals.
func TestNetns_LeaderCutOff(t *testing.T) {
	t.Parallel()
	w := newWan(t)
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	links := map[string]*Netns{}
	c := startAt(ctx, t, 3, func(name string) (Location, error) {
		n, err := w.Add(ctx)
		links[name] = n
		return n.Location(), err
	})
	b := newBranch(ctx, t, c.Replicas[0], 2)
	reads := startLeaderReads(ctx, t, c.Masters, b.contact)
	for _, cut := range []struct {
		direction    Direction
		fromAllNodes bool
	}{{Both, true}, {Out, false}, {In, false}} {
		b.moveLeadershipAway(ctx, t, c)
		oldLeader, otherMasters := leaderOf(ctx, t, c)
		var peers []*Netns
		if !cut.fromAllNodes {
			peers = []*Netns{links[otherMasters.Masters[0].Name], links[otherMasters.Masters[1].Name]}
		}
		b.awaitCommitted(ctx, t)
		start := time.Now()
		must(t, links[oldLeader.Name].Cut(ctx, cut.direction, peers...))
		newLeader, err := otherMasters.Leader(ctx)
		must(t, err)
		electionTime := time.Since(start)
		if electionTime > maxElectionTime {
			t.Errorf("cut %d: another master became leader after %v, want at most %v", cut.direction, electionTime, maxElectionTime)
		}
		b.awaitEdits(ctx, t, 50)
		b.awaitCommitted(ctx, t)
		reads.await(ctx, t, newLeader.Name)
		commitTime := time.Since(start)
		must(t, links[oldLeader.Name].Heal(ctx, cut.direction, peers...))
		healedAt := time.Now()
		awaitFollower(ctx, t, oldLeader)
		reads.await(ctx, t, oldLeader.Name)
		t.Logf("%s cut off (direction %d, from all nodes: %v): %s became leader after %v, "+
			"edits were committed after %v, the old leader rejoined %v after the heal",
			oldLeader.Name, cut.direction, cut.fromAllNodes,
			newLeader.Name, electionTime.Round(time.Millisecond), commitTime.Round(time.Millisecond), time.Since(healedAt).Round(time.Millisecond))
	}
	reads.stop()
	b.stop()
	verify(ctx, t, c, b.writer, 0)
	for _, text := range reads.stale {
		t.Error(text)
	}
	t.Logf("reads at level leader: %v", reads.successes)
}

// moveLeadershipAway makes sure that the leader is not the master that serves the branch. A branch takes
// 30 seconds to detect that its master is partitioned, which another test covers.
func (b *branch) moveLeadershipAway(ctx context.Context, t *testing.T, c *Cluster) {
	t.Helper()
	must(t, Await(ctx, "a leader that does not serve the branch", func() (bool, error) {
		leader, _ := leaderOf(ctx, t, c)
		s, err := b.status(ctx)
		if err != nil || s.Connected && s.Master != leader.syncAddr {
			return err == nil, err
		}
		client, err := leader.Client()
		if err != nil {
			return false, err
		}
		return false, client.Raft().TransferLeader(ctx, "")
	}))
}

// leaderOf returns the leader and the other masters.
func leaderOf(ctx context.Context, t *testing.T, c *Cluster) (leader *Process, otherMasters *Cluster) {
	t.Helper()
	leader, err := c.Leader(ctx)
	must(t, err)
	return leader, &Cluster{Masters: slices.DeleteFunc(slices.Clone(c.Masters), func(p *Process) bool { return p == leader })}
}

// awaitFollower waits until a master is a ready follower.
func awaitFollower(ctx context.Context, t *testing.T, p *Process) {
	t.Helper()
	client, err := p.Client()
	must(t, err)
	must(t, Await(ctx, p.Name+" to become a follower", func() (bool, error) {
		var s master.Status
		err := client.Diagnostics().Status(ctx, &s)
		return err == nil && s.Ready && !s.IsLeader, err
	}))
}

// leaderReads reads a contact's counter at consistency level leader on all masters concurrently. The
// counter only increases, so a read is stale if it returns less than a read that finished before it
// started.
type leaderReads struct {
	stop func() // stops the readers and waits for them

	mu        sync.Mutex // protects what follows
	highest   int
	successes map[string]int // successful reads, by master
	stale     []string
}

func startLeaderReads(ctx context.Context, t *testing.T, masters []*Process, contact string) *leaderReads {
	t.Helper()
	r := &leaderReads{successes: map[string]int{}}
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for _, p := range masters {
		client, err := p.Client()
		must(t, err)
		wg.Go(func() {
			for tick := time.NewTicker(readInterval); ctx.Err() == nil; {
				r.read(ctx, p.Name, client, contact)
				select {
				case <-ctx.Done():
				case <-tick.C:
				}
			}
		})
	}
	r.stop = func() { cancel(); wg.Wait() }
	t.Cleanup(r.stop)
	return r
}

// read performs one read. It ignores errors, because a partitioned master may report that there is no
// leader.
func (r *leaderReads) read(ctx context.Context, name string, conn *client.Client, contact string) {
	r.mu.Lock()
	minExpected := r.highest
	r.mu.Unlock()
	it, _, err := conn.Records().Get(ctx, "contact", contact, client.ReadOptions{Consistency: crm.Consistency{Level: crm.Leader}})
	if err != nil {
		return
	}
	got, err := contactStateOf(it)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.successes[name]++
	r.highest = max(r.highest, int(got.Sum))
	if err != nil || int(got.Sum) < minExpected {
		r.stale = append(r.stale, fmt.Sprintf("%s returned %d edits at level leader, but an earlier read returned %d: %v", name, got.Sum, minExpected, err))
	}
}

// await waits until a master has served a read that started after this call.
func (r *leaderReads) await(ctx context.Context, t *testing.T, name string) {
	t.Helper()
	count := func() int {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.successes[name]
	}
	before := count()
	must(t, Await(ctx, "reads at level leader at "+name, func() (bool, error) { return count() > before+1, nil }))
}
