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

// A Rot is an entry of a replica's journal of which a bit was changed.
type Rot struct {
	At     time.Duration
	Disk   DiskID
	Part   string        // of the journal: outbox, tail or overlay
	Edit   EditID        // of outbox and tail
	Mended time.Duration // when all of the journal could be read again; 0: never
}

// entryHead is what stands before the Mutation in an entry of the journal, in bytes
// (docs/format.md).
const entryHead = 4 + 8 + 16 + 8

// rot changes a bit of an entry in a part of a replica's journal, the same place in
// the order of the entries for each number.
func (w *world) rot(words []string) error {
	n, err := strconv.Atoi(words[2])
	if err != nil {
		return err
	}
	return onBranch(func(b *branchNode) error {
		r := &Rot{At: w.agenda.now, Disk: b.diskID, Part: words[1]}
		needle, head, err := b.entry(r, n)
		if err != nil || needle == nil {
			return nil // there is none, or one that is damaged already
		}
		file, err := os.ReadFile(b.path("journal.db"))
		if err != nil {
			return err
		}
		was := slices.Clone(file)
		flipNear(file, needle, head, w.dice.For("rot "+b.name))
		if err := writeChanged(b.path("journal.db"), was, file); err != nil || b.sound() {
			return err
		}
		b.note("has damage in its %s, edit %d", r.Part, r.Edit)
		w.record.Rots = append(w.record.Rots, r)
		return nil
	})(w, words)
}

// entry returns the bytes of an entry and how many before them are its own. The
// masters may be told its number without it: whose it is the model must know.
func (b *branchNode) entry(r *Rot, n int) (needle []byte, head int, err error) {
	journal, _ := b.rep.Files()
	err = journal.View(func(j *store.JTx) error {
		if r.Part == "overlay" {
			keys := slices.Collect(j.Overlaid())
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
		if r.Part == "tail" {
			part = j.Tail
		}
		var whole []store.Entry
		for e, err := range part(0) {
			if err != nil {
				return err
			}
			if !e.Withheld {
				whole = append(whole, e)
			}
		}
		if len(whole) == 0 {
			return nil
		}
		e := whole[n%len(whole)]
		m, err := crm.DecodeMutation(e.Bytes)
		if err != nil {
			return err
		}
		needle, head, r.Edit = e.Bytes, entryHead, editBy(m.Actor)
		b.w.model.edits[e.Chain] = r.Edit
		return nil
	})
	return needle, head, err
}

// sound reports whether all of the journal can be read.
func (b *branchNode) sound() bool {
	journal, _ := b.rep.Files()
	for at, first := []byte(nil), true; first || at != nil; first = false {
		next, found, err := journal.Scrub(context.Background(), at, 10_000)
		if err != nil || len(found) > 0 {
			return false
		}
		at = next
	}
	return true
}

// rotten returns what is not mended of the node's journal.
func (b *branchNode) rotten() (out []*Rot) {
	for _, r := range b.w.record.Rots {
		if r.Disk == b.diskID && r.Mended == 0 {
			out = append(out, r)
		}
	}
	return out
}

// damaged reports whether something on the node's disk cannot be read, or is not
// what it was.
func (b *branchNode) damaged() bool { return len(b.damages())+len(b.rotten()) > 0 }

// isMended judges what became of a Rot.
func (r *Rot) isMended(h *History) error {
	atEnd := slices.ContainsFunc(h.Stocks, func(s *Stock) bool { return s.Last && s.Disk == r.Disk })
	switch {
	case r.Mended == 0 && atEnd:
		return fmt.Errorf("the %s of %s was damaged %s, and is not mended", r.Part, h.name(r.Disk), when(r.At))
	case r.Mended == 0 || slices.ContainsFunc(h.Alarms, func(a *Alarm) bool { return a.tells(r) }):
		return nil
	}
	return fmt.Errorf("the %s of %s was damaged %s and mended %s without an alarm", r.Part, h.name(r.Disk), when(r.At), when(r.Mended))
}

// tells reports whether the alarm is about r.
func (a *Alarm) tells(r *Rot) bool {
	return a.Disk == r.Disk && a.At <= r.Mended && (a.Until == 0 || a.Until >= r.At) && (a.Journal != "" || (a.Overwritten > 0 || a.GivenUp > 0) && a.At >= r.At)
}

// rotsAt returns how many entries of a disk's journal were damaged at the instant.
func (h *History) rotsAt(disk DiskID, at time.Duration) (n int) {
	for _, r := range h.Rots {
		if r.Disk == disk && r.At <= at && (r.Mended == 0 || at <= r.Mended) {
			n++
		}
	}
	return n
}
