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

// electedWithin is how long masters may be without a leader after it was cut off:
// they notice after 1.5 to 3 s, and a round of votes that nobody wins takes as long.
const electedWithin = 20 * time.Second

// TestNetns_LeaderCutOff cuts the leader of three masters off: both ways and from
// everybody, then one way and only from the other masters, so that branches still
// reach it. Another leads, nobody who reads at level leader is shown less than
// somebody was before, wherever they ask, and the one that was cut off follows when
// the line is back.
func TestNetns_LeaderCutOff(t *testing.T) {
	t.Parallel()
	w := newWan(t)
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	lines := map[string]*Netns{}
	c := startAt(ctx, t, 3, func(name string) (Place, error) {
		n, err := w.Add(ctx)
		lines[name] = n
		return n.Place(), err
	})
	b := newBranch(ctx, t, c.Replicas[0], 2)
	reads := readAtLeader(ctx, t, c.Masters, b.contact)
	for _, cut := range []struct {
		way      Direction
		everyone bool
	}{{Both, true}, {Out, false}, {In, false}} {
		b.leaveLeader(ctx, t, c)
		old, rest := leaderOf(ctx, t, c)
		var from []*Netns
		if !cut.everyone {
			from = []*Netns{lines[rest.Masters[0].Name], lines[rest.Masters[1].Name]}
		}
		b.awaitDecided(ctx, t)
		start := time.Now()
		must(t, lines[old.Name].Cut(ctx, cut.way, from...))
		next, err := rest.Leader(ctx)
		must(t, err)
		elected := time.Since(start)
		if elected > electedWithin {
			t.Errorf("cut %d: another master led after %v, want at most %v", cut.way, elected, electedWithin)
		}
		b.awaitEdits(ctx, t, 50)
		b.awaitDecided(ctx, t)
		reads.await(ctx, t, next.Name)
		decided := time.Since(start)
		must(t, lines[old.Name].Heal(ctx, cut.way, from...))
		healed := time.Now()
		awaitFollower(ctx, t, old)
		reads.await(ctx, t, old.Name)
		t.Logf("%s cut off (%d, by everybody: %v): %s leads after %v, edits are decided after %v, it follows %v after the heal", old.Name, cut.way, cut.everyone,
			next.Name, elected.Round(time.Millisecond), decided.Round(time.Millisecond), time.Since(healed).Round(time.Millisecond))
	}
	reads.stop()
	b.stop()
	verify(ctx, t, c, b.writer, 0)
	for _, text := range reads.stale {
		t.Error(text)
	}
	t.Logf("reads at level leader: %v", reads.answered)
}

// leaveLeader hands the lead to a master that does not serve the branch. Whom a cut
// master serves notices after half a minute, which is another test's matter.
func (b *branch) leaveLeader(ctx context.Context, t *testing.T, c *Cluster) {
	t.Helper()
	must(t, Await(ctx, "a leader that does not serve the branch", func() (bool, error) {
		leader, _ := leaderOf(ctx, t, c)
		s, err := b.status(ctx)
		if err != nil || s.Connected && s.Master != leader.sync {
			return err == nil, err
		}
		client, err := leader.Client()
		if err != nil {
			return false, err
		}
		return false, client.TransferLeader(ctx, "")
	}))
}

// leaderOf returns the master that leads, and the others.
func leaderOf(ctx context.Context, t *testing.T, c *Cluster) (leader *Process, rest *Cluster) {
	t.Helper()
	leader, err := c.Leader(ctx)
	must(t, err)
	return leader, &Cluster{Masters: slices.DeleteFunc(slices.Clone(c.Masters), func(p *Process) bool { return p == leader })}
}

// awaitFollower waits until a master follows another one.
func awaitFollower(ctx context.Context, t *testing.T, p *Process) {
	t.Helper()
	client, err := p.Client()
	must(t, err)
	must(t, Await(ctx, p.Name+" to follow", func() (bool, error) {
		var s master.Status
		err := client.Status(ctx, &s)
		return err == nil && s.Ready && !s.Leads, err
	}))
}

// A leaderReads is who reads a contact's counter at level leader, at each master
// beside the others. The counter only rises, so a read is stale if it shows less
// than one that had ended when it began.
type leaderReads struct {
	stop func() // returns when nobody reads any more

	mu       sync.Mutex // protects what follows
	highest  int
	answered map[string]int // reads, by the master that was asked
	stale    []string
}

func readAtLeader(ctx context.Context, t *testing.T, masters []*Process, contact string) *leaderReads {
	t.Helper()
	r := &leaderReads{answered: map[string]int{}}
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for _, p := range masters {
		client, err := p.Client()
		must(t, err)
		wg.Go(func() {
			for tick := time.NewTicker(readEvery); ctx.Err() == nil; {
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

// read reads once. Who is cut off may answer that there is no leader.
func (r *leaderReads) read(ctx context.Context, name string, conn *client.Client, contact string) {
	r.mu.Lock()
	least := r.highest
	r.mu.Unlock()
	it, _, err := conn.Get(ctx, "contact", contact, client.Asked{Demand: crm.Demand{Level: crm.Leader}})
	if err != nil {
		return
	}
	got, err := markOf(it)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.answered[name]++
	r.highest = max(r.highest, int(got.Sum))
	if err != nil || int(got.Sum) < least {
		r.stale = append(r.stale, fmt.Sprintf("%s shows %d edits at level leader, and %d were shown before: %v", name, got.Sum, least, err))
	}
}

// await waits until a master has answered a read that begins now.
func (r *leaderReads) await(ctx context.Context, t *testing.T, name string) {
	t.Helper()
	count := func() int {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.answered[name]
	}
	before := count()
	must(t, Await(ctx, "reads at level leader at "+name, func() (bool, error) { return count() > before+1, nil }))
}
