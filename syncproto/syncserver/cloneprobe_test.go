package syncserver_test

import (
	"context"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// When two clones of a disk with no pending edits are connected at once, one is rejected and the masters
// count it. A flapping connection looks similar, but only one session is active: the newer one, or the
// older one if the newer Hello was delayed.
func TestCloneProbe_DistinguishesCloneFromFlappingConnection(t *testing.T) {
	for name, tt := range map[string]struct {
		older, newer bool // whether the session is active
		code         crm.Code
	}{
		"two clones":            {true, true, syncserver.CodeClonedNode},
		"connection lost":       {false, true, ""},
		"delayed Hello":         {true, false, ""},
		"connection lost twice": {false, false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newServerFixture(t, 1, 1)
				ctx, cancel := context.WithCancel(t.Context())
				var wg sync.WaitGroup
				defer wg.Wait()
				defer cancel()
				older := s.openSession(ctx, &wg, 0, tt.older)
				time.Sleep(time.Minute)
				newer := s.openSession(ctx, &wg, 1, tt.newer)
				time.Sleep(10 * time.Second)
				if got := <-older; got != tt.code || s.refusal.get(syncserver.CodeClonedNode) != len(tt.code)/len(syncserver.CodeClonedNode) {
					t.Errorf("the older session ended with %q, and %d clones were counted", got, s.refusal.get(syncserver.CodeClonedNode))
				}
				if len(newer) > 0 || len(s.srv.Sessions()) != 1 {
					t.Error("the newer session ended too")
				}
			})
		})
	}
}

// Two clones of a disk run for an hour without edits. Both report the problem and neither is locked out.
// They cause no Raft log entries, only an occasional new session.
func TestCloneProbe_ClonesRunningForAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServerFixture(t, 1, 1)
		var wg sync.WaitGroup
		ctx, cancel := context.WithCancel(t.Context())
		dir := t.TempDir()
		r := s.openReplicaIn(ctx, &wg, 0, dir)
		s.await("the first session", func() bool { return r.Status().Cursor == s.fsm.Head() })
		cancel()
		wg.Wait()
		s.must(r.Close())

		ctx, cancel = context.WithCancel(t.Context())
		disks := []*replica.Replica{s.openReplicaIn(ctx, &wg, 0, s.copyDir(dir)), s.openReplicaIn(ctx, &wg, 0, dir)}
		defer func() {
			cancel()
			wg.Wait()
			for _, r := range disks {
				s.must(r.Close())
			}
		}()
		entries, reportedClone, connected := s.index, [2]int{}, [2]int{}
		for range 3600 {
			time.Sleep(time.Second)
			for i, r := range disks {
				if st := r.Status(); st.Connected {
					connected[i]++
				} else if st.Code == syncserver.CodeClonedNode {
					reportedClone[i]++
				}
			}
		}
		if n := s.refusal.get(syncserver.CodeClonedNode); n < 10 || n > 3600/10 || s.index != entries {
			t.Errorf("a clone was detected %d times in an hour, and %d entries were logged", n, s.index-entries)
		}
		if min(reportedClone[0], reportedClone[1], connected[0], connected[1]) < 600 {
			t.Errorf("of 3600 s the disks were connected for %v, and reported the clone for %v", connected, reportedClone)
		}
	})
}

// A replaced session stops processing pushes, which the replica resends in the newer session. One that is
// blocked sending a Batch ends immediately.
func TestCloneProbe_ReplacedSessionStopsWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServerFixture(t, 1, 1)
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		connect := func(incarnation crm.Incarnation) *testClient {
			k, err := s.connectAt(ctx, &wg, s.nodes[0], &syncproto.Hello{Incarnation: incarnation, Bootstrap: true})
			s.must(err)
			_, err = k.readUntil(s.fsm.Head())
			s.must(err)
			return k
		}
		older := connect(0)
		time.Sleep(10 * time.Second)
		s.pushLatency = time.Second
		entries, prev := s.index, crm.ChainHash{}
		for seq := range crm.Seq(4) {
			edit := crm.AppendMutation(nil, &crm.Mutation{
				Node: crm.NodeID(s.nodes[0].Node), Incarnation: 1, Seq: seq + 1, Prev: prev,
				HLC: crm.NewHLC(s.clock.UnixMilli()), Actor: "x", Intent: "test",
				Ops: []crm.Op{inTerritory(s.account("new"), "north")},
			})
			prev = crm.Chain(prev, edit)
			s.must(older.conn.Send(push(seq+1, edit)))
		}
		newer := connect(1)
		time.Sleep(10 * time.Second)
		synctest.Wait() // orders the session's writes to the fixture before what follows
		if n := s.index - entries; n != 1 {
			t.Errorf("%d pushes of the older session were logged, want the one in flight", n)
		}

		s.commitAtMaster(inTerritory(s.account("one"), "north"))
		synctest.Wait()
		s.commitAtMaster(inTerritory(s.account("another"), "north")) // the replica does not read this one
		synctest.Wait()
		start := time.Now()
		connect(1)
		for range newer.batches {
		}
		if took := time.Since(start); took > 0 {
			t.Errorf("a session that was stuck in a batch ended after %v", took)
		}
	})
}

// openSession opens a session for the first node, which answers heartbeats if alive is set. The channel
// receives the code that the session ends with.
func (s *serverFixture) openSession(ctx context.Context, wg *sync.WaitGroup, incarnation crm.Incarnation, alive bool) <-chan crm.Code {
	s.t.Helper()
	client, server := net.Pipe()
	wg.Go(func() {
		defer server.Close()
		s.srv.Serve(ctx, server, syncproto.NewConn(server), s.nodes[0])
	})
	conn := syncproto.NewConn(client)
	s.must(conn.Send(&syncproto.Hello{
		ProtoMin:    syncproto.MinVersion,
		ProtoMax:    syncproto.MaxVersion,
		Cluster:     "c1",
		Node:        crm.NodeID(s.nodes[0].Node),
		Incarnation: incarnation,
		NextSeq:     1,
		Bootstrap:   true,
		Sent:        time.Now().UnixMilli(),
	}))
	_, err := conn.Receive()
	s.must(err)
	ended := make(chan crm.Code, 1)
	wg.Go(func() {
		defer conn.Close()
		for {
			f, err := conn.Receive()
			if err != nil {
				ended <- ""
				return
			}
			switch f := f.(type) {
			case *syncproto.Heartbeat:
				if f.Reply = true; alive {
					_ = conn.Send(f) // if this fails, Receive fails too
				}
			case *syncproto.Refused:
				ended <- f.Code
				return
			}
		}
	})
	return ended
}
