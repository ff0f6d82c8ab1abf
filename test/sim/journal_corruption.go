package sim

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A JournalCorruption is an injected bit flip in an entry of a replica's journal.
type JournalCorruption struct {
	At         time.Duration
	Disk       DiskID
	Part       string        // outbox, tail or overlay
	Edit       EditID        // set for outbox and tail
	RepairedAt time.Duration // when the whole journal was readable again; 0 if never
}

// entryHeaderSize is the number of bytes before the mutation in a journal entry (docs/internals/storage-format.md).
const entryHeaderSize = 4 + 8 + 16 + 8 + 16

// corruptJournal flips a bit in an entry of a replica's journal. The step's number selects the entry by
// position.
func (sim *simulation) corruptJournal(words []string) error {
	n, err := strconv.Atoi(words[2])
	if err != nil {
		return err
	}
	return onBranch(func(b *branchNode) error {
		c := &JournalCorruption{At: sim.scheduler.now, Disk: b.diskID, Part: words[1]}
		needle, headerSize, err := b.pickJournalEntry(c, n)
		if err != nil || needle == nil {
			return nil // there is no entry, or one is already corrupt
		}
		journal, _ := b.rep.Files()
		if b.disk.withoutCrash(journal.Checkpoint) != nil {
			return nil // the entry may be only in the write-ahead log
		}
		file, err := os.ReadFile(b.path("journal.db"))
		if err != nil {
			return err
		}
		original := slices.Clone(file)
		flipBitNear(file, needle, headerSize, sim.rngs.For("rot "+b.name))
		if err := writeChanged(b.path("journal.db"), original, file); err != nil || b.journalIntact() {
			return err
		}
		b.tracef("has damage in its %s, edit %d", c.Part, c.Edit)
		sim.history.JournalCorruptions = append(sim.history.JournalCorruptions, c)
		return nil
	})(sim, words)
}

// pickJournalEntry returns the bytes of entry n (modulo the number of entries) in the part c.Part of the
// journal, and the size of the header before them. For the outbox and the tail, it sets c.Edit and
// registers the edit with the model, because the masters may later receive only its sequence number.
func (b *branchNode) pickJournalEntry(c *JournalCorruption, n int) (needle []byte, headerSize int, err error) {
	journal, _ := b.rep.Files()
	err = journal.View(func(j *store.JournalTx) error {
		if c.Part == "overlay" {
			keys := slices.Collect(j.OverlayKeys())
			if len(keys) == 0 {
				return nil
			}
			k := keys[n%len(keys)]
			rec, err := j.Overlay(k.Entity, k.ID)
			if err == nil {
				needle = crm.AppendRecord(nil, rec)
			}
			return err
		}
		part := j.Outbox
		if c.Part == "tail" {
			part = j.Tail
		}
		var intact []store.Entry
		for e, err := range part(0) {
			if err != nil {
				return err
			}
			if !e.Redacted {
				intact = append(intact, e)
			}
		}
		if len(intact) == 0 {
			return nil
		}
		e := intact[n%len(intact)]
		m, err := crm.DecodeMutation(e.Bytes)
		if err != nil {
			return err
		}
		needle, headerSize, c.Edit = e.Bytes, entryHeaderSize, editOfActor(m.Actor)
		b.sim.model.edits[e.Chain] = c.Edit
		return nil
	})
	return needle, headerSize, err
}

// journalIntact reports whether the whole journal is readable.
func (b *branchNode) journalIntact() bool {
	journal, _ := b.rep.Files()
	var at []byte
	for first := true; first || at != nil; first = false {
		var found []store.Finding
		err := b.disk.withoutCrash(func() (err error) { // a scrub begins with a checkpoint
			at, found, err = journal.Scrub(context.Background(), at, 10_000)
			return err
		})
		if err != nil || len(found) > 0 {
			return false
		}
	}
	return true
}

// unrepairedJournalCorruptions returns the corruptions in the node's journal that have not been repaired
// yet.
func (b *branchNode) unrepairedJournalCorruptions() (out []*JournalCorruption) {
	for _, c := range b.sim.history.JournalCorruptions {
		if c.Disk == b.diskID && c.RepairedAt == 0 {
			out = append(out, c)
		}
	}
	return out
}

// isCorrupt reports whether the node's base or journal has unrepaired corruption.
func (b *branchNode) isCorrupt() bool {
	return len(b.unrepairedCorruptions())+len(b.unrepairedJournalCorruptions()) > 0
}

// checkRepaired checks that the corruption was repaired and raised an alarm.
func (c *JournalCorruption) checkRepaired(h *History) error {
	atEnd := slices.ContainsFunc(h.Snapshots, func(s *Snapshot) bool { return s.Final && s.Disk == c.Disk })
	switch {
	case c.RepairedAt == 0 && atEnd:
		return fmt.Errorf("the %s of %s was damaged %s, and was not repaired", c.Part, h.diskName(c.Disk), formatTime(c.At))
	case c.RepairedAt == 0 || slices.ContainsFunc(h.Alarms, func(a *Alarm) bool { return a.coversJournal(c) }):
		return nil
	}
	return fmt.Errorf("the %s of %s was damaged %s and repaired %s without an alarm", c.Part, h.diskName(c.Disk), formatTime(c.At), formatTime(c.RepairedAt))
}

// coversJournal reports whether the alarm refers to c and was raised no later than the repair of c.
func (a *Alarm) coversJournal(c *JournalCorruption) bool {
	overlaps := a.At <= c.RepairedAt && (a.Until == 0 || a.Until >= c.At)
	reportsRepair := (a.ReplacedCorrupt > 0 || a.Abandoned > 0) && a.At >= c.At
	return a.Disk == c.Disk && overlaps && (a.Journal != "" || reportsRepair)
}

// journalCorruptionsAt returns the number of corrupt entries in a disk's journal at the given time.
func (h *History) journalCorruptionsAt(disk DiskID, at time.Duration) (n int) {
	for _, c := range h.JournalCorruptions {
		if c.Disk == disk && c.At <= at && (c.RepairedAt == 0 || at <= c.RepairedAt) {
			n++
		}
	}
	return n
}
