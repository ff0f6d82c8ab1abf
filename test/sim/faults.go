package sim

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// cut blocks the traffic from the first node to the second. split blocks both directions.

func (sim *simulation) cut(words []string) error {
	return sim.forLink(words, func(a, b string) { sim.net.Cut(a, b) })
}

func (sim *simulation) split(words []string) error {
	return sim.forLink(words, func(a, b string) { sim.net.Cut(a, b); sim.net.Cut(b, a) })
}

func (sim *simulation) reconnect(words []string) error {
	return sim.forLink(words, func(a, b string) { sim.net.Heal(a, b); sim.net.Heal(b, a) })
}

func (sim *simulation) reset(words []string) error {
	return sim.forLink(words, sim.net.Reset)
}

func (sim *simulation) halfOpen(words []string) error {
	return sim.forLink(words, sim.net.HalfOpen)
}

// forLink applies do to the links between two nodes and schedules a leadership check.
func (sim *simulation) forLink(words []string, do func(a, b string)) error {
	for _, name := range words[:2] {
		if _, err := sim.requireNode(name); err != nil {
			return err
		}
	}
	do(words[0], words[1])
	sim.raftLog.ScheduleLeaderCheck()
	return nil
}

func (sim *simulation) isolate(words []string) error { return sim.forAllLinks(words[0], sim.split) }

func (sim *simulation) heal(words []string) error { return sim.forAllLinks(words[0], sim.reconnect) }

// forAllLinks applies do to the links between a node and all others.
func (sim *simulation) forAllLinks(name string, do func([]string) error) error {
	if _, err := sim.requireNode(name); err != nil {
		return err
	}
	for _, n := range sim.nodes() {
		if n.name == name {
			continue
		}
		if err := do([]string{name, n.name}); err != nil {
			return err
		}
	}
	return nil
}

func (sim *simulation) slow(words []string) error {
	d, err := parseMillis(words[2])
	if err != nil {
		return err
	}
	return sim.forLink(words, func(a, b string) {
		for _, l := range []*link{sim.net.link(a, b), sim.net.link(b, a)} {
			l.delay, l.jitter = d, d/4
		}
	})
}

func (sim *simulation) lossy(words []string) error {
	percent, err := strconv.Atoi(words[2])
	if err != nil {
		return err
	}
	return sim.forLink(words, func(a, b string) {
		sim.net.link(a, b).loss, sim.net.link(b, a).loss = float64(percent)/100, float64(percent)/100
	})
}

// replay delivers an earlier push of the current session to the branch's upstream server again.
func (sim *simulation) replay(words []string) error {
	n, err := strconv.Atoi(words[1])
	if err != nil {
		return err
	}
	return onBranch(func(b *branchNode) error {
		for _, v := range sim.servers() {
			s := v.sessions[b.id]
			if s == nil || len(s.pushes) == 0 {
				continue
			}
			f, err := syncproto.DecodeFrame(slices.Clone(s.pushes[n%len(s.pushes)]))
			if err != nil {
				return err
			}
			v.runWhenReady(v.generation, func() { s.receive(f) })
		}
		return nil
	})(sim, words)
}

// receivedPart breaks the session at its second part of a catch-up, if an interruption is due. The first part is
// always written at once, but the second may still be buffered.
func (b *branchNode) receivedPart() {
	if b.catchUp.parts++; b.catchUp.parts == 2 && b.interruptions > 0 {
		b.interruptions--
		b.endSession(errors.New("connection reset"))
	}
}

