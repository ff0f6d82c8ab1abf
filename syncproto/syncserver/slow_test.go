package syncserver_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A replica stops reading while edits are committed. It is disconnected after the idle timeout, while
// another replica sees every edit without delay. After it reconnects, it receives every record after its
// cursor exactly once.
func TestSlowConsumer(t *testing.T) {
	const seconds = 200 // one edit per second
	synctest.Test(t, func(t *testing.T) {
		s := newServerFixture(t, 2, 500)
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		head := s.fsm.Head()
		slow, err := s.connectAt(ctx, &wg, s.nodes[0], &syncproto.Hello{Bootstrap: true})
		s.must(err)
		_, err = slow.readUntil(head)
		s.must(err)
		live, err := s.connectAt(ctx, &wg, s.nodes[1], &syncproto.Hello{Bootstrap: true})
		s.must(err)
		_, err = live.readUntil(head)
		s.must(err)

		start, disconnectedAfter, maxLatency := time.Now(), time.Duration(0), time.Duration(0)
		for i := range seconds {
			time.Sleep(time.Second)
			committedAt := time.Now()
			s.commitAtMaster(inTerritory(s.account(fmt.Sprint("edit ", i)), "north"))
			_, err := live.readUntil(s.fsm.Head())
			s.must(err)
			maxLatency = max(maxLatency, time.Since(committedAt))
			s.must(live.conn.Send(&syncproto.Applied{Cursor: s.fsm.Head()}))
			if disconnectedAfter == 0 && len(s.srv.Sessions()) == 1 {
				disconnectedAfter = time.Since(start)
			}
		}
		t.Logf("the slow replica was disconnected after %v; a live one waited %v at most for an edit", disconnectedAfter, maxLatency)
		if disconnectedAfter < 90*time.Second || disconnectedAfter > 140*time.Second { // the timeout is checked four times per 90 s
			t.Errorf("the slow replica was disconnected after %v", disconnectedAfter)
		}
		if maxLatency > 100*time.Millisecond {
			t.Errorf("the live replica waited %v for an edit", maxLatency)
		}

		reconnected, err := s.connectAt(ctx, &wg, s.nodes[0], &syncproto.Hello{Incarnation: 1, Timeline: slow.welcome.Timeline, Cursor: head})
		s.must(err)
		got := map[crm.RecordID]int{}
		for b := range reconnected.batches {
			if b.From != head {
				t.Errorf("a batch from rev %d, the replica is at %d", b.From, head)
			}
			for _, it := range b.Items {
				got[it.ID]++
			}
			if b.Final {
				break
			}
		}
		for id, n := range got {
			if n != 1 {
				t.Errorf("received record %s %d times, want once", id, n)
			}
		}
		if len(got) != seconds {
			t.Errorf("received %d records, want %d", len(got), seconds)
		}
	})
}
