package upstream

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// A rankingSim runs a ranking through rounds of probes, probeInterval apart, on a simulated clock.
type rankingSim struct {
	ranking
	now time.Time
}

func newRankingSim(addrs ...string) *rankingSim {
	sim := &rankingSim{now: time.UnixMilli(1_700_000_000_000)}
	sim.setCandidates(addrs)
	return sim
}

// round records one RTT per node (0 means unreachable) and switches upstream if the ranking says so.
func (sim *rankingSim) round(rtts map[string]time.Duration) (moved bool) {
	sim.now = sim.now.Add(probeInterval)
	for addr, rtt := range rtts {
		if rtt == 0 {
			sim.markUnreachable(addr, sim.now)
			continue
		}
		sim.recordRTT(addr, rtt, sim.now)
	}
	to := sim.switchTarget(sim.now)
	if to == "" {
		return false
	}
	sim.switchedAt = sim.now
	sim.sessionStarted(to, sim.now)
	return true
}

const ms = time.Millisecond

func TestSelector_SwitchTarget(t *testing.T) {
	for _, tt := range []struct {
		name      string
		far, near time.Duration // RTT of the current upstream and of the alternative
		switches  bool
		maxRounds int
	}{
		{"much nearer", 180 * ms, 20 * ms, true, 4},
		{"RTT 20% lower", 100 * ms, 80 * ms, true, 4},
		{"RTT less than 20% lower", 100 * ms, 81 * ms, false, 0},
		{"RTT halved but less than 5 ms lower", 8 * ms, 4 * ms, false, 0},
		{"equal RTT", 50 * ms, 50 * ms, false, 0},
		{"farther", 20 * ms, 100 * ms, false, 0},
		{"unreachable", 100 * ms, 0, false, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			sim := newRankingSim("far", "near")
			sim.sessionStarted("far", sim.now)
			moved := 0
			for n := 1; n <= 20 && moved == 0; n++ {
				if sim.round(map[string]time.Duration{"far": tt.far, "near": tt.near}) {
					moved = n
				}
			}
			if tt.switches != (moved > 0) || moved > tt.maxRounds {
				t.Errorf("switched in round %d, want within %d rounds (0 means never)", moved, tt.maxRounds)
			}
			if moved == 1 {
				t.Error("switched after the first round")
			}
		})
	}
}

// The node does not flap between upstreams, even with noisy RTTs or when the nearest node changes every
// few minutes.
func TestSelector_NeverFlaps(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	noisy := func(d time.Duration) time.Duration { return time.Duration(float64(d) * (0.85 + 0.3*rng.Float64())) }
	sim := newRankingSim("a", "b")
	sim.sessionStarted("a", sim.now)
	switches := 0
	for range 1000 {
		if sim.round(map[string]time.Duration{"a": noisy(50 * ms), "b": noisy(48 * ms)}) {
			switches++
		}
	}
	if switches != 0 {
		t.Errorf("got %d switches between equal candidates, want 0", switches)
	}
	start := sim.now
	for n := range 1000 {
		a, b := 30*ms, 90*ms
		if n%4 < 2 {
			a, b = b, a
		}
		if sim.round(map[string]time.Duration{"a": a, "b": b}) {
			switches++
		}
	}
	if limit := int(sim.now.Sub(start)/minSwitchInterval) + 1; switches > limit {
		t.Errorf("got %d switches in %v, want at most %d", switches, sim.now.Sub(start), limit)
	}
}

func TestSelector_Order(t *testing.T) {
	sim := newRankingSim("first", "second", "third", "fourth")
	want := func(step string, addrs ...string) {
		t.Helper()
		if got := sim.order(sim.now); !slices.Equal(got, addrs) {
			t.Errorf("%s: %v, want %v", step, got, addrs)
		}
	}
	want("no measurements", "first", "second", "third", "fourth")
	sim.recordRTT("third", 30*ms, sim.now)
	sim.recordRTT("second", 40*ms, sim.now)
	want("some are measured", "third", "second", "first", "fourth")
	sim.sessionStarted("third", sim.now)
	sim.penalize("third", sim.now)
	want("session with the nearest failed", "second", "first", "fourth", "third")
	sim.markUnreachable("second", sim.now)
	want("another is down", "first", "fourth", "third", "second")
	sim.now = sim.now.Add(minPenalty)
	want("first penalty expired", "third", "first", "fourth", "second")
	sim.penalize("third", sim.now)
	sim.now = sim.now.Add(minPenalty)
	want("second failure doubles the penalty", "first", "fourth", "third", "second")
	sim.now = sim.now.Add(minPenalty)
	want("the longer penalty has expired", "third", "first", "fourth", "second")
	sim.recordRTT("second", 10*ms, sim.now)
	want("down candidate recovered", "second", "third", "first", "fourth")
	sim.avoidAddr = "second"
	want("one is avoided", "third", "first", "fourth", "second")
	sim.setCandidates([]string{"fourth", "third"})
	want("candidates removed", "third", "fourth")
}