// impersonate uses a replica's certificate to act as another node in two ways: with the victim's ID in the
// Hello, and with its own Hello followed by edits in the victim's name.
func (sim *simulation) impersonate(words []string) error {
	attacker, err := sim.requireNode(words[0])
	if err != nil {
		return err
	}
	victim, err := sim.requireNode(words[2])
	if err != nil {
		return err
	}
	id, err := strconv.Atoi(words[1])
	if err != nil {
		return err
	}
	e := sim.workload.recordEdit(editSpec{id: EditID(id)}, attacker.id, DiskID{Node: attacker.id, Copy: -1})
	e.Forged = true
	ownHello := &syncproto.Hello{ProtoMin: syncproto.MinVersion, ProtoMax: syncproto.MaxVersion, Cluster: clusterName, Node: attacker.id, NextSeq: 1, Sent: 1}
	if n := sim.model.nodes[attacker.id]; n != nil {
		// With a lower sequence number, the attacker would look like an old copy of the disk.
		ownHello.Incarnation, ownHello.NextSeq = n.incarnation, n.lastSeq+1000
	}
	victimHello := *ownHello
	victimHello.Node = victim.id
	seq, prev := crm.Seq(1), crm.ChainHash{}
	if n := sim.model.nodes[victim.id]; n != nil {
		seq, prev = n.lastSeq+1, n.hash
	}
	forged := crm.AppendMutation(nil, &crm.Mutation{
		Node:        victim.id,
		Incarnation: ownHello.Incarnation,
		Seq:         seq,
		Prev:        prev,
		HLC:         crm.NewHLC(epoch.UnixMilli()),
		Actor:       e.ID.Actor(),
		Intent:      "sim.lie",
		Ops:         []crm.Op{{Kind: crm.OpDelete, Entity: catalog.Account, Record: idOf("account/a0")}},
	})
	for _, m := range sim.masters {
		for _, h := range []*syncproto.Hello{ownHello, &victimHello} {
			sim.net.Dial(attacker.name, m.name, func(stream *endpoint, err error) {
				if err != nil {
					return
				}
				send := func(f syncproto.Frame) {
					if err := stream.Send(f); err != nil {
						sim.fail("%s failed to send a forged frame: %w", attacker.name, err)
					}
				}
				stream.OnFrame = func(f syncproto.Frame) {
					if f.Kind() == syncproto.KindWelcome {
						send(&syncproto.Push{First: seq, Mutations: [][]byte{forged}})
					}
				}
				send(h)
				sim.scheduler.After(5*time.Second, stream.Close)
			})
		}
	}
	return nil
}

// Process and disk faults.

// setCrashPoint makes a node crash during a future disk operation.
func (sim *simulation) setCrashPoint(words []string) error {
	skip, err := strconv.Atoi(words[3])
	if err != nil {
		return err
	}
	if !slices.Contains([]string{dieBefore, dieTorn, dieAfter, dieKilled}, words[2]) {
		return fmt.Errorf("unknown crash mode %q", words[2])
	}
	return onNode(func(n *node) {
		n.disk.crashPoint = &crashPoint{skip: skip, file: words[1], mode: words[2]}
		if words[1] == "any" {
			n.disk.crashPoint.file = ""
		}
	})(sim, words)
}

// failNextSync makes the next sync of a node's file fail with EIO. The written data stays in the file but
// must not be relied on. The node needs a restart, which a master triggers itself.
func (sim *simulation) failNextSync(words []string) error {
	return onNode(func(n *node) {
		if n.up {
			n.disk.failSyncFile = words[1]
		}
	})(sim, words)
}

// clockJump makes a replica reconnect, and moves its clock before the handshake response arrives.
func (sim *simulation) clockJump(words []string) error {
	d, err := parseMillis(words[1])
	if err != nil {
		return err
	}
	return onBranch(func(b *branchNode) error {
		b.clockJump = d
		b.resetSessions()
		return nil
	})(sim, words)
}

func (b *branchNode) copyDir() string { return b.dir + ".copy" }

// copyDisk saves a copy of the node's files for a later rollBack, as a backup of its disk would.
func (b *branchNode) copyDisk() error {
	if err := os.RemoveAll(b.copyDir()); err != nil {
		return err
	}
	if err := os.MkdirAll(b.copyDir(), 0o700); err != nil {
		return err
	}
	b.copiedAt = b.sim.scheduler.now
	return copyDir(b.dir, b.copyDir())
}

// rollBack replaces the node's files with the copy. Edits acknowledged since the copy are lost unless a
// master has them.
func (b *branchNode) rollBack() error {
	if _, err := os.Stat(b.copyDir()); err != nil {
		return nil // there is no copy
	}
	sim := b.sim
	sim.crash(b.node, "a disk rollback", false)
	if err := copyDir(b.copyDir(), b.dir); err != nil {
		return err
	}
	for e := range sim.history.acked() {
		if e.Disk == b.diskID && e.At >= b.copiedAt {
			e.Exemption = exemptRolledBackEdit
		}
	}
	b.diskID.Rollbacks++
	sim.history.CopiedAt[b.diskID] = b.copiedAt
	sim.scheduler.After(randomBetween(sim.rngs.For("operator"), 0, 5*time.Second), func() { sim.start(b.node) })
	return nil
}

