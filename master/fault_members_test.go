package master

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/store"
)

// workload records the results of workers that create accounts on a testCluster's masters.
type workload struct {
	r    *testCluster
	ctx  context.Context
	stop func() // stops the workers and waits for them

	mu      sync.Mutex // protects the rest
	created []crm.RecordID
	slowest time.Duration // duration of the slowest edit
	errs    []error
}

// startWorkers runs one writing worker on each master until stop is called.
func (r *testCluster) startWorkers(pause time.Duration, masters ...*testMaster) *workload {
	load := &workload{r: r}
	var cancel context.CancelFunc
	load.ctx, cancel = context.WithCancel(context.Background())
	var wg sync.WaitGroup
	for i, m := range masters {
		wg.Go(func() {
			for n := 0; load.ctx.Err() == nil; n++ {
				load.createAccount(m.Master, fmt.Sprintf("%d/%d", i, n))
				time.Sleep(pause)
			}
		})
	}
	load.stop = sync.OnceFunc(func() {
		cancel()
		wg.Wait()
	})
	r.t.Cleanup(load.stop)
	return load
}

func (load *workload) createAccount(m *Master, name string) {
	id, start := newID(), time.Now()
	got, err := m.Commit(context.WithoutCancel(load.ctx), crm.Request{Actor: "clerk", Intent: "test", Ops: []crm.Op{createAccount(id, name, "north")}})
	if err == nil && got.Outcome.Kind != crm.Accepted {
		err = fmt.Errorf("unexpected outcome %+v", got.Outcome)
	}
	load.mu.Lock()
	defer load.mu.Unlock()
	load.slowest = max(load.slowest, time.Since(start))
	if err != nil {
		load.errs = append(load.errs, fmt.Errorf("%s: %w", name, err))
		return
	}
	load.created = append(load.created, id)
}

// check verifies that no edit failed and that every master applied each edit exactly once.
func (load *workload) check(masters ...*testMaster) {
	t := load.r.t
	t.Helper()
	load.stop()
	for _, err := range load.errs {
		t.Error(err)
	}
	if len(load.created) < 20 {
		t.Errorf("only %d edits were made, too few for a meaningful test", len(load.created))
	}
	head := load.r.leader().raftNode.Evaluated()
	for _, m := range masters {
		load.r.waitFor("the last edit to replicate", func() bool { return m.raftNode.Head() >= head })
		load.r.read(m, func(tx *store.Tx) error {
			if n, err := tx.Count(entityAccount); n != len(load.created) || err != nil {
				t.Errorf("master %d has %d accounts, %d were made, %v", m.node, n, len(load.created), err)
			}
			for _, id := range load.created {
				if rec, err := tx.Record(entityAccount, id); rec == nil || err != nil {
					t.Errorf("master %d lacks %s, %v", m.node, id, err)
				}
			}
			return nil
		})
	}
	t.Logf("%d edits, the slowest took %v", len(load.created), load.slowest)
}

// No edit fails while leadership moves between masters and workers write to all of them.
func TestTransfer_UnderLoad(t *testing.T) {
	transfers, interval := 12, 2*time.Second
	if testing.Short() {
		transfers, interval = 3, time.Second/2
	}
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		load := r.startWorkers(30*time.Millisecond, r.masters[0], r.masters[1], r.masters[2])
		for i := range transfers {
			time.Sleep(interval)
			to := r.masters[i%3]
			if to.Leading() {
				to = r.masters[(i+1)%3]
			}
			if err := r.leader().TransferLeader(t.Context(), string(raftnode.ServerID(to.node))); err != nil {
				t.Error(err)
			}
			r.waitFor("the leadership transfer", to.Leading)
		}
		load.check(r.masters...)
	})
}

// While workers write, a dead voter is removed and a new master joins with a new ID. If the dead master
// restarts, it has no effect on the cluster and stops.
func TestMembers_ADeadVoterIsReplacedUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTestCluster(t, 3, func(_ int, c *Config) { c.Volatile = false })
		dead := r.follower()
		var rest []*testMaster
		for _, m := range r.masters {
			if m != dead {
				rest = append(rest, m)
			}
		}
		load := r.startWorkers(100*time.Millisecond, rest...)
		time.Sleep(2 * time.Second)
		r.kill(dead)
		time.Sleep(2 * time.Second)
		if err := r.leader().RemoveNode(t.Context(), "admin", dead.node); err != nil {
			t.Fatal(err)
		}
		replacement := r.addVoter(4)
		voters := func() (ids []string) {
			peers, err := r.leader().ListPeers(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			for _, p := range peers {
				if p.Suffrage == "voter" {
					ids = append(ids, p.ID)
				}
			}
			return ids
		}
		want := []string{string(raftnode.ServerID(rest[0].node)), string(raftnode.ServerID(rest[1].node)), "node-4"}
		if got := voters(); !slices.Equal(got, want) {
			t.Errorf("voters %v, want %v", got, want)
		}
		load.stop()
		term := r.leader().raftNode.Term()
		r.mayFail = true
		r.start(dead, int(dead.node))
		time.Sleep(time.Minute)
		if now := r.leader().raftNode.Term(); now != term {
			t.Errorf("the removed master changed the term from %d to %d", term, now)
		}
		if got := voters(); !slices.Equal(got, want) {
			t.Errorf("voters %v, want %v", got, want)
		}
		ops := []crm.Op{createAccount(newID(), "from the dead", "north")}
		if _, err := dead.Commit(t.Context(), crm.Request{Actor: "clerk", Intent: "test", Ops: ops}); err == nil {
			t.Error("a removed master committed an edit")
		}
		load.check(rest[0], rest[1], replacement)
	})
}

// addVoter joins a master and waits until it is a voter. It works under load.
func (r *testCluster) addVoter(n int) *testMaster {
	r.t.Helper()
	m := r.joinMaster(n)
	r.waitFor(fmt.Sprintf("master %d to vote", n), func() bool {
		peers, err := r.leader().ListPeers(r.t.Context())
		return err == nil && slices.ContainsFunc(peers, func(p Peer) bool { return p.ID == string(raftnode.ServerID(crm.NodeID(n))) && p.Suffrage == "voter" })
	})
	return m
}
