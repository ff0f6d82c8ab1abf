package sim

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A Corruption is an injected change to one record in a replica's base.
type Corruption struct {
	At             time.Duration
	Disk           DiskID
	Record         store.RecordKey
	Territory      crm.TerritoryID
	Rev            crm.Rev       // revision that last changed the record
	Timeline       uint64        // timeline of the base when it was corrupted
	ChecksumsValid bool          // checksums are valid, so only a comparison with the masters detects it
	Missing        bool          // the record was removed
	RepairedAt     time.Duration // when the base matched the committed state again; 0 if never
	BaseRev        crm.Rev       // revision of the base when it was corrupted
	Exemption      *Exemption    // why the replica may not have detected it; nil if it must raise an alarm
}

// An Alarm records a period during which a replica's status reported corruption or divergence.
type Alarm struct {
	At, Until       time.Duration // Until is 0 if the alarm lasts to the end of the run
	Disk            DiskID
	Diverged        []crm.TerritoryID
	ReplacedCorrupt int    // corrupt records that the replica replaced with newer versions since the previous alarm
	Abandoned       int    // corrupt edits abandoned since the previous alarm
	Journal         string // description of journal corruption, or ""
	Unrepairable    string // description of corruption that a bucket repair cannot fix, or ""
}

// covers reports whether the alarm refers to c and was raised no later than the repair of c.
func (a *Alarm) covers(c *Corruption) bool {
	return a.Disk == c.Disk && a.At <= c.RepairedAt && (a.Until == 0 || a.Until >= c.At) &&
		(a.ReplacedCorrupt > 0 && a.At >= c.At || a.Unrepairable != "" || slices.Contains(a.Diverged, c.Territory))
}

// A RepairRequest records a repair that a replica requested.
type RepairRequest struct {
	At        time.Duration
	Disk      DiskID
	Territory crm.TerritoryID
	Buckets   int // number of digest buckets requested; 0 if only the bucket sums were requested
}

// flip flips one bit of a record in a replica's base file.
func (sim *simulation) flip(words []string) error {
	return sim.injectCorruption(words, Corruption{}, func(b *branchNode, r *crm.Record) error {
		_, base := b.rep.Files()
		if err := base.Checkpoint(); err != nil { // a running node does not read its write-ahead log
			return err
		}
		file, err := os.ReadFile(b.path("base.db"))
		if err != nil {
			return err
		}
		previous := slices.Clone(file)
		flipBit(file, crm.AppendRecord(nil, r), b.disk.rand)
		return writeChanged(b.path("base.db"), previous, file)
	})
}

// tamper changes a record directly in the store, keeping its checksums, indexes and digests consistent.
func (sim *simulation) tamper(words []string) error {
	return sim.injectCorruption(words, Corruption{ChecksumsValid: true}, func(b *branchNode, r *crm.Record) error {
		changed := r.Clone()
		i := slices.IndexFunc(changed.Cells, func(c crm.Cell) bool { return c.Field >= crm.FirstField && c.Value.Str() != "" })
		if i < 0 {
			return nil
		}
		changed.Cells[i].Value = crm.TextValue("made up")
		_, base := b.rep.Files()
		return base.Update(func(tx *store.Tx) error { return tx.Put(changed) })
	})
}

// drop removes a record directly from the store.
func (sim *simulation) drop(words []string) error {
	return sim.injectCorruption(words, Corruption{ChecksumsValid: true, Missing: true}, func(b *branchNode, r *crm.Record) error {
		_, base := b.rep.Files()
		return base.Update(func(tx *store.Tx) error {
			_, err := tx.Drop(r.Entity, r.ID)
			return err
		})
	})
}

