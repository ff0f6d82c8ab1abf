package raftnode

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/master/raftlog"
)

// A stuckDisk is a log whose writes block until released.
type stuckDisk struct {
	raftlog.MemoryStore
	released chan struct{}
}

func (d stuckDisk) StoreLogs(logs []*raft.Log) error {
	<-d.released
	return d.MemoryStore.StoreLogs(logs)
}

func TestWatchdog_EndsAProcessWhoseDiskStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var fatal []error
		g := &watchdog{timeout: 10 * time.Second, fatal: func(err error) {
			mu.Lock()
			defer mu.Unlock()
			fatal = append(fatal, err)
		}}
		failures := func() int {
			synctest.Wait()
			mu.Lock()
			defer mu.Unlock()
			return len(fatal)
		}
		disk := stuckDisk{raftlog.MemoryStore{InmemStore: raft.NewInmemStore()}, make(chan struct{})}
		log := &guardedLog{
			Store:    disk,
			watch:    g,
			cfg:      Config{}.withDefaults(),
			applied:  func() fsm.Position { return fsm.Position{} },
			isLeader: func() bool { return false },
			fatal:    g.fatal,
		}
		var writing sync.WaitGroup
		writing.Go(func() {
			if err := log.StoreLog(&raft.Log{Index: 1, Type: raft.LogNoop}); err != nil {
				t.Error(err)
			}
		})
		time.Sleep(9 * time.Second)
		if n := failures(); n != 0 {
			t.Errorf("%d failures after 9 s", n)
		}
		time.Sleep(2 * time.Second)
		if n := failures(); n != 1 {
			t.Errorf("%d failures after 11 s", n)
		}
		close(disk.released)
		writing.Wait()
		if err := errors.Join(log.StoreLog(&raft.Log{Index: 2, Type: raft.LogNoop}), log.DeleteRange(1, 1)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if n := failures(); n != 1 {
			t.Errorf("%d failures after writes that returned", n)
		}
	})
}
