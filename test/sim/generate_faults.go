package sim

import (
	"math/rand/v2"
	"slices"
	"time"
)

// faults puts down what breaks. Each fault ends by itself some time later, or is
// mended at the end of the run.
func (g *generator) faults() {
	r := g.dice.For("faults")
	for g.broken() < g.size.Faults {
		g.fault(r, time.Second+upTo(r, g.size.Length))
	}
	g.rare(g.dice.For("rare faults"))
	if g.restored {
		g.restore(g.dice.For("restores"))
	}
	g.rot(g.dice.For("rot"))
}

// rot puts down, in some Scripts, damage to a branch's journal. It is offline for a
// while, or there would mostly be nothing in its outbox.
func (g *generator) rot(r *rand.Rand) {
	if r.IntN(5) > 0 || g.has("copy") || g.has("clone") {
		return // of a copy with the same damage nobody would keep the account
	}
	a, at := g.replica(r), 20*time.Second+upTo(r, g.size.Length-40*time.Second)
	g.add(at-upTo(r, 20*time.Second), "isolate %s", a)
	for range 1 + r.IntN(3) {
		g.add(at, "rot %s %s %d", a, pick(r, []string{"outbox", "outbox", "tail", "overlay"}), r.IntN(100))
		at += upTo(r, 5*time.Second)
	}
	g.add(at+upTo(r, 20*time.Second), "heal %s", a)
}

// has reports whether a step was put down that begins with these words.
func (g *generator) has(words ...string) bool {
	return slices.ContainsFunc(g.s.Steps, func(s Step) bool { return len(s.Words) >= len(words) && slices.Equal(s.Words[:len(words)], words) })
}

// broken counts the faults that are put down.
func (g *generator) broken() (n int) {
	for _, s := range g.s.Steps {
		if s.Fault() {
			n++
		}
	}
	return n
}

// back puts down what may meet a branch that catches up after it was cut off: the
// end of its process, in the middle of it.
func (g *generator) back(r *rand.Rand, at time.Duration, a string) {
	if a[0] == 'r' && r.IntN(2) == 0 {
		g.add(at, "trap %s base.db %s %d", a, pick(r, []string{dieTorn, dieAfter, dieAfter, dieKilled}), r.IntN(3))
		g.add(at+backoffMax, "start %s", a)
	}
}

// node is any node, a replica more often.
func (g *generator) node(r *rand.Rand) string {
	if r.IntN(3) == 0 {
		return g.master(r)
	}
	return g.replica(r)
}

// above is a node that others are in session with.
func (g *generator) above(r *rand.Rand) string {
	m := g.master(r)
	if g.relay != "" && r.IntN(3) == 0 {
		return g.relay
	}
	return m
}

