package replica

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// A trial plays rounds of measurements, probeEvery apart.
type trial struct {
	choice
	now time.Time
}

func newTrial(addrs ...string) *trial {
	tr := &trial{now: time.UnixMilli(1_700_000_000_000)}
	tr.know(addrs)
	return tr
}

// round measures the nodes, 0 for one that does not answer, and moves as told.
func (tr *trial) round(rtts map[string]time.Duration) (moved bool) {
	tr.now = tr.now.Add(probeEvery)
	for addr, rtt := range rtts {
		if rtt == 0 {
			tr.unreachable(addr, tr.now)
			continue
		}
		tr.measured(addr, rtt, tr.now)
	}
	to := tr.look(tr.now)
	if to == "" {
		return false
	}
	tr.moved = tr.now
	tr.begun(to, tr.now)
	return true
}

const ms = time.Millisecond

func TestChoice_Look(t *testing.T) {
	for _, tt := range []struct {
		name        string
		far, near   time.Duration // of the one in use and of another
		moves       bool
		withinTimes int
	}{
		{"much nearer", 180 * ms, 20 * ms, true, 4},
		{"a fifth nearer", 100 * ms, 80 * ms, true, 4},
		{"less than a fifth nearer", 100 * ms, 81 * ms, false, 0},
		{"half, but by less than 5 ms", 8 * ms, 4 * ms, false, 0},
		{"as near", 50 * ms, 50 * ms, false, 0},
		{"farther", 20 * ms, 100 * ms, false, 0},
		{"unreachable", 100 * ms, 0, false, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			tr := newTrial("far", "near")
			tr.begun("far", tr.now)
			moved := 0
			for n := 1; n <= 20 && moved == 0; n++ {
				if tr.round(map[string]time.Duration{"far": tt.far, "near": tt.near}) {
					moved = n
				}
			}
			if tt.moves != (moved > 0) || moved > tt.withinTimes {
				t.Errorf("moved in round %d, want within %d", moved, tt.withinTimes)
			}
			if moved == 1 {
				t.Error("moved at the first look")
			}
		})
	}
}

// Whatever the noise, and even where two nodes change places every few minutes,
// the node does not go to and fro.
func TestChoice_NeverFlaps(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	noisy := func(d time.Duration) time.Duration { return time.Duration(float64(d) * (0.85 + 0.3*rng.Float64())) }
	tr := newTrial("a", "b")
	tr.begun("a", tr.now)
	moves := 0
	for range 1000 {
		if tr.round(map[string]time.Duration{"a": noisy(50 * ms), "b": noisy(48 * ms)}) {
			moves++
		}
	}
	if moves != 0 {
		t.Errorf("%d moves between equals", moves)
	}
	begun := tr.now
	for n := range 1000 {
		a, b := 30*ms, 90*ms
		if n%4 < 2 {
			a, b = b, a
		}
		if tr.round(map[string]time.Duration{"a": a, "b": b}) {
			moves++
		}
	}
	if most := int(tr.now.Sub(begun)/dwell) + 1; moves > most {
		t.Errorf("%d moves in %v", moves, tr.now.Sub(begun))
	}
}

func TestChoice_Order(t *testing.T) {
	tr := newTrial("first", "second", "third", "fourth")
	want := func(what string, addrs ...string) {
		t.Helper()
		if got := tr.order(tr.now); !slices.Equal(got, addrs) {
			t.Errorf("%s: %v, want %v", what, got, addrs)
		}
	}
	want("nothing is known", "first", "second", "third", "fourth")
	tr.measured("third", 30*ms, tr.now)
	tr.measured("second", 40*ms, tr.now)
	want("some are measured", "third", "second", "first", "fourth")
	tr.begun("third", tr.now)
	tr.failed("third", tr.now)
	want("the nearest was lost", "second", "first", "fourth", "third")
	tr.unreachable("second", tr.now)
	want("another is down", "first", "fourth", "third", "second")
	tr.now = tr.now.Add(restAfter)
	want("a little later", "third", "first", "fourth", "second")
	tr.failed("third", tr.now)
	tr.now = tr.now.Add(restAfter)
	want("it failed again", "first", "fourth", "third", "second")
	tr.now = tr.now.Add(restAfter)
	want("and rests longer", "third", "first", "fourth", "second")
	tr.measured("second", 10*ms, tr.now)
	want("one is back", "second", "third", "first", "fourth")
	tr.avoid = "second"
	want("one is avoided", "third", "first", "fourth", "second")
	tr.know([]string{"fourth", "third"})
	want("some are gone", "third", "fourth")
}

