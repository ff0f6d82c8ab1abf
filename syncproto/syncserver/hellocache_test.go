package syncserver_test

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A Hello that a stalled master or an outage delayed is evaluated after the node has continued through
// another master. It looks like the Hello of a rolled-back disk, but must not get the node fenced.
func TestHello_DelayedDoesNotFenceNode(t *testing.T) {
	w := newFixture(t)
	w.must(w.connect())
	w.must(w.advance(time.Second))
	old, err := w.branch.Hello()
	w.must(err)
	w.must(w.advance(time.Second))
	w.must(w.connect())
	w.commit(w.create(catalog.Account, accName, crm.TextValue("two"), accTerritory, crm.TextValue("north")))
	w.must(w.advance(time.Second))

	if f := w.evaluateHello(old); f.Kind() != syncproto.KindBusy {
		t.Errorf("the late Hello is answered with %T %+v", f, f)
	}
	w.must(w.connect())
	w.checkConverged()

	w.clock = w.clock.Add(10 * time.Minute)
	f := w.evaluateHello(old)
	if welcome, ok := f.(*syncproto.Welcome); !ok || welcome.Incarnation != old.Incarnation+1 {
		t.Errorf("a disk that was rolled back, with its clock, is answered with %T %+v", f, f)
	}
}

// A new leader has not seen the later Hello. It recognizes the delayed one by the edit
// that the node made after it.
func TestHello_DelayedAcrossALeaderChange(t *testing.T) {
	w := newFixture(t)
	w.must(w.connect())
	w.must(w.advance(time.Second))
	old, err := w.branch.Hello()
	w.must(err)
	w.must(w.advance(time.Second))
	w.commit(w.create(catalog.Account, accName, crm.TextValue("two"), accTerritory, crm.TextValue("north")))
	w.must(w.advance(time.Second))
	w.disconnect()
	w.startServer()

	if f := w.evaluateHello(old); f.Kind() != syncproto.KindBusy {
		t.Errorf("the delayed Hello is answered with %T %+v", f, f)
	}
	rolledBack := *old
	rolledBack.Sent = w.clock.UnixMilli()
	f := w.evaluateHello(&rolledBack)
	if welcome, ok := f.(*syncproto.Welcome); !ok || welcome.Incarnation != old.Incarnation+1 {
		t.Errorf("a disk that was rolled back is answered with %T %+v", f, f)
	}
}

// The Hello of a rolled-back disk with a slow clock looks delayed. Its retry is accepted.
func TestHello_RolledBackDiskWithSlowClock(t *testing.T) {
	w := newCounterFixture(t)
	old := w.copyDisk()
	w.commitIncrements(1)
	w.must(w.connect())
	w.must(w.pump())
	w.disconnect()
	w.startServer()
	w.reopenIn(old)
	for i, c := range []struct {
		after time.Duration
		want  syncproto.Kind
	}{{time.Second, syncproto.KindBusy}, {time.Millisecond, syncproto.KindBusy}, {time.Second, syncproto.KindWelcome}} {
		w.clock = w.clock.Add(c.after)
		h, err := w.branch.Hello()
		w.must(err)
		h.Sent -= time.Hour.Milliseconds()
		if got := w.evaluateHello(h).Kind(); got != c.want {
			t.Errorf("Hello %d is answered with %s, want %s", i+1, got, c.want)
		}
	}
}

// Two disks have the same node ID, and the thawed disk's clock is far behind the other's. It is admitted
// immediately.
func TestHello_ThawedDiskWithSlowClock(t *testing.T) {
	w := newCounterFixture(t)
	slowDir, fastDir := w.dir, w.copyDisk()
	w.commitIncrements(1)
	w.reopenIn(fastDir)
	w.commitIncrements(1)
	w.must(w.connect())
	w.must(w.pump())
	w.disconnect()
	w.reopenIn(slowDir)
	w.expectRefused(crm.CodeFrozen)
	w.thaw()
	h, err := w.branch.Hello()
	w.must(err)
	h.Sent -= time.Hour.Milliseconds()
	if f := w.evaluateHello(h); f.Kind() != syncproto.KindWelcome {
		t.Errorf("the thawed disk is answered with %T %+v", f, f)
	}
}
