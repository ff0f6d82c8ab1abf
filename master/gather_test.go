package master

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// The test takes the place of a caller whose edit is being validated. Disk I/O takes no virtual time.
func TestGather_WaitsBrieflyForOtherCallers(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		create := func(records int) time.Duration {
			var ops []crm.Op
			for range records {
				ops = append(ops, createAccount(newID(), "Fjord AS", "north"))
			}
			start := time.Now()
			if _, err := m.Commit(t.Context(), crm.Request{Actor: "clerk", Ops: ops}); err != nil {
				t.Error(err)
			}
			return time.Since(start)
		}
		create(1)
		m.committer.enter()
		if small, large := create(1), create(maxGatherOps+1); small != maxGatherDelay || large != 0 {
			t.Errorf("a small edit waited for %v and a large one for %v, want %v and 0", small, large, maxGatherDelay)
		}

		before := m.raftNode.LastIndex()
		var callers sync.WaitGroup
		for range 3 {
			callers.Go(func() {
				if took := create(1); took != 0 {
					t.Errorf("an edit waited for %v, although the slow caller had returned", took)
				}
			})
			synctest.Wait()
		}
		m.committer.leave()
		callers.Wait()
		if entries := m.raftNode.LastIndex() - before; entries != 1 {
			t.Errorf("three edits took %d Raft entries, want 1", entries)
		}
	})
}