// A probe that began during a cut and ended after it has measured the cut, not the line.
func TestChoice_AProbeThatWaitedIsForgotten(t *testing.T) {
	rtts := map[string]time.Duration{"relay": 10 * ms, "m1": 80 * ms, "m2": 80 * ms, "m3": 80 * ms}
	tr := newTrial("relay", "m1", "m2", "m3")
	tr.round(rtts)
	tr.begun("m1", tr.now)
	tr.round(map[string]time.Duration{"relay": probeTimeout - ms})
	healed := tr.now
	for tr.using != "relay" {
		due := map[string]time.Duration{}
		for _, addr := range tr.due() {
			due[addr] = rtts[addr]
		}
		tr.round(due)
	}
	if took := tr.now.Sub(healed); took > 5*probeEvery {
		t.Errorf("came back after %v", took)
	}
}

// After a fail-over the node comes back to the nearer node, once that has been
// good for a while, and not to one that turns it away again and again.
func TestChoice_ComesBack(t *testing.T) {
	tr := newTrial("relay", "master")
	rtts := map[string]time.Duration{"relay": 5 * ms, "master": 120 * ms}
	tr.begun("relay", tr.now)
	tr.round(rtts)
	tr.failed("relay", tr.now)
	tr.begun("master", tr.now)
	for range 3 {
		if tr.round(map[string]time.Duration{"relay": 0, "master": 120 * ms}) {
			t.Fatal("moved to a node that is down")
		}
	}
	back := tr.now
	for !tr.round(rtts) {
		if tr.now.Sub(back) > 3*betterFor {
			t.Fatal("did not come back")
		}
	}
	if took := tr.now.Sub(back); took < betterFor {
		t.Errorf("came back after %v", took)
	}
	begun, moves := tr.now, 0
	for tr.now.Sub(begun) < 24*time.Hour {
		tr.failed("relay", tr.now) // it turns the node away
		tr.begun("master", tr.now)
		for !tr.round(rtts) {
		}
		moves++
	}
	if moves > 24+10 {
		t.Errorf("%d moves in a day to a node that turns away", moves)
	}
}

// When nobody can be used, each is tried again and again: that makes nobody rest
// for longer than the outage was.
func TestChoice_AnOutageOfAll(t *testing.T) {
	tr := newTrial("relay", "master")
	tr.measured("relay", 5*ms, tr.now)
	tr.measured("master", 120*ms, tr.now)
	began := tr.now
	for tr.now.Sub(began) < 3*time.Minute {
		for _, addr := range tr.order(tr.now) {
			tr.failed(addr, tr.now)
		}
		tr.now = tr.now.Add(5 * time.Second)
	}
	tr.begun("master", tr.now)
	back := tr.now
	for !tr.round(map[string]time.Duration{"relay": 5 * ms, "master": 120 * ms}) {
		if tr.now.Sub(back) > 10*time.Minute {
			t.Fatal("ten minutes after an outage of three the node is not with the nearer one")
		}
	}
}

// A master that has lost the leader is left for another one. While all have lost it,
// the node does not go round without pause.
func TestChoice_Stranded(t *testing.T) {
	tr := newTrial("a", "b")
	tr.measured("a", 5*ms, tr.now)
	tr.measured("b", 9*ms, tr.now)
	tr.begun("a", tr.now)
	leaves := func(age time.Duration, now time.Time) bool {
		leave, _ := tr.stranded(age, now)
		return leave
	}
	if leaves(time.Hour, tr.now.Add(strandedFor)) {
		t.Error("left at once: it may have only begun to ask the leader")
	}
	tr.now = tr.now.Add(strandedFor + time.Second)
	if leaves(strandedFor, tr.now) || !leaves(strandedFor+time.Second, tr.now) {
		t.Error("the age does not count")
	}
	tr.unreachable("b", tr.now)
	if leaves(time.Hour, tr.now) {
		t.Error("left for one that is down")
	}
	tr.measured("b", 9*ms, tr.now)
	moves, outage := 0, 24*time.Hour
	for beats := outage / (10 * time.Second); beats > 0; beats-- {
		tr.now = tr.now.Add(10 * time.Second)
		if !leaves(outage, tr.now) {
			continue
		}
		if tr.now.Sub(tr.since) >= lastingFor {
			tr.lasted()
		}
		tr.failed(tr.using, tr.now)
		tr.begun(tr.order(tr.now)[0], tr.now)
		moves++
	}
	if moves < 24 || moves > 24*30 {
		t.Errorf("%d moves in a day without a leader", moves)
	}
}