// injectCorruption calls do to corrupt a live record of a running replica, and adds the corruption to the
// history. It does nothing if the replica lacks the record.
func (sim *simulation) injectCorruption(words []string, kind Corruption, do func(*branchNode, *crm.Record) error) error {
	return onBranch(func(b *branchNode) error {
		r, err := b.baseRecord(words[1])
		if err != nil || r == nil {
			return nil // the record is absent or already corrupt
		}
		c := &Corruption{
			At:             sim.scheduler.now,
			Disk:           b.diskID,
			Record:         keyOf(r),
			Territory:      r.Territory,
			Rev:            r.Stamp.Rev,
			BaseRev:        b.rep.Status().Cursor,
			ChecksumsValid: kind.ChecksumsValid,
			Missing:        kind.Missing,
		}
		c.Timeline, _ = b.basePosition()
		if err := b.disk.withoutCrash(func() error { return do(b, r) }); crm.CodeOf(err) == crm.CodeDiskFull {
			return nil
		} else if err != nil {
			return err
		}
		if b.isRepaired(c) {
			return nil // nothing was changed
		}
		b.tracef("has damage in %s", c.Record)
		sim.history.Corruptions = append(sim.history.Corruptions, c)
		return nil
	})(sim, words)
}

// baseRecord returns a live record from the base, or nil.
func (b *branchNode) baseRecord(name string) (r *crm.Record, err error) {
	_, base := b.rep.Files()
	err = base.View(func(tx *store.Tx) error {
		e, err := entityOf(tx.Schema(), name)
		if err != nil {
			return err
		}
		r, err = tx.Record(e.ID, idOf(name))
		return err
	})
	if r != nil && r.Deleted {
		r = nil
	}
	return r, err
}

// writeChanged writes the sectors that differ into a file that is open elsewhere.
func writeChanged(path string, previous, current []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	data, meta := changedSectors(previous, current, os.Getpagesize())
	for _, s := range slices.Concat(data, meta) {
		if _, err := f.WriteAt(current[s*sectorSize:min(len(current), (s+1)*sectorSize)], int64(s*sectorSize)); err != nil {
			return err
		}
	}
	return f.Close()
}

// unrepairedCorruptions returns the corruptions in the node's base that have not been repaired yet.
func (b *branchNode) unrepairedCorruptions() (out []*Corruption) {
	for _, c := range b.sim.history.Corruptions {
		if c.Disk == b.diskID && c.RepairedAt == 0 {
			out = append(out, c)
		}
	}
	return out
}

// observeStatus records the alarms in the node's status and any completed repairs.
func (b *branchNode) observeStatus() {
	s := b.rep.Status()
	journal, unrepairable := "", s.Corruption
	if len(b.unrepairedJournalCorruptions()) > 0 {
		journal, unrepairable = unrepairable, ""
	}
	if s.RepairStuck {
		unrepairable = fmt.Sprintf("repairs keep failing for territories %v", s.Diverged)
	}
	b.recordAlarm(Alarm{
		At:              b.sim.scheduler.now,
		Disk:            b.diskID,
		Diverged:        s.Diverged,
		ReplacedCorrupt: s.DiscardedCorruptRecords - b.seenReplacedCorrupt,
		Abandoned:       s.AbandonedEdits - b.seenAbandoned,
		Journal:         journal,
		Unrepairable:    unrepairable,
	})
	b.seenReplacedCorrupt, b.seenAbandoned = s.DiscardedCorruptRecords, s.AbandonedEdits
	if journal != "" {
		b.scheduleMaintenance(time.Second)
	}
	for _, c := range b.unrepairedCorruptions() {
		if !slices.Contains(s.Diverged, c.Territory) && b.isRepaired(c) {
			c.RepairedAt = b.sim.scheduler.now
			b.tracef("repaired %s", c.Record)
		}
	}
	if list := b.unrepairedJournalCorruptions(); len(list) > 0 && s.Corruption == "" && b.journalIntact() {
		for _, r := range list {
			r.RepairedAt = b.sim.scheduler.now
		}
		b.tracef("repaired its journal")
	}
}

// eventCount returns the number of one-time events that the alarm reports: replaced corrupt records and
// abandoned edits.
func (a *Alarm) eventCount() int { return a.ReplacedCorrupt + a.Abandoned }