// A probe that spans an outage measures the outage, not the latency, so its RTT is discarded.
func TestSelector_DiscardsDelayedProbe(t *testing.T) {
	rtts := map[string]time.Duration{"relay": 10 * ms, "m1": 80 * ms, "m2": 80 * ms, "m3": 80 * ms}
	sim := newRankingSim("relay", "m1", "m2", "m3")
	sim.round(rtts)
	sim.sessionStarted("m1", sim.now)
	sim.round(map[string]time.Duration{"relay": probeTimeout - ms})
	recoveredAt := sim.now
	for sim.current != "relay" {
		due := map[string]time.Duration{}
		for _, addr := range sim.dueForProbe() {
			due[addr] = rtts[addr]
		}
		sim.round(due)
	}
	if took := sim.now.Sub(recoveredAt); took > 5*probeInterval {
		t.Errorf("returned to the relay after %v, want at most %v", took, 5*probeInterval)
	}
}

// After a failover the node returns to the nearer upstream once that has been stable, but not to one that
// keeps rejecting it.
func TestSelector_FailsBack(t *testing.T) {
	sim := newRankingSim("relay", "master")
	rtts := map[string]time.Duration{"relay": 5 * ms, "master": 120 * ms}
	sim.sessionStarted("relay", sim.now)
	sim.round(rtts)
	sim.penalize("relay", sim.now)
	sim.sessionStarted("master", sim.now)
	for range 3 {
		if sim.round(map[string]time.Duration{"relay": 0, "master": 120 * ms}) {
			t.Fatal("moved to a node that is down")
		}
	}
	recoveredAt := sim.now
	for !sim.round(rtts) {
		if sim.now.Sub(recoveredAt) > 3*minBetterDuration {
			t.Fatal("the node did not return to the recovered relay")
		}
	}
	if took := sim.now.Sub(recoveredAt); took < minBetterDuration {
		t.Errorf("returned to the relay after %v, want at least %v", took, minBetterDuration)
	}
	start, switches := sim.now, 0
	for sim.now.Sub(start) < 24*time.Hour {
		sim.penalize("relay", sim.now) // the relay rejects the node
		sim.sessionStarted("master", sim.now)
		for !sim.round(rtts) {
		}
		switches++
	}
	if switches > 24+10 {
		t.Errorf("got %d switches in a day to a node that rejects sessions, want at most 34", switches)
	}
}

// Retries during an outage of all candidates must not penalize any of them for longer than the outage
// lasted.
func TestSelector_TotalOutageLimitsPenalty(t *testing.T) {
	sim := newRankingSim("relay", "master")
	sim.recordRTT("relay", 5*ms, sim.now)
	sim.recordRTT("master", 120*ms, sim.now)
	start := sim.now
	for sim.now.Sub(start) < 3*time.Minute {
		for _, addr := range sim.order(sim.now) {
			sim.penalize(addr, sim.now)
		}
		sim.now = sim.now.Add(5 * time.Second)
	}
	sim.sessionStarted("master", sim.now)
	recoveredAt := sim.now
	for !sim.round(map[string]time.Duration{"relay": 5 * ms, "master": 120 * ms}) {
		if sim.now.Sub(recoveredAt) > 10*time.Minute {
			t.Fatal("the node did not return to the nearer upstream within 10 minutes of a 3-minute outage")
		}
	}
}

// The node leaves a master that has lost the leader. If all masters have lost it, the node limits how
// often it switches.
func TestSelector_LeavesIsolatedMaster(t *testing.T) {
	sim := newRankingSim("a", "b")
	sim.recordRTT("a", 5*ms, sim.now)
	sim.recordRTT("b", 9*ms, sim.now)
	sim.sessionStarted("a", sim.now)
	shouldLeave := func(age time.Duration, now time.Time) bool {
		leave, _ := sim.checkIsolated(age, now)
		return leave
	}
	if shouldLeave(time.Hour, sim.now.Add(isolatedAfter)) {
		t.Error("left a new session before the master had time to contact the leader")
	}
	sim.now = sim.now.Add(isolatedAfter + time.Second)
	if shouldLeave(isolatedAfter, sim.now) || !shouldLeave(isolatedAfter+time.Second, sim.now) {
		t.Error("the decision ignores the time since the master's last contact with the leader")
	}
	sim.markUnreachable("b", sim.now)
	if shouldLeave(time.Hour, sim.now) {
		t.Error("left for a candidate that is down")
	}
	sim.recordRTT("b", 9*ms, sim.now)
	switches, outage := 0, 24*time.Hour
	for beats := outage / (10 * time.Second); beats > 0; beats-- {
		sim.now = sim.now.Add(10 * time.Second)
		if !shouldLeave(outage, sim.now) {
			continue
		}
		if sim.now.Sub(sim.sessionStart) >= stableAfter {
			sim.clearPenalty()
		}
		sim.penalize(sim.current, sim.now)
		sim.sessionStarted(sim.order(sim.now)[0], sim.now)
		switches++
	}
	if switches < 24 || switches > 24*30 {
		t.Errorf("got %d switches in a day without a leader, want 24 to 720", switches)
	}
}