// A node that was cut off from the other masters a moment ago takes them for down.
// When its own master has lost the leader it asks them again, without haste.
func TestChoice_StrandedBesideOnesThatWereDown(t *testing.T) {
	tr := newTrial("in use", "down", "resting", "avoided")
	tr.avoid = "avoided"
	tr.begun("in use", tr.now)
	tr.now = tr.now.Add(time.Hour)
	for _, addr := range []string{"down", "resting", "avoided"} {
		tr.unreachable(addr, tr.now)
	}
	tr.failed("resting", tr.now.Add(time.Second))
	want := func(what string, age time.Duration, leave bool, ask ...string) {
		t.Helper()
		if l, a := tr.stranded(age, tr.now); l != leave || !slices.Equal(a, ask) {
			t.Errorf("%s: leave %v, ask %v; want %v, %v", what, l, a, leave, ask)
		}
	}
	want("they were asked just now", time.Hour, false)
	tr.now = tr.now.Add(strandedFor)
	want("the leader is heard", 0, false)
	want("the leader is lost", time.Hour, false, "down")
	tr.unreachable("down", tr.now)
	want("it is still down", time.Hour, false)
	tr.now = tr.now.Add(time.Second)
	want("the other has rested", time.Hour, false, "resting")
	tr.measured("down", 9*ms, tr.now)
	want("it answered", time.Hour, true)
}

// Who was never asked is asked before a session: it may be the nearest.
func TestChoice_Strangers(t *testing.T) {
	tr := newTrial("a")
	want := func(what string, addrs ...string) {
		t.Helper()
		if got := tr.strangers(); !slices.Equal(got, addrs) {
			t.Errorf("%s: %v, want %v", what, got, addrs)
		}
	}
	want("there is no choice")
	tr.know([]string{"a", "b"})
	want("at first", "a", "b")
	tr.measured("a", 50*ms, tr.now)
	tr.unreachable("b", tr.now)
	want("all were asked")
	tr.know([]string{"a", "b", "new"})
	want("one is new", "new")
}

func TestChoice_Due(t *testing.T) {
	tr := newTrial("a", "b", "c", "d")
	tr.begun("a", tr.now)
	if got := tr.due(); !slices.Equal(got, []string{"b", "c", "d"}) {
		t.Errorf("at first %v", got)
	}
	tr.round(map[string]time.Duration{"a": 50 * ms, "b": 10 * ms, "c": 60 * ms})
	tr.round(map[string]time.Duration{"d": 60 * ms})
	if got := tr.due(); !slices.Equal(got, []string{"b", "c"}) {
		t.Errorf("the better one and the one measured longest ago: %v", got)
	}
	tr.unreachable("b", tr.now)
	tr.round(map[string]time.Duration{"c": 60 * ms, "d": 60 * ms})
	if got := tr.due(); !slices.Equal(got, []string{"b"}) {
		t.Errorf("one that was down %v", got)
	}
}

// A node that never answers does not keep the others from being measured: one that
// was slow once is found again when it is quick.
func TestChoice_DueBesideOneThatIsDown(t *testing.T) {
	tr := newTrial("in use", "gone", "slow once", "other")
	tr.begun("in use", tr.now)
	tr.round(map[string]time.Duration{"in use": 50 * ms, "gone": 0, "slow once": 90 * ms, "other": 90 * ms})
	asked := map[string]int{}
	for range 9 {
		answers := map[string]time.Duration{"in use": 50 * ms}
		for _, addr := range tr.due() {
			asked[addr]++
			if answers[addr] = 90 * ms; addr == "gone" {
				answers[addr] = 0
			}
		}
		tr.round(answers)
	}
	for _, addr := range []string{"gone", "slow once", "other"} {
		if asked[addr] != 3 {
			t.Errorf("%s was asked %d times in nine rounds", addr, asked[addr])
		}
	}
}
