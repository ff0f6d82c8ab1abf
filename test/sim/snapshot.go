package sim

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// recordsIn returns the live records and the tombstones of a store, each sorted by entity and ID.
func recordsIn(tx *store.Tx) (live, tombstones []*crm.Record, err error) {
	for _, t := range slices.Collect(tx.Territories()) {
		for e, err := range tx.Feed(t, 0) {
			if err != nil {
				return nil, nil, err
			}
			if e.MovedOut {
				continue
			}
			r, err := tx.Record(e.Entity, e.ID)
			if err != nil {
				return nil, nil, err
			}
			if r.Deleted {
				tombstones = append(tombstones, r)
			} else {
				live = append(live, r)
			}
		}
	}
	for _, list := range [][]*crm.Record{live, tombstones} {
		slices.SortFunc(list, func(a, b *crm.Record) int { return compareKeys(keyOf(a), keyOf(b)) })
	}
	return live, tombstones, nil
}

// snapshot records a replica's base, pending edits and overlay. final marks the snapshot as taken after
// the run converged. If check is set, it also runs the integrity check, which costs several full reads of
// the files.
func (b *branchNode) snapshot(final, check bool) error {
	if b.rep.Status().Cursor == 0 {
		return nil // the base is empty
	}
	s := &Snapshot{At: b.sim.scheduler.now, Disk: b.diskID, Final: final, Role: roleReplica}
	if b.isCorrupt() && !final {
		b.snapshotCorrupt(s)
		return nil
	}
	err := b.disk.withoutCrash(func() error { // like any read, it first tries to update a journal that is behind
		return b.rep.ViewFiles(func(j *store.JournalTx, tx *store.Tx) error {
			if err := s.readBase(tx); err != nil {
				return err
			}
			return s.readPending(j)
		})
	})
	if err != nil {
		return fmt.Errorf("read %s: %w", b.name, err)
	}
	if check {
		findings, err := b.rep.Check(context.Background())
		if err != nil {
			return fmt.Errorf("check %s: %w", b.name, err)
		}
		for _, f := range findings {
			s.Findings = append(s.Findings, f.File+" "+f.String())
		}
	}
	b.sim.history.Snapshots = append(b.sim.history.Snapshots, s)
	return nil
}

// snapshotCorrupt completes and records the snapshot of a replica with unrepaired corruption. It reads the files
// directly, so that the replica must find the corruption itself.
func (b *branchNode) snapshotCorrupt(s *Snapshot) {
	journal, base := b.rep.Files()
	s.BaseCorrupt, s.JournalCorrupt = len(b.unrepairedCorruptions()) > 0, len(b.unrepairedJournalCorruptions()) > 0
	s.BaseErr, s.JournalErr = base.View(s.readBase), journal.View(s.readPending)
	b.sim.history.Snapshots = append(b.sim.history.Snapshots, s)
}

// readBase reads a replica's base.
func (s *Snapshot) readBase(tx *store.Tx) (err error) {
	if s.Base, s.Tombstones, err = recordsIn(tx); err != nil {
		return err
	}
	if s.Rev, err = tx.Rev(); err != nil {
		return err
	}
	if s.Timeline, err = tx.Timeline(); err != nil {
		return err
	}
	s.Lineage, err = tx.Lineage()
	return err
}

// readPending reads the pending mutations and the overlay.
func (s *Snapshot) readPending(j *store.JournalTx) error {
	for e, err := range j.Outbox(0) {
		if err != nil {
			return err
		}
		if e.Redacted {
			continue // a redacted mutation has no effect on the overlay
		}
		m, err := crm.DecodeMutation(e.Bytes)
		if err != nil {
			return err
		}
		s.Pending = append(s.Pending, m)
	}
	for _, k := range slices.Collect(j.OverlayKeys()) {
		r, err := j.Overlay(k.Entity, k.ID)
		if err != nil {
			return err
		}
		s.Overlay = append(s.Overlay, r)
	}
	return nil
}

