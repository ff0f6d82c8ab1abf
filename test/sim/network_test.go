package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A netFixture is two nodes, a and b, with a stream between them.
type netFixture struct {
	*network
	a, b *endpoint
	got  []string
}

func newNetFixture(t *testing.T, seed uint64) *netFixture {
	t.Helper()
	b := &netFixture{network: newNetwork(&scheduler{}, newRNGSet(seed), newTrace(nil))}
	b.Listen("b", func(_ string, e *endpoint) { b.b = e; b.watch(e) })
	b.Dial("a", "b", func(e *endpoint, err error) {
		if err != nil {
			t.Fatal(err)
		}
		b.a = e
		b.watch(e)
	})
	b.run(time.Second)
	if b.a == nil || b.b == nil {
		t.Fatal("the stream was not established")
	}
	return b
}

func (b *netFixture) run(d time.Duration) {
	for until := b.scheduler.now + d; b.scheduler.RunNext(until); {
	}
}

func (b *netFixture) watch(e *endpoint) {
	e.OnFrame = func(f syncproto.Frame) {
		b.got = append(b.got, fmt.Sprintf("%s %d", e.node, f.(*syncproto.Pushed).Seq))
	}
	e.OnClose = func(error) { b.got = append(b.got, e.node+" ended") }
}

func (b *netFixture) send(t *testing.T, e *endpoint, seqs ...crm.Seq) {
	t.Helper()
	for _, s := range seqs {
		if err := e.Send(&syncproto.Pushed{Seq: s}); err != nil {
			t.Fatal(err)
		}
	}
}

func (b *netFixture) want(t *testing.T, want ...string) {
	t.Helper()
	if !slices.Equal(b.got, want) {
		t.Errorf("got %q, want %q", b.got, want)
	}
	b.got = nil
}

func TestStream_KeepsOrderOverLossAndJitter(t *testing.T) {
	b := newNetFixture(t, 1)
	l := b.link("a", "b")
	l.loss, l.jitter = 0.3, 200*time.Millisecond
	var want []string
	for i := range crm.Seq(50) {
		b.send(t, b.a, i+1)
		want = append(want, fmt.Sprintf("b %d", i+1))
	}
	b.run(time.Hour)
	b.want(t, want...)
	if b.retransmissions == 0 {
		t.Error("nothing was lost at 30 % loss")
	}
}

func TestStream_CutBuffersNewAndInFlightFrames(t *testing.T) {
	b := newNetFixture(t, 1)
	b.send(t, b.a, 1)
	b.Cut("a", "b")
	b.send(t, b.a, 2)
	b.send(t, b.b, 9)
	b.run(time.Minute)
	b.want(t, "a 9")
	b.Heal("a", "b")
	b.run(time.Minute)
	b.want(t, "b 1", "b 2")
}

func TestStream_CloseArrivesAfterSentFrames(t *testing.T) {
	b := newNetFixture(t, 1)
	b.send(t, b.a, 1, 2)
	b.a.Close()
	b.send(t, b.a, 3)
	b.run(time.Minute)
	b.want(t, "b 1", "b 2", "b ended")
	if len(b.openStreams) != 0 {
		t.Errorf("%d streams are left open", len(b.openStreams))
	}
}

func TestNetwork_ResetStillDeliversInFlightFrames(t *testing.T) {
	b := newNetFixture(t, 1)
	b.Cut("a", "b")
	b.send(t, b.a, 1)
	b.Reset("a", "b")
	b.run(time.Minute)
	b.want(t, "a ended")
	b.Heal("a", "b")
	b.run(time.Minute)
	b.want(t, "b 1", "b ended")
}

func TestNetwork_HalfOpenLeavesPeerOpen(t *testing.T) {
	b := newNetFixture(t, 1)
	b.HalfOpen("a", "b")
	b.run(time.Minute)
	b.want(t, "a ended")
	b.send(t, b.b, 1)
	b.run(time.Minute)
	b.want(t)
	if !b.b.open {
		t.Error("the stream is closed at b, want half-open")
	}
}

func TestNetwork_DropNode(t *testing.T) {
	for _, machineUp := range []bool{false, true} {
		b := newNetFixture(t, 1)
		b.DropNode("b", machineUp)
		b.run(time.Minute)
		if machineUp {
			b.want(t, "a ended")
		} else {
			b.want(t)
		}
		var dialErr error
		b.Dial("a", "b", func(_ *endpoint, err error) { dialErr = err })
		b.run(time.Minute)
		if dialErr == nil || !strings.Contains(dialErr.Error(), "refused") {
			t.Errorf("dialing a crashed node returned %v, want connection refused", dialErr)
		}
	}
}

func TestNetwork_DialOverCutLinkTimesOut(t *testing.T) {
	b := newNetFixture(t, 1)
	b.Cut("b", "a")
	start := b.scheduler.now
	var at time.Duration
	b.Dial("a", "b", func(_ *endpoint, err error) {
		if err == nil {
			t.Error("dial over a cut link succeeded, want a timeout")
		}
		at = b.scheduler.now
	})
	b.run(time.Minute)
	if at-start != unansweredDialTimeout {
		t.Errorf("timed out after %v, want %v", at-start, unansweredDialTimeout)
	}
}
