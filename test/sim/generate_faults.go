package sim

import (
	"math/rand/v2"
	"time"
)

// faults adds faults. Each one ends after some time or is cleared at the end of the run.
func (g *generator) faults() {
	r := g.rngs.For("faults")
	for g.faultCount() < g.size.Faults {
		g.fault(r, time.Second+randomUpTo(r, g.size.Length))
	}
	g.rareFaults(g.rngs.For("rare faults"))
	if g.restoresMasters {
		g.restore(g.rngs.For("restores"))
	}
	g.journalCorruption(g.rngs.For("rot"))
}

// journalCorruption adds corruption to a branch's journal in some scripts. The branch goes offline first,
// because its outbox would otherwise usually be empty.
func (g *generator) journalCorruption(r *rand.Rand) {
	if r.IntN(5) > 0 || g.script.hasStep("copy") || g.script.hasStep("clone") {
		return // corruption in a copied disk would not be tracked
	}
	a, at := g.replica(r), 20*time.Second+randomUpTo(r, g.size.Length-40*time.Second)
	g.add(at-randomUpTo(r, 20*time.Second), "isolate %s", a)
	for range 1 + r.IntN(3) {
		g.add(at, "rot %s %s %d", a, pick(r, []string{"outbox", "outbox", "tail", "overlay"}), r.IntN(100))
		at += randomUpTo(r, 5*time.Second)
	}
	g.add(at+randomUpTo(r, 20*time.Second), "heal %s", a)
}

// faultCount returns the number of faults in the script.
func (g *generator) faultCount() (n int) {
	for _, s := range g.script.Steps {
		if s.IsFault() {
			n++
		}
	}
	return n
}

// crashDuringCatchUp sometimes crashes a branch while it catches up after an outage.
func (g *generator) crashDuringCatchUp(r *rand.Rand, at time.Duration, a string) {
	if a[0] == 'r' && r.IntN(2) == 0 {
		g.add(at, "crashpoint %s base.db %s %d", a, pick(r, []string{dieTorn, dieAfter, dieAfter, dieKilled}), r.IntN(3))
		g.add(at+backoffMax, "start %s", a)
	}
}

// node returns a random node, more often a replica.
func (g *generator) node(r *rand.Rand) string {
	if r.IntN(3) == 0 {
		return g.master(r)
	}
	return g.replica(r)
}

// upstream returns a random master or the relay.
func (g *generator) upstream(r *rand.Rand) string {
	m := g.master(r)
	if g.relay != "" && r.IntN(3) == 0 {
		return g.relay
	}
	return m
}