// snapshot records a master's contents.
func (m *masterNode) snapshot(final, check bool) error {
	s := &Snapshot{At: m.sim.scheduler.now, Disk: DiskID{Node: m.id}, Final: final, Role: roleMaster}
	err := m.fsm.DB().View(func(tx *store.Tx) (err error) {
		if s.Base, s.Tombstones, err = recordsIn(tx); err != nil {
			return err
		}
		if s.Rev, err = tx.Rev(); err != nil {
			return err
		}
		if s.Timeline, err = tx.Timeline(); err != nil || !check {
			return err
		}
		findings, err := tx.Check(context.Background())
		for _, f := range findings {
			s.Findings = append(s.Findings, f.String())
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("read %s: %w", m.name, err)
	}
	m.sim.history.Snapshots = append(m.sim.history.Snapshots, s)
	return nil
}

// collectOutcomes queries each branch for the outcomes of the edits that it acknowledged.
func (sim *simulation) collectOutcomes() {
	for _, b := range sim.branches {
		if b.up && !b.retired {
			b.collectOutcomes()
		}
	}
}

func (b *branchNode) collectOutcomes() {
	sim := b.sim
	for e := range sim.history.acked() {
		if sim.branchOfEdit(e) != b {
			continue
		}
		a := ReportedOutcome{Edit: e.ID, Disk: b.diskID, Seq: e.Seq}
		seq, ok := b.seqs[e.ID]
		if ok {
			a.Seq = seq
		}
		o, decided, err := b.rep.Outcome(a.Seq)
		if err != nil {
			b.recordError(fmt.Sprintf("report the outcome of edit %d", e.ID), err)
			continue
		}
		a.Decided, a.Outcome = decided, o
		sim.history.ReportedOutcomes = append(sim.history.ReportedOutcomes, a)
	}
}

// branchOfEdit returns the branch to query about an edit: the one on the disk that acknowledged it, even
// after a rollback.
func (sim *simulation) branchOfEdit(e *Edit) *branchNode {
	for _, b := range sim.branches {
		if b.diskID.Node == e.Disk.Node && b.diskID.Copy == e.Disk.Copy {
			return b
		}
	}
	return nil
}

// findCanaries searches a node's files for canaries, including free pages. It returns the names of the
// files that contain each edit's canary.
func (b *branchNode) findCanaries() (found map[EditID][]string, err error) {
	entries, err := os.ReadDir(b.dir)
	if err != nil {
		return nil, err
	}
	found = map[EditID][]string{}
	for _, entry := range entries {
		data, err := os.ReadFile(filepath.Join(b.dir, entry.Name()))
		if err != nil {
			return nil, err
		}
		for e := range canariesIn(string(data)) {
			if !slices.Contains(found[e], entry.Name()) {
				found[e] = append(found[e], entry.Name())
			}
		}
	}
	return found, nil
}

// canariesIn yields the edit of each canary in the text, once for every occurrence.
func canariesIn(text string) func(func(EditID) bool) {
	return func(yield func(EditID) bool) {
		for {
			at := strings.Index(text, canaryBegin)
			if at < 0 {
				return
			}
			text = text[at+len(canaryBegin):]
			n, digits := EditID(0), 0
			for digits < len(text) && digits < 6 && text[digits] >= '0' && text[digits] <= '9' {
				n = 10*n + EditID(text[digits]-'0')
				digits++
			}
			if digits > 0 && strings.HasPrefix(text[digits:], canaryEnd) && !yield(n) {
				return
			}
		}
	}
}

// checkPurged searches the files of a node that has confirmed its purges for values from records that it
// must not hold.
func (b *branchNode) checkPurged() error {
	found, err := b.findCanaries()
	if err != nil {
		return err
	}
	p := Purge{At: b.sim.scheduler.now, Disk: b.diskID, Found: slices.Sorted(maps.Keys(found)), FilesByEdit: found, Allowed: map[EditID]bool{}}
	t := b.sim.history.Timeline(b.position.Timeline)
	held := t.RecordsAt(b.position.Rev, t.grants(b.site, b.position.Rev).holds)
	for _, r := range held {
		for e := range canariesIn(string(crm.AppendRecord(nil, r))) {
			p.Allowed[e] = true
		}
	}
	for _, id := range p.Found {
		e := b.sim.history.Edit(id)
		if e == nil {
			continue
		}
		for _, op := range e.Ops {
			if t.affectsHeldRecord(e.ID, op, b.position.Rev, held) {
				p.Allowed[e.ID] = true
			}
		}
	}
	b.sim.history.Purges = append(b.sim.history.Purges, p)
	b.sim.check(onPurge)
	return nil
}
