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
	err := journal.View(func(j *store.JournalTx) error {
		for _, part := range []func(crm.Seq) iter.Seq2[store.Entry, error]{j.Outbox, j.Tail} {
			for e, err := range journalEntries(j, part) {
				if err != nil {
					return err
				}
				if e.Redacted { // purged or corrupt; only its numbers and hashes remain
					if id := b.sim.model.edits[e.Original.Chain]; id != 0 && e.Original.Seq != 0 {
						b.track(id, e)
					}
					b.trackCorrupt(e)
					out[b.editWithSeq(e.Seq)] = true
					continue
				}
				m, err := crm.DecodeMutation(e.Bytes)
				if err != nil {
					return err
				}
				id := editOfActor(m.Actor)
				out[id] = true
				b.track(id, e)
			}
		}
		return nil
	})
	if err != nil {
		b.sim.fail("%s cannot read its journal: %w", b.name, err)
	}
	return out
}

// track records the sequence number and chain hash of an edit. The hash identifies the edit once it is redacted.
func (b *branchNode) track(id EditID, e store.Entry) {
	b.seqs[id], b.sim.model.edits[e.Chain] = e.Seq, id
}

// trackAcked tracks an edit that was just saved, because it can be purged before journalEdits sees it.
func (b *branchNode) trackAcked(id EditID, seq crm.Seq) {
	journal, _ := b.rep.Files()
	err := journal.View(func(j *store.JournalTx) error {
		e, where, err := j.Entry(seq)
		if err == nil && where != store.Nowhere { // I01 reports a missing edit
			b.track(id, e)
		}
		return err
	})
	if err != nil {
		b.sim.fail("%s cannot read edit %d, which it has just acknowledged: %w", b.name, id, err)
	}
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
			b.track(corruption.Edit, e)
		}
	}
}