// A node that recently could not reach the other masters considers them down. When its own master loses
// the leader, it probes them again at a limited rate.
func TestSelector_IsolatedMasterReprobesDownCandidates(t *testing.T) {
	sim := newRankingSim("in use", "down", "resting", "avoided")
	sim.avoidAddr = "avoided"
	sim.sessionStarted("in use", sim.now)
	sim.now = sim.now.Add(time.Hour)
	for _, addr := range []string{"down", "resting", "avoided"} {
		sim.markUnreachable(addr, sim.now)
	}
	sim.penalize("resting", sim.now.Add(time.Second))
	want := func(step string, age time.Duration, leave bool, toProbe ...string) {
		t.Helper()
		if l, a := sim.checkIsolated(age, sim.now); l != leave || !slices.Equal(a, toProbe) {
			t.Errorf("%s: leave %v, probe %v; want %v, %v", step, l, a, leave, toProbe)
		}
	}
	want("just probed", time.Hour, false)
	sim.now = sim.now.Add(isolatedAfter)
	want("the leader is reachable", 0, false)
	want("the leader is lost", time.Hour, false, "down")
	sim.markUnreachable("down", sim.now)
	want("candidate still down", time.Hour, false)
	sim.now = sim.now.Add(time.Second)
	want("the other penalty has expired", time.Hour, false, "resting")
	sim.recordRTT("down", 9*ms, sim.now)
	want("down candidate recovered", time.Hour, true)
}

// Unprobed candidates are probed before a session, because one may be the nearest.
func TestSelector_Unprobed(t *testing.T) {
	sim := newRankingSim("a")
	want := func(step string, addrs ...string) {
		t.Helper()
		if got := sim.unprobed(); !slices.Equal(got, addrs) {
			t.Errorf("%s: %v, want %v", step, got, addrs)
		}
	}
	want("single candidate")
	sim.setCandidates([]string{"a", "b"})
	want("none was probed", "a", "b")
	sim.recordRTT("a", 50*ms, sim.now)
	sim.markUnreachable("b", sim.now)
	want("all were probed")
	sim.setCandidates([]string{"a", "b", "new"})
	want("one is new", "new")
}

func TestSelector_Due(t *testing.T) {
	if got := newRankingSim("only").dueForProbe(); got != nil {
		t.Errorf("got %v, want no probe of the only candidate between sessions", got)
	}
	sim := newRankingSim("a", "b", "c", "d")
	sim.sessionStarted("a", sim.now)
	if got := sim.dueForProbe(); !slices.Equal(got, []string{"b", "c", "d"}) {
		t.Errorf("got %v, want all unprobed candidates", got)
	}
	sim.round(map[string]time.Duration{"a": 50 * ms, "b": 10 * ms, "c": 60 * ms})
	sim.round(map[string]time.Duration{"d": 60 * ms})
	if got := sim.dueForProbe(); !slices.Equal(got, []string{"b", "c"}) {
		t.Errorf("got %v, want the better candidate and the least recently probed one", got)
	}
	sim.markUnreachable("b", sim.now)
	sim.round(map[string]time.Duration{"c": 60 * ms, "d": 60 * ms})
	if got := sim.dueForProbe(); !slices.Equal(got, []string{"b"}) {
		t.Errorf("got %v, want the candidate that was down", got)
	}
}

// Probing an unreachable node does not keep the others from being probed, so a node that was slow once is
// measured again.
func TestSelector_DownCandidateDoesNotStarveProbes(t *testing.T) {
	sim := newRankingSim("in use", "gone", "slow once", "other")
	sim.sessionStarted("in use", sim.now)
	sim.round(map[string]time.Duration{"in use": 50 * ms, "gone": 0, "slow once": 90 * ms, "other": 90 * ms})
	probeCount := map[string]int{}
	for range 9 {
		rtts := map[string]time.Duration{"in use": 50 * ms}
		for _, addr := range sim.dueForProbe() {
			probeCount[addr]++
			if rtts[addr] = 90 * ms; addr == "gone" {
				rtts[addr] = 0
			}
		}
		sim.round(rtts)
	}
	for _, addr := range []string{"gone", "slow once", "other"} {
		if probeCount[addr] != 3 {
			t.Errorf("%s was probed %d times in nine rounds, want 3", addr, probeCount[addr])
		}
	}
}
