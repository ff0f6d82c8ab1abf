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

// Two copies of a disk with nothing pending are in session at the same time: one is
// told, and head office hears of it. A line that flaps looks alike, but somebody is there
// in one session only: in the newer one or, if that one's Hello was held up, in the older.
func TestParting_TellsACopyFromALineThatFlaps(t *testing.T) {
	for name, tt := range map[string]struct {
		older, newer bool // somebody is there
		code         crm.Code
	}{
		"copies":                 {true, true, syncserver.CodeCopied},
		"the line was lost":      {false, true, ""},
		"the Hello was held up":  {true, false, ""},
		"the line is lost again": {false, false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStorm(t, 1, 1)
				ctx, cancel := context.WithCancel(t.Context())
				var wg sync.WaitGroup
				defer wg.Wait()
				defer cancel()
				older := s.stay(ctx, &wg, 0, tt.older)
				time.Sleep(time.Minute)
				newer := s.stay(ctx, &wg, 1, tt.newer)
				time.Sleep(10 * time.Second)
				if got := <-older; got != tt.code || s.refusal.of(syncserver.CodeCopied) != len(tt.code)/len(syncserver.CodeCopied) {
					t.Errorf("the older session ended with %q, and %d copies were counted", got, s.refusal.of(syncserver.CodeCopied))
				}
				if len(newer) > 0 || len(s.srv.Sessions()) != 1 {
					t.Error("the newer session ended too")
				}
			})
		})
	}
}

// Two copies of a disk run for an hour, and nobody edits. Both say so, neither is kept
// away, and they cost the masters no entry of the log and a session now and then.
func TestParting_CopiesThatRunForAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStorm(t, 1, 1)
		var wg sync.WaitGroup
		ctx, cancel := context.WithCancel(t.Context())
		dir := t.TempDir()
		r := s.openIn(ctx, &wg, 0, dir)
		s.await("the first session", func() bool { return r.Status().Cursor == s.fsm.Head() })
		cancel()
		wg.Wait()
		s.must(r.Close())

		ctx, cancel = context.WithCancel(t.Context())
		disks := []*replica.Replica{s.openIn(ctx, &wg, 0, s.copyOf(dir)), s.openIn(ctx, &wg, 0, dir)}
		defer func() {
			cancel()
			wg.Wait()
			for _, r := range disks {
				s.must(r.Close())
			}
		}()
		entries, said, served := s.index, [2]int{}, [2]int{}
		for range 3600 {
			time.Sleep(time.Second)
			for i, r := range disks {
				if st := r.Status(); st.Connected {
					served[i]++
				} else if st.Code == syncserver.CodeCopied {
					said[i]++
				}
			}
		}
		if n := s.refusal.of(syncserver.CodeCopied); n < 10 || n > 3600/10 || s.index != entries {
			t.Errorf("a copy was met %d times in an hour, and %d entries were logged", n, s.index-entries)
		}
		if min(said[0], said[1], served[0], served[1]) < 600 {
			t.Errorf("of 3600 s the disks were in session for %v, and said why they were not for %v", served, said)
		}
	})
}

// A session that was replaced does nothing for its replica any more, which sends its edits
// again in the newer one. One that is stuck in a Batch makes room at once.
func TestParting_LeavesItsWorkToTheNewerSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStorm(t, 1, 1)
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		come := func(incarnation crm.Incarnation) *caller {
			k, err := s.come(ctx, &wg, s.nodes[0], &syncproto.Hello{Incarnation: incarnation, Bootstrap: true})
			s.must(err)
			_, err = k.until(s.fsm.Head())
			s.must(err)
			return k
		}
		older := come(0)
		time.Sleep(10 * time.Second)
		s.slow = time.Second
		entries, prev := s.index, crm.ChainHash{}
		for seq := range crm.Seq(4) {
			edit := crm.AppendMutation(nil, &crm.Mutation{Node: crm.NodeID(s.nodes[0].Node), Incarnation: 1, Seq: seq + 1, Prev: prev, HLC: crm.NewHLC(s.clock.UnixMilli()), Actor: "x", Intent: "test",
				Ops: []crm.Op{inTerritory(s.account("new"), "north")}})
			prev = crm.Chain(prev, edit)
			s.must(older.conn.Send(push(seq+1, edit)))
		}
		newer := come(1)
		time.Sleep(10 * time.Second)
		synctest.Wait() // orders the session's writes to the fixture before what follows
		if n := s.index - entries; n != 1 {
			t.Errorf("%d pushes of the older session were logged, want the one that was on its way", n)
		}

		s.office(inTerritory(s.account("one"), "north"))
		synctest.Wait()
		s.office(inTerritory(s.account("another"), "north")) // nobody takes it
		synctest.Wait()
		start := time.Now()
		come(1)
		for range newer.batches {
		}
		if took := time.Since(start); took > 0 {
			t.Errorf("a session that was stuck in a batch ended after %v", took)
		}
	})
}

// stay opens a session of the first node, in which questions are answered if somebody
// is alive there, and returns the code it ends with.
func (s *storm) stay(ctx context.Context, wg *sync.WaitGroup, incarnation crm.Incarnation, alive bool) <-chan crm.Code {
	s.t.Helper()
	near, far := net.Pipe()
	wg.Go(func() {
		defer far.Close()
		s.srv.Serve(ctx, far, syncproto.NewConn(far), s.nodes[0])
	})
	conn := syncproto.NewConn(near)
	s.must(conn.Send(&syncproto.Hello{ProtoMin: syncproto.MinVersion, ProtoMax: syncproto.MaxVersion, Cluster: "c1", Node: crm.NodeID(s.nodes[0].Node), Incarnation: incarnation, NextSeq: 1, Bootstrap: true, Sent: time.Now().UnixMilli()}))
	_, err := conn.Receive()
	s.must(err)
	told := make(chan crm.Code, 1)
	wg.Go(func() {
		defer conn.Close()
		for {
			f, err := conn.Receive()
			if err != nil {
				told <- ""
				return
			}
			switch f := f.(type) {
			case *syncproto.Heartbeat:
				if f.Reply = true; alive {
					conn.Send(f) // its failure ends Receive too
				}
			case *syncproto.Refused:
				told <- f.Code
				return
			}
		}
	})
	return told
}