// clone starts a second process on a copy of the node's files, with the same
// certificate.
func (b *branchNode) clone() error {
	sim, copies := b.sim, 0
	for _, o := range sim.branches {
		if o.id == b.id {
			copies++
		}
	}
	c := &branchNode{
		node:    sim.newNode(fmt.Sprintf("%s-%d", b.name, copies), b.id, b.site, b.role),
		diskID:  DiskID{Node: b.id, Copy: copies},
		isRelay: b.isRelay,
		seqs:    maps.Clone(b.seqs),
	}
	if err := os.MkdirAll(c.dir, 0o700); err != nil {
		return err
	}
	if err := copyDir(b.dir, c.dir); err != nil {
		return err
	}
	c.clockOffset = b.clockOffset
	sim.history.CopiedAt[c.diskID] = sim.scheduler.now
	sim.branches = append(sim.branches, c)
	sim.start(c.node)
	return nil
}

// loseBase restarts the node without its base file.
func (b *branchNode) loseBase() error {
	b.sim.crash(b.node, "a loss of its base", false)
	if err := os.Remove(b.path("base.db")); err != nil && !os.IsNotExist(err) {
		return err
	}
	b.baseEmptied = true
	b.sim.start(b.node)
	return nil
}

// injectProposalFault queues a fault for a future proposal to the Raft log.

func (sim *simulation) injectProposalFault(words []string) error {
	f := proposalFault(words[0])
	if !slices.Contains([]proposalFault{proposalLost, proposalAmbiguous, proposalDuplicated, proposalDelayed}, f) {
		return fmt.Errorf("unknown proposal fault %q", words[0])
	}
	sim.raftLog.faults = append(sim.raftLog.faults, f)
	return nil
}

// overtake logs a pending edit of the branch as if the pushes before it had been lost. It is the first edit after
// the masters' last one that does not continue their chain.
func (b *branchNode) overtake() error {
	leader, known := b.sim.raftLog.leader, b.sim.model.nodes[b.id]
	if leader == nil || b.isCorrupt() {
		return nil
	}
	var s Snapshot
	journal, _ := b.rep.Files()
	if err := journal.View(s.readPending); err != nil {
		return err
	}
	i := slices.IndexFunc(s.Pending, func(m *crm.Mutation) bool { return m.Seq > known.lastSeq && m.Prev != known.hash })
	if i >= 0 && b.disk.unsyncedFile == "" {
		m := s.Pending[i]
		encoded := [][]byte{crm.AppendMutation(nil, m)}
		push := syncserver.Submission{Node: b.id, Incarnation: m.Incarnation, FirstSeq: m.Seq, Mutations: encoded}
		leader.submitAsLeader(push, func(syncserver.Reply, error) {})
	}
	return nil
}

// repeatOldPush logs the last push of an incarnation that has since ended a second time, as if it had been delayed.
func (sim *simulation) repeatOldPush([]string) error {
	leader := sim.raftLog.leader
	if leader == nil {
		return nil
	}
	for _, logged := range slices.Backward(sim.raftLog.entries) {
		e, err := fsm.DecodeEntry(logged.bytes)
		if err != nil {
			return err
		}
		if push, ok := e.(fsm.PushEntry); ok && push.Incarnation < sim.model.nodes[push.Node].incarnation {
			sim.raftLog.Propose(leader, push, func(fsm.ApplyResult, uint64, error) {})
			break
		}
	}
	return nil
}

func (sim *simulation) lag(words []string) error {
	d, err := parseMillis(words[1])
	if err != nil {
		return err
	}
	return onNode(func(n *node) {
		if m := sim.masterOf(n); m != nil {
			m.applyLag = d
		}
	})(sim, words)
}

func (sim *simulation) trim([]string) error {
	if m := sim.raftLog.leader; m != nil && m.up {
		m.runWhenReady(m.generation, m.trim)
	}
	return nil
}

// backup copies a master's store file.
func (sim *simulation) backup(words []string) error {
	return onNode(func(n *node) {
		m := sim.masterOf(n)
		if m == nil || !m.up {
			return
		}
		m.run(func() { sim.copyStore(m) }) // its checkpoint can reach a crash point
	})(sim, words)
}

