package sim

import (
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// journalEdits returns the edits in the outbox and the tail. It also records their current sequence
// numbers, which change after a disk rollback.
func (b *branchNode) journalEdits() map[EditID]bool {
	out := map[EditID]bool{}
	if b.seqs == nil {
		b.seqs = map[EditID]crm.Seq{}
	}
	journal, _ := b.rep.Files()
	var shift crm.Seq // offset by which pending edits were renumbered
	err := journal.View(func(j *store.JournalTx) error {
		for _, part := range []func(crm.Seq) iter.Seq2[store.Entry, error]{j.Outbox, j.Tail} {
			for e, err := range journalEntries(j, part) {
				if err != nil {
					return err
				}
				if e.Redacted { // purged or corrupt; only its sequence number remains
					b.trackCorrupt(e)
					out[b.editWithSeq(e.Seq)] = true
					continue
				}
				m, err := crm.DecodeMutation(e.Bytes)
				if err != nil {
					return err
				}
				id := editOfActor(m.Actor)
				if oldSeq := b.seqs[id]; oldSeq != 0 && id != 0 && e.Seq > oldSeq {
					shift = e.Seq - oldSeq
				}
				out[id] = true
				b.seqs[id] = e.Seq
			}
		}
		return b.trackPurged(j, shift)
	})
	if err != nil {
		b.sim.fail("%s cannot read its journal: %w", b.name, err)
	}
	return out
}

// trackPurged records the new sequence number and chain hash of pending edits that were purged because
// they were mistaken for those of a clone. They no longer carry an edit ID, but were renumbered by the
// same shift as the others.
func (b *branchNode) trackPurged(j *store.JournalTx, shift crm.Seq) error {
	for e, err := range journalEntries(j, j.Outbox) {
		if err != nil {
			return err
		}
		if shift == 0 || !e.Redacted || e.Seq <= shift || b.editWithSeq(e.Seq) != 0 {
			continue
		}
		if id := b.editWithSeq(e.Seq - shift); id != 0 {
			b.seqs[id], b.sim.model.edits[e.Chain] = e.Seq, id
		}
	}
	return nil
}

// journalEntries yields the entries of a part of the journal. Unreadable entries are yielded as redacted.
func journalEntries(j *store.JournalTx, part func(crm.Seq) iter.Seq2[store.Entry, error]) iter.Seq2[store.Entry, error] {
	return func(yield func(store.Entry, error) bool) {
		unreadable, err := j.UnreadableEntries()
		for since := crm.Seq(0); err == nil; {
			for e, readErr := range part(since) {
				if err = readErr; err != nil {
					break
				}
				if since = e.Seq; !yield(e, nil) {
					return
				}
			}
			at := slices.IndexFunc(unreadable, func(u store.Unreadable) bool { return u.Seq > since })
			if err == nil || at < 0 {
				break
			}
			since, err = unreadable[at].Seq, nil
			if !yield(store.Entry{Seq: since, Redacted: true}, nil) {
				return
			}
		}
		if err != nil {
			yield(store.Entry{}, err)
		}
	}
}

// editWithSeq returns the edit with the sequence number, or 0 if it is unknown.
func (b *branchNode) editWithSeq(s crm.Seq) EditID {
	for e, seq := range b.seqs {
		if seq == s && e != 0 {
			return e
		}
	}
	return 0
}

// trackCorrupt records the new sequence number and chain hash of a corrupt edit, whose edit ID cannot be
// read.
func (b *branchNode) trackCorrupt(e store.Entry) {
	for _, corruption := range b.sim.history.JournalCorruptions {
		if corruption.Edit == 0 || corruption.Disk.Node != b.id || b.seqs[corruption.Edit] == e.Seq {
			continue
		}
		if o, _, err := b.rep.Outcome(b.seqs[corruption.Edit]); err == nil && o.Seq == e.Seq {
			b.seqs[corruption.Edit], b.sim.model.edits[e.Chain] = e.Seq, corruption.Edit
		}
	}
}