func (g *generator) fault(r *rand.Rand, at time.Duration) {
	end := at + upTo(r, 40*time.Second)
	switch a, m, n := g.replica(r), g.above(r), g.node(r); r.IntN(25) {
	case 0:
		g.add(at, "cut %s %s", a, m)
		g.add(end, "mend %s %s", a, m)
	case 1:
		g.add(at, "cut %s %s", m, a)
		g.add(end, "mend %s %s", m, a)
	case 2:
		g.add(at, "isolate %s", a)
		g.add(end, "heal %s", a)
		g.back(r, end, a)
	case 3:
		g.add(at, "isolate %s", m)
		g.add(end, "heal %s", m)
	case 4:
		b := g.master(r)
		if b != m {
			g.add(at, "split %s %s", m, b)
			g.add(end, "mend %s %s", m, b)
		}
	case 5:
		g.add(at, "slow %s %s %d", a, m, 100+r.IntN(1900))
		g.add(end, "mend %s %s", a, m)
	case 6:
		g.add(at, "lossy %s %s %d", a, m, 5+r.IntN(30))
		g.add(end, "mend %s %s", a, m)
	case 7:
		g.add(at, "reset %s %s", a, m)
	case 8:
		g.add(at, "forget %s %s", pick(r, []string{a, a, m}), pick(r, []string{m, m, a}))
	case 9:
		g.add(at, "replay %s %d", a, r.IntN(8))
	case 10, 11:
		g.add(at, "%s %s", pick(r, []string{"kill", "power"}), n)
		g.add(end, "start %s", n)
		g.back(r, end, n)
	case 12, 13, 14, 15:
		g.add(at, "trap %s %s %s %d", n, pick(r, []string{"any", g.file(r, n), g.file(r, n)}), pick(r, []string{dieBefore, dieTorn, dieTorn, dieAfter, dieKilled}), r.IntN(6))
		g.add(end, "start %s", n)
	case 16:
		g.add(at, "full %s", n)
		g.add(end, "room %s", n)
	case 17:
		g.add(at, "stall %s %d", n, 1000+r.IntN(30000))
	case 18:
		g.add(at, "clock %s %d", n, g.offset(r))
	case 19:
		g.add(at, "elect")
	case 20:
		g.add(at, "log %s", pick(r, []fate{fateLost, fateUnknown, fateTwice, fateLate}))
	case 21:
		g.add(at, "lag %s %d", m, 100+r.IntN(3000))
		g.add(end, "lag %s 0", m)
	case 22: // what the conversation has under way comes when the next one has begun
		g.add(at, "cut %s %s", a, m)
		g.add(at+upTo(r, 5*time.Second), "forget %s %s", a, m)
		g.add(end, "mend %s %s", a, m)
	case 23:
		g.add(at, "stand %s %d", n, 100+r.IntN(20000))
	case 24:
		g.add(at, "leap %s %d", a, max(-4000, g.offset(r)))
	}
}

// file is one that the node has.
func (g *generator) file(r *rand.Rand, node string) string {
	if node[0] == 'm' {
		return "master.db"
	}
	return pick(r, []string{"journal.db", "base.db"})
}

// offset is how far a clock is off, in milliseconds: a little, much, or absurdly.
func (g *generator) offset(r *rand.Rand) int {
	most := pick(r, []int{400, 5_000, 86_400_000})
	return r.IntN(2*most) - most
}

// restore puts down a restore of the masters.
func (g *generator) restore(r *rand.Rand) {
	at := g.size.Length/4 + upTo(r, g.size.Length/2)
	g.add(at-upTo(r, 30*time.Second), "backup %s", g.master(r))
	g.add(at, "rewind")
}

// rare puts down what few runs should have, because it takes things out of play.
func (g *generator) rare(r *rand.Rand) {
	at := g.size.Length/4 + upTo(r, g.size.Length/2)
	a := g.replica(r)
	switch r.IntN(7) {
	case 0:
		g.add(at-upTo(r, 30*time.Second), "copy %s", a)
		g.add(at, "putback %s", a)
	case 1:
		g.add(at, "clone %s", a)
	case 2:
		g.add(at, "lose %s", a)
	case 3, 6:
		kinds := []string{"flip", "flip", "tamper", "drop"}
		if a == g.relay {
			kinds = kinds[:1]
		}
		for range 1 + r.IntN(3) {
			g.add(at, "%s %s %s", pick(r, kinds), a, g.some(r, pick(r, []string{"account", "contact", "opportunity"})))
			at += upTo(r, 10*time.Second)
		}
	case 5:
		a = g.node(r)
		g.add(at, "eio %s %s", a, g.file(r, a))
		if r.IntN(2) == 0 {
			end := at + upTo(r, 40*time.Second)
			g.add(end, "kill %s", a)
			g.add(end+upTo(r, 5*time.Second), "start %s", a)
		}
	case 4:
		if as := g.replica(r); as != a {
			g.edit++
			g.add(at, "lie %s %d %s", a, g.edit, as)
		}
	}
}