func (sim *simulation) copyStore(m *masterNode) {
	syncWillFail := m.disk.failSyncFile != ""
	err := m.fsm.ViewCopy(func(tx *store.Tx) error {
		f, err := os.Create(filepath.Join(sim.dir, "backup.db"))
		if err != nil {
			return err
		}
		if _, err := tx.WriteTo(f); err != nil {
			return err
		}
		return f.Close()
	})
	if syncWillFail && crm.CodeOf(err) == crm.CodeUnavailable {
		m.tracef("backup failed: the checkpoint before it was not synced")
		return
	}
	if err != nil {
		sim.fail("back up %s: %w", m.name, err)
	}
	sim.backupIndex, sim.backupAt = m.fsm.Applied(), sim.scheduler.now
}

// restoreMasters restores all masters from the backup. They lose everything committed after it and start a
// new timeline.
func (sim *simulation) restoreMasters([]string) error {
	if sim.backupIndex == 0 {
		return nil
	}
	for _, m := range sim.masters {
		if m.up {
			sim.crash(m.node, "a restore of the masters", true)
		}
	}
	id := sim.history.NewestTimeline().ID + 1
	sim.forks = append(sim.forks, fork{sim.backupIndex, id})
	edits := sim.model.edits
	sim.model = sim.modelAt(sim.backupIndex)
	sim.model.At, sim.model.edits = sim.scheduler.now, edits
	sim.history.Timelines = append(sim.history.Timelines, sim.model.Timeline)
	sim.raftLog.entries = slices.Clip(sim.raftLog.entries[:sim.backupIndex])
	sim.raftLog.leader, sim.raftLog.stuck = nil, nil
	for e := range sim.history.acked() {
		d := sim.history.Timelines[len(sim.history.Timelines)-2].DecisionFor(e.ID)
		if sim.history.Nodes[e.Node].Role == roleMaster && (d == nil || d.Rev > sim.model.StartRev) {
			e.Exemption = exemptMasterEditAfterBackup
		}
	}
	for _, m := range sim.masters {
		if err := m.restore(filepath.Join(sim.dir, "backup.db"), sim.model.Lineage, sim.backupIndex); err != nil {
			return err
		}
	}
	for i := range sim.history.Refusals {
		if r := &sim.history.Refusals[i]; r.At >= sim.backupAt && r.LiftedAt == 0 {
			r.LiftedAt = sim.scheduler.now // the restored masters have no record of the refusal
		}
	}
	sim.latestSeenRev, sim.backupIndex, sim.clusterVersion = sim.model.Head(), 0, sim.model.clusterVersion
	sim.reconcileVersion()
	return nil
}

// A fork is the point where a restore truncated the log and started a timeline.
type fork struct {
	index    uint64 // index of the last entry before the fork
	timeline uint64
}

// restore replaces the master's file with a backup, as master.Restoration does. It sets the lineage of the
// new timeline and the latest cluster version.
func (m *masterNode) restore(backup string, l crm.Lineage, applied uint64) error {
	path := filepath.Join(m.dir, "master.db")
	if err := copyFile(backup, path); err != nil {
		return err
	}
	db, err := store.Open(path, store.Options{NoSync: true})
	if err != nil {
		return err
	}
	if err := db.Update(func(tx *store.Tx) error {
		return errors.Join(tx.SetLineage(l), syncserver.RaiseClusterVersion(tx, syncproto.MaxVersion))
	}); err != nil {
		return err
	}
	if err := db.Close(); err != nil {
		return err
	}
	m.receivedIndex = applied
	m.sim.start(m.node)
	return nil
}

// modelAt returns the model after the entry at index, including any forks at that index.
func (sim *simulation) modelAt(index uint64) *model {
	m, forks := sim.template.model(), sim.forks
	for i := uint64(len(sim.template.entries)); ; i++ {
		for len(forks) > 0 && forks[0].index == i {
			m.forkTimeline(forks[0].timeline)
			forks = forks[1:]
		}
		if i >= index {
			return m
		}
		e, err := fsm.DecodeEntry(sim.raftLog.entries[i].bytes)
		if err != nil {
			panic(fmt.Sprintf("sim: entry %d does not decode: %v", i+1, err))
		}
		m.apply(0, i+1, e)
	}
}