// recordAlarm records the current alarm state if it has changed.
func (b *branchNode) recordAlarm(a Alarm) {
	if previous := b.alarm; previous != nil {
		sameState := previous.Disk == a.Disk && slices.Equal(previous.Diverged, a.Diverged) &&
			previous.Journal == a.Journal && previous.Unrepairable == a.Unrepairable
		if sameState && a.eventCount() == 0 {
			return
		}
		previous.Until, b.alarm = a.At, nil
	}
	if len(a.Diverged) == 0 && a.Journal+a.Unrepairable == "" && a.eventCount() == 0 {
		return
	}
	b.alarm = &a
	b.sim.history.Alarms = append(b.sim.history.Alarms, b.alarm)
	b.tracef("alarms: territories %v, journal %v, %d overwritten, %d abandoned %s", a.Diverged, a.Journal != "", a.ReplacedCorrupt, a.Abandoned, a.Unrepairable)
	b.sim.count("error alarm")
}

// isRepaired reports whether the record and its territory's digest match the committed state. It also sets
// c.Exemption if the corruption may have disappeared before the replica could detect it.
func (b *branchNode) isRepaired(c *Corruption) (repaired bool) {
	_, base := b.rep.Files()
	err := base.View(func(tx *store.Tx) error {
		rev, err := tx.Rev()
		if err != nil || rev == 0 {
			return err
		}
		id, err := tx.Timeline()
		if err != nil {
			return err
		}
		t := b.sim.history.Timeline(id)
		holds := t.grants(b.site, rev).holds
		r, err := tx.Record(c.Record.Entity, c.Record.ID)
		if err != nil {
			return err
		}
		digest, err := tx.Digest(c.Territory)
		if err != nil {
			return err
		}
		want := t.State(c.Record, rev)
		if want != nil && (want.Deleted || !holds(want.Territory)) {
			want = nil
		}
		if r != nil && r.Deleted {
			r = nil
		}
		membership, err := b.membership.At(tx)
		if err != nil {
			return err
		}
		granted := slices.ContainsFunc(b.sim.branches, func(n *branchNode) bool { // a relay passes on a territory that it got in full
			return (n == b || n.name == b.upstreamName) &&
				slices.ContainsFunc(membership.Sites[n.site].Grants, func(g syncserver.Grant) bool { return g.Territory == c.Territory && g.Rev > c.BaseRev })
		})
		lineage, err := tx.Lineage()
		if err != nil {
			return err
		}
		switch {
		case b.emptiedAt > c.At:
			c.Exemption = exemptDamageDownloadedAgain
		case c.ChecksumsValid && (want == nil || want.Stamp.Rev > c.Rev):
			c.Exemption = exemptDamageReplaced
		case c.ChecksumsValid && id > c.Timeline && lineage.Clamp(crm.Version{Rev: c.Rev}, c.Timeline).Rev < c.Rev:
			c.Exemption = exemptDamageBeforeRestore
		case c.ChecksumsValid && granted:
			c.Exemption = exemptDamageDownloadedAgain
		case c.Missing && id > c.Timeline:
			c.Exemption = exemptDamageBeforeRestore
		case b.opening:
			c.Exemption = exemptDamageBeforeCrash
		}
		repaired = (r == nil) == (want == nil) && (r == nil || bytes.Equal(crm.AppendRecord(nil, r), crm.AppendRecord(nil, want))) &&
			(!holds(c.Territory) || digest == t.Digest(c.Territory, rev))
		return nil
	})
	return err == nil && repaired
}

// Scrub settings of a replica.
const (
	scrubInterval = 10 * time.Second
	scrubBudget   = 1000 // entries verified per step, as in package server
)

// scrub verifies the next part of each file and schedules its next run.
func (b *branchNode) scrub() {
	b.after(scrubInterval, b.scrub)
	for i, step := range []func(context.Context, []byte, int) ([]byte, int, error){b.rep.ScrubBase, b.rep.ScrubJournal} {
		next, found, err := step(context.Background(), b.scrubCursors[i], scrubBudget)
		b.scrubCursors[i] = next
		if err != nil {
			b.recordError("scrub", err)
		}
		if found > 0 {
			b.tracef("scrub found %d problems", found)
		}
	}
	b.recordPosition()
	b.sendDue()
}