func (g *generator) fault(r *rand.Rand, at time.Duration) {
	end := at + randomUpTo(r, 40*time.Second)
	switch a, m, n := g.replica(r), g.upstream(r), g.node(r); r.IntN(25) {
	case 0:
		g.add(at, "cut %s %s", a, m)
		g.add(end, "reconnect %s %s", a, m)
	case 1:
		g.add(at, "cut %s %s", m, a)
		g.add(end, "reconnect %s %s", m, a)
	case 2:
		g.add(at, "isolate %s", a)
		g.add(end, "heal %s", a)
		g.crashDuringCatchUp(r, end, a)
	case 3:
		g.add(at, "isolate %s", m)
		g.add(end, "heal %s", m)
	case 4:
		b := g.master(r)
		if b != m {
			g.add(at, "split %s %s", m, b)
			g.add(end, "reconnect %s %s", m, b)
		}
	case 5:
		g.add(at, "slow %s %s %d", a, m, 100+r.IntN(1900))
		g.add(end, "reconnect %s %s", a, m)
	case 6:
		g.add(at, "lossy %s %s %d", a, m, 5+r.IntN(30))
		g.add(end, "reconnect %s %s", a, m)
	case 7:
		g.add(at, "reset %s %s", a, m)
	case 8:
		g.add(at, "half-open %s %s", pick(r, []string{a, a, m}), pick(r, []string{m, m, a}))
	case 9:
		g.add(at, "replay %s %d", a, r.IntN(8))
	case 10, 11:
		g.add(at, "%s %s", pick(r, []string{"kill", "power"}), n)
		g.add(end, "start %s", n)
		g.crashDuringCatchUp(r, end, n)
	case 12, 13, 14, 15:
		file := pick(r, []string{"any", g.file(r, n), g.file(r, n)})
		mode := pick(r, []string{dieBefore, dieTorn, dieTorn, dieAfter, dieKilled})
		g.add(at, "crashpoint %s %s %s %d", n, file, mode, r.IntN(6))
		g.add(end, "start %s", n)
	case 16:
		g.add(at, "full %s", n)
		g.add(end, "free %s", n)
	case 17:
		g.add(at, "stall %s %d", n, 1000+r.IntN(30000))
	case 18:
		g.add(at, "clock %s %d", n, g.clockOffset(r))
	case 19:
		g.add(at, "elect")
	case 20:
		g.add(at, "log %s", pick(r, []proposalFault{proposalLost, proposalAmbiguous, proposalDuplicated, proposalDelayed}))
	case 21:
		g.add(at, "lag %s %d", m, 100+r.IntN(3000))
		g.add(end, "lag %s 0", m)
	case 22: // in-flight frames of the old session arrive after the next one has started
		g.add(at, "cut %s %s", a, m)
		g.add(at+randomUpTo(r, 5*time.Second), "half-open %s %s", a, m)
		g.add(end, "reconnect %s %s", a, m)
	case 23:
		g.add(at, "stop-clock %s %d", n, 100+r.IntN(20000))
	case 24:
		g.add(at, "clock-jump %s %d", a, max(-4000, g.clockOffset(r)))
	}
}

// file returns a random store file of the node.
func (g *generator) file(r *rand.Rand, node string) string {
	if node[0] == 'm' {
		return "master.db"
	}
	return pick(r, []string{"journal.db", "base.db"})
}

// clockOffset returns a small, large or extreme clock offset, in milliseconds.
func (g *generator) clockOffset(r *rand.Rand) int {
	maxOffset := pick(r, []int{400, 5_000, 86_400_000})
	return r.IntN(2*maxOffset) - maxOffset
}

// restore adds a backup and a restore of the masters.
func (g *generator) restore(r *rand.Rand) {
	at := g.size.Length/4 + randomUpTo(r, g.size.Length/2)
	g.add(at-randomUpTo(r, 30*time.Second), "backup %s", g.master(r))
	g.add(at, "recover")
}

// rareFaults adds faults that only a few runs should have, because they exclude nodes or edits from the
// checks.
func (g *generator) rareFaults(r *rand.Rand) {
	at := g.size.Length/4 + randomUpTo(r, g.size.Length/2)
	a := g.replica(r)
	switch r.IntN(7) {
	case 0:
		g.add(at-randomUpTo(r, 30*time.Second), "copy %s", a)
		g.add(at, "rollback %s", a)
	case 1:
		g.add(at, "clone %s", a)
	case 2:
		g.add(at, "lose-base %s", a)
	case 3, 6:
		kinds := []string{"flip", "flip", "tamper", "drop"}
		if a == g.relay {
			kinds = kinds[:1]
		}
		for range 1 + r.IntN(3) {
			g.add(at, "%s %s %s", pick(r, kinds), a, g.pickRecord(r, pick(r, []string{"account", "contact", "opportunity"})))
			at += randomUpTo(r, 10*time.Second)
		}
	case 5:
		a = g.node(r)
		g.add(at, "eio %s %s", a, g.file(r, a))
		if r.IntN(2) == 0 {
			end := at + randomUpTo(r, 40*time.Second)
			g.add(end, "kill %s", a)
			g.add(end+randomUpTo(r, 5*time.Second), "start %s", a)
		}
	case 4:
		if victim := g.replica(r); victim != a {
			g.editCount++
			g.add(at, "impersonate %s %d %s", a, g.editCount, victim)
		}
	}
}
