package sim

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master"
)

// quiet ends all faults, and does what an administrator would do about what is
// left of them.
func (w *world) quiet() {
	w.record.Quiet = w.agenda.now
	for _, a := range w.nodes() {
		a.disk.full, a.disk.stall, a.disk.ambush, a.disk.fails = false, 0, nil, ""
		for _, b := range w.nodes() {
			if a != b {
				w.net.Mend(a.name, b.name)
			}
		}
	}
	w.ledger.fates = nil
	for _, m := range w.masters {
		m.slow = 0
		w.start(m.node)
	}
	w.ledger.Check()
	for _, b := range slices.Clone(w.branches) {
		if b.up && b.disk.broken {
			w.crash(b.node, "an administrator, who starts it again", true)
		}
		if b.retired == "" {
			w.start(b.node)
		}
		if b.damaged() {
			b.compare()
		}
	}
	w.administer()
}

// compare has the node's session end, because the first batch of the next one
// proves all territories. In a cluster that lives on, an edit in each would.
func (b *branchNode) compare() {
	for _, v := range b.w.servers() {
		b.w.net.Reset(b.name, v.name)
	}
}

// administer sees to the nodes of which there are several disks, or that the masters
// will not have. It looks again until nothing is left to be done.
func (w *world) administer() {
	seen := map[crm.NodeID]bool{}
	for _, b := range w.branches {
		if b.retired == "" && !seen[b.id] {
			seen[b.id] = true
			w.choose(b.id)
		}
	}
	w.agenda.After(backoffMax, func() {
		if w.failed == nil && w.record.Settled == 0 {
			w.administer()
		}
	})
}

// choose brings in the edits of all disks that bear one node's number, as
// docs/alerts.md says: one after the other runs alone until they are decided, and is
// given up. The last one stays.
func (w *world) choose(n crm.NodeID) {
	var disks []*branchNode
	for _, b := range w.branches {
		if b.id == n && b.retired == "" {
			disks = append(disks, b)
		}
	}
	b := disks[len(disks)-1]
	for _, other := range disks[:len(disks)-1] {
		if other.up {
			w.crash(other.node, "an administrator, who lets another disk in", true)
		}
	}
	w.start(b.node)
	code := w.standing(b.diskID)
	if code == "" && len(disks) == 1 {
		return
	}
	w.visits[b.diskID]++
	switch {
	case code == crm.CodeRemoved || w.visits[b.diskID] > mostVisits:
		w.crash(b.node, "an administrator, who gives it up", true)
		b.retire("its disk was given up: " + string(code))
	case code != "":
		w.thaw(b)
	case b.talk != nil && b.rep.Status().Outbox.Entries == 0:
		b.answers()
		w.crash(b.node, "an administrator, who has its edits", true)
		b.retired = "its edits are in"
		w.choose(n)
	}
}

// mostVisits is how often an administrator looks after one disk before giving it up.
const mostVisits = 10

// standing is why a disk was refused, "" if it was not or an administrator has
// decided for it since.
func (w *world) standing(d DiskID) crm.Code {
	for _, r := range slices.Backward(w.record.Refusals) {
		if r.Disk == d && r.Lifted == 0 {
			return r.Code
		}
	}
	return ""
}

// thaw has the masters take the node's edits again.
func (w *world) thaw(b *branchNode) {
	m := w.ledger.leader
	if m == nil {
		return
	}
	for i := range w.record.Refusals {
		if r := &w.record.Refusals[i]; r.Disk == b.diskID && r.Lifted == 0 {
			r.Lifted = w.agenda.now
		}
	}
	w.ledger.Propose(m, master.ThawEntry{Node: b.id, AtMillis: m.now().UnixMilli(), Actor: "administrator"}, func(master.Verdict, uint64, error) {})
}

// retire excuses the edits of a disk that is given up: nobody can be asked about
// them any more.
func (b *branchNode) retire(why string) {
	b.retired = why
	b.note("is given up: %s", why)
	for e := range b.w.record.acked() {
		if e.Disk.Node == b.id && e.Disk.Copy == b.diskID.Copy {
			e.Excused = why
		}
	}
}
