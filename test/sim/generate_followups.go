package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// followUps adds steps around some of the faults at branches. Some bugs need particular events at the moment of a
// fault, which independent steps almost never produce.
func (g *generator) followUps() {
	r := g.rngs.For("follow-ups")
	for _, s := range slices.Clone(g.script.Steps) {
		for i := range g.size.Replicas {
			if len(s.Words) > 1 && s.Words[1] == replicaName(i) && s.At > 5*time.Second {
				followUp{g, r, s.At, i}.after(s.Words[0])
			}
		}
	}
	g.add(randomUpTo(r, g.size.Length), "old-push")
	if oneIn(r, 6) && !g.script.hasStep("rot") {
		followUp{g, r, time.Second + randomUpTo(r, g.size.Length), r.IntN(g.size.Replicas)}.failSyncBetweenEdits()
	}
}

// A followUp adds steps for one branch. Its methods take times in milliseconds relative to at.
type followUp struct {
	g       *generator
	r       *rand.Rand
	at      time.Duration
	replica int
}

func (f followUp) branch() string { return replicaName(f.replica) }

func (f followUp) add(millis int, format string, args ...any) {
	f.g.add(max(0, f.at+time.Duration(millis)*time.Millisecond), format, args...)
}

func (f followUp) edit(millis int, node, spec string) {
	f.g.editCount++
	f.add(millis, "edit %s %d %s", node, f.g.editCount, spec)
}

// create adds an edit that creates an account in the branch's home territory, and returns the account's name.
func (f followUp) create(millis int, node string) string {
	account := fmt.Sprintf("account/e%d", f.g.editCount+1)
	f.edit(millis, node, "make "+account+" territory="+f.branch())
	return account
}

func (f followUp) after(verb string) {
	switch {
	case verb == "full", verb == "clock":
		f.create(1, f.branch())
	case verb == "isolate" && oneIn(f.r, 4):
		f.hideOwnEdit()
	case verb == "heal" && oneIn(f.r, 2):
		f.add(-1, "overtake %s", f.branch())
		f.add(-1, "interrupt %s", f.branch())
	case verb == "clone" && oneIn(f.r, 2):
		f.divergeOffline()
	case verb == "clone":
		f.divergeAtTwoMasters()
	case verb == "flip" && oneIn(f.r, 2): // batches are in flight when the damage is found
		for i := range 4 {
			f.create(20*i, headOffice)
		}
		f.add(f.r.IntN(150), "read %s local", f.branch())
	}
}

// failSyncBetweenEdits makes the sync of one edit fail while the edit before it is being pushed.
func (f followUp) failSyncBetweenEdits() {
	f.add(-2, "log %s", proposalLost)
	f.create(-1, f.branch())
	f.add(0, "eio %s journal.db", f.branch())
	f.create(1, f.branch())
}

// hideOwnEdit makes an edit from an old page hide a value at the branch, but not at the masters, who park it. The
// author of the next edit has not seen that value.
func (f followUp) hideOwnEdit() {
	account := f.create(-3000, f.branch())
	set := "set " + account + " description"
	f.edit(-2000, f.branch(), set)
	f.edit(1, headOffice, "delete "+account)
	for i, spec := range []string{"old=1 " + set, "restore " + account, set} {
		f.edit(1+i, f.branch(), spec)
	}
}

// divergeOffline clones a disk that is offline and has a pending edit. Both disks then make more edits.
func (f followUp) divergeOffline() {
	f.add(-2, "isolate %s", f.branch())
	f.add(-2, "power %s", f.branch())
	f.add(-2, "start %s", f.branch())
	f.create(-1, f.branch())
	for range 5 {
		f.create(2000, f.branch())
	}
	f.add(3000, "overtake %s", f.branch())
	f.add(4000, "heal %s", f.branch())
}

// divergeAtTwoMasters keeps the original disk from the master that its clone prefers, so that both have a session
// when they use the same sequence number.
func (f followUp) divergeAtTwoMasters() {
	preferred := masterName((f.replica + 1) % f.g.size.Masters)
	f.add(-15_000, "reset %s %s", f.branch(), preferred)
	f.add(-14_900, "split %s %s", f.branch(), preferred)
	for i := range f.g.size.Masters { // the original receives the clone's edit before its own is refused
		f.add(0, "cut %s %s", f.branch(), masterName(i))
	}
	f.create(1, f.branch())
	f.create(1, f.branch())
	f.create(1000, f.branch()+"-1")
	f.add(3000, "heal %s", f.branch())
}
