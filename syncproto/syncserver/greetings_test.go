package syncserver_test

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// TestHello_HeldUpOnItsWay: a Hello that a stopped master or a cut line has held
// up is judged after its node went on over another master. It looks like that of a
// disk that was rolled back, and must not have the node fenced.
func TestHello_HeldUpOnItsWay(t *testing.T) {
	w := newWorld(t)
	w.must(w.connect())
	w.must(w.pass(time.Second))
	old, err := w.branch.Hello()
	w.must(err)
	w.must(w.pass(time.Second))
	w.must(w.connect())
	w.commit(w.create(catalog.Account, accName, crm.TextValue("two"), accTerr, crm.TextValue("north")))
	w.must(w.pass(time.Second))

	if f := w.judge(old); f.Kind() != syncproto.KindBusy {
		t.Errorf("the late Hello is answered with %T %+v", f, f)
	}
	w.must(w.connect())
	w.equal()

	w.clock = w.clock.Add(10 * time.Minute)
	f := w.judge(old)
	if welcome, ok := f.(*syncproto.Welcome); !ok || welcome.Incarnation != old.Incarnation+1 {
		t.Errorf("a disk that was rolled back, with its clock, is answered with %T %+v", f, f)
	}
}

// A new leader has not seen the later Hello. It recognizes the delayed one by the edit
// that the node made after it.
func TestHello_DelayedAcrossALeaderChange(t *testing.T) {
	w := newWorld(t)
	w.must(w.connect())
	w.must(w.pass(time.Second))
	old, err := w.branch.Hello()
	w.must(err)
	w.must(w.pass(time.Second))
	w.commit(w.create(catalog.Account, accName, crm.TextValue("two"), accTerr, crm.TextValue("north")))
	w.must(w.pass(time.Second))
	w.hangUp()
	w.server()

	if f := w.judge(old); f.Kind() != syncproto.KindBusy {
		t.Errorf("the delayed Hello is answered with %T %+v", f, f)
	}
	rolledBack := *old
	rolledBack.Sent = w.clock.UnixMilli()
	f := w.judge(&rolledBack)
	if welcome, ok := f.(*syncproto.Welcome); !ok || welcome.Incarnation != old.Incarnation+1 {
		t.Errorf("a disk that was rolled back is answered with %T %+v", f, f)
	}
}

// The Hello of a rolled-back disk with a slow clock looks delayed. Its retry is accepted.
func TestHello_OfARolledBackDiskWithASlowClock(t *testing.T) {
	w := newCounted(t)
	old := w.copyDisk()
	w.add(1)
	w.must(w.connect())
	w.must(w.pump())
	w.hangUp()
	w.server()
	w.openOn(old)
	for i, c := range []struct {
		after time.Duration
		want  syncproto.Kind
	}{{time.Second, syncproto.KindBusy}, {time.Millisecond, syncproto.KindBusy}, {time.Second, syncproto.KindWelcome}} {
		w.clock = w.clock.Add(c.after)
		h, err := w.branch.Hello()
		w.must(err)
		h.Sent -= time.Hour.Milliseconds()
		if got := w.judge(h).Kind(); got != c.want {
			t.Errorf("Hello %d is answered with %s, want %s", i+1, got, c.want)
		}
	}
}

// TestHello_OfAnotherClock: two disks bear one node's number, and the clock of the one
// that is thawed is far behind the other one's. It is let in at once.
func TestHello_OfAnotherClock(t *testing.T) {
	w := newCounted(t)
	slow, quick := w.dir, w.copyDisk()
	w.add(1)
	w.openOn(quick)
	w.add(1)
	w.must(w.connect())
	w.must(w.pump())
	w.hangUp()
	w.openOn(slow)
	w.refuses(crm.CodeFrozen)
	w.thaw()
	h, err := w.branch.Hello()
	w.must(err)
	h.Sent -= time.Hour.Milliseconds()
	if f := w.judge(h); f.Kind() != syncproto.KindWelcome {
		t.Errorf("the thawed disk is answered with %T %+v", f, f)
	}
}
