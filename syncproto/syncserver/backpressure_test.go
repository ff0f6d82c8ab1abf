package syncserver_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

const accText = crm.FieldID(33)

// A slowDisk delays each commit to the master's store.
type slowDisk struct{ delay atomic.Int64 }

func (d *slowDisk) disk() *store.Disk {
	return &store.Disk{After: func(op store.DiskOp, path string) {
		if op == store.DiskCommit && filepath.Base(path) == "master.db" {
			time.Sleep(time.Duration(d.delay.Load()))
		}
	}}
}

// open opens a real replica that runs until ctx ends.
func (s *serverFixture) open(ctx context.Context, wg *sync.WaitGroup, n int) *replica.Replica {
	s.t.Helper()
	return s.openReplicaIn(ctx, wg, n, s.t.TempDir())
}

func (s *serverFixture) openReplicaIn(ctx context.Context, wg *sync.WaitGroup, n int, dir string) *replica.Replica {
	s.t.Helper()
	id := s.nodes[n]
	r, err := replica.Open(replica.Config{Business: rule.Business{},
		Dir: dir, ID: replica.ID{Cluster: "c1", Site: id.Site, Node: crm.NodeID(id.Node)},
		Store: store.Options{NoSync: true, InitialMmap: 1 << 20}, Masters: func() []string { return []string{"m1:7300"} },
		Dial: func(context.Context, string) (net.Conn, error) {
			if s.offline.Load() {
				return nil, errors.New("offline")
			}
			client, server := net.Pipe()
			wg.Go(func() {
				defer server.Close()
				s.srv.Serve(ctx, server, syncproto.NewConn(server), id)
			})
			return client, nil
		}})
	s.must(err)
	wg.Go(func() {
		if err := r.Run(ctx); err != nil && ctx.Err() == nil {
			s.t.Errorf("branch %d: %v", n, err)
		}
	})
	return r
}

// Many replicas push more than the master's backlog can hold while each commit takes seconds. Memory stays
// bounded, the replicas receive Busy, and every edit is acknowledged locally without delay. After the disk
// recovers, every edit is decided once.
func TestBackPressure(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	const branches, offline, edits, size = 24, 128, 158, 8 << 10 // the offline edits total 24 MiB
	synctest.Test(t, func(t *testing.T) {
		var disk slowDisk
		s := newServerFixtureOn(t, disk.disk())
		for i := range branches {
			code := fmt.Sprint("t", i)
			s.commitAtMaster(s.create(crm.EntityTerritory, crm.TerritoryCode, crm.TextValue(code), crm.TerritoryName, crm.TextValue(code)))
			s.addSite(fmt.Sprint("site-", i), code)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		var open []*replica.Replica
		for i := range branches {
			open = append(open, s.open(ctx, &wg, i))
		}
		defer func() {
			cancel()
			wg.Wait()
			for _, r := range open {
				s.must(r.Close())
			}
		}()
		s.await("all replicas to have their data", func() bool {
			return all(open, func(r *replica.Replica) bool { return r.Ready() == nil })
		})

		s.offline.Store(true)
		s.srv.EndAll(errors.New("offline"))
		s.mu.Lock()
		record := s.account("")
		s.mu.Unlock()
		head, body := s.fsm.Head(), strings.Repeat("x", size)
		// edit makes edit number i on every replica and returns the highest latency.
		edit := func(i int) (slowest time.Duration) {
			for n, r := range open {
				op := record
				op.Record[7], op.Record[8] = byte(i), 0x80|byte(n)
				op.Cells = []crm.Input{{Field: accName, Value: crm.TextValue(fmt.Sprint(n, " ", i))}, {Field: accText, Value: crm.TextValue(body)}}
				sentAt := time.Now()
				_, err := r.Commit(ctx, crm.Request{Actor: "bea", Intent: "test", Ops: []crm.Op{op}})
				s.must(err)
				slowest = max(slowest, time.Since(sentAt))
			}
			return slowest
		}
		for i := range offline {
			edit(i)
		}
		runtime.GC()
		before, peak, start, slowest := heapNow(), uint64(0), time.Now(), time.Duration(0)
		release := fillBacklog(t, s.srv, 128<<10) // new sessions send little, so it would take thousands to fill it
		disk.delay.Store(int64(2 * time.Second))
		s.offline.Store(false)
		for i := range edits - offline {
			time.Sleep(time.Second)
			slowest = max(slowest, edit(offline+i))
			if i%10 == 5 {
				runtime.GC()
				peak = max(peak, heapNow())
			}
		}
		waiting := 0
		for _, r := range open {
			waiting += r.Status().Outbox.Entries
		}
		busy := s.refusal.get(crm.CodeUnavailable)
		disk.delay.Store(0)
		release()
		s.await("all edits to be decided", func() bool {
			return all(open, func(r *replica.Replica) bool {
				_, decided, err := r.Outcome(edits)
				return err == nil && decided
			})
		})
		if got := s.fsm.Head() - head; got != branches*edits {
			t.Errorf("%d decisions, want %d", got, branches*edits)
		}
		growth := int64(peak) - int64(before)
		t.Logf("%d branches with %d KiB each: slowest acknowledgment %v, %d edits waited after %v, "+
			"%d pushes rejected, live heap at most %d MiB more with both ends, all decided after %v",
			branches, edits*size>>10, slowest, waiting, (edits-offline)*time.Second, busy, growth>>20, time.Since(start).Round(time.Second))
		if slowest > 100*time.Millisecond {
			t.Errorf("an edit was acknowledged after %v", slowest)
		}
		if busy == 0 || waiting == 0 {
			t.Errorf("%d pushes were rejected and %d edits were pending, want both nonzero", busy, waiting)
		}
		if bound := int64(128 << 20); growth > bound {
			t.Errorf("the heap grew by %d MiB, want at most %d", growth>>20, bound>>20)
		}
	})
}

// await waits up to an hour for ok to return true.
func (s *serverFixture) await(what string, ok func() bool) {
	s.t.Helper()
	for range 36_000 {
		if ok() {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	s.t.Fatalf("timed out after an hour waiting for %s", what)
}

func all[T any](list []T, ok func(T) bool) bool {
	for _, x := range list {
		if !ok(x) {
			return false
		}
	}
	return true
}

func heapNow() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}
