package sim

import (
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// held returns the edits in outbox and tail, and notes the numbers that they go
// by: these change when a disk was put back.
func (b *branchNode) held() map[EditID]bool {
	out := map[EditID]bool{}
	if b.seqs == nil {
		b.seqs = map[EditID]crm.Seq{}
	}
	journal, _ := b.rep.Files()
	var shift crm.Seq // by which pending edits were numbered anew
	err := journal.View(func(j *store.JTx) error {
		for _, part := range []func(crm.Seq) iter.Seq2[store.Entry, error]{j.Outbox, j.Tail} {
			for e, err := range readable(j, part) {
				if err != nil {
					return err
				}
				if e.Withheld { // its record has left, or it was damaged; its number goes on
					b.renumbered(e)
					out[b.numbered(e.Seq)] = true
					continue
				}
				m, err := crm.DecodeMutation(e.Bytes)
				if err != nil {
					return err
				}
				id := editBy(m.Actor)
				if was := b.seqs[id]; was != 0 && id != 0 && e.Seq > was {
					shift = e.Seq - was
				}
				out[id] = true
				b.seqs[id] = e.Seq
			}
		}
		return b.follow(j, shift)
	})
	if err != nil {
		b.w.fail("%s cannot read its journal: %w", b.name, err)
	}
	return out
}

// follow notes the new number and chain hash of pending edits that were purged while
// they were taken for those of a copy of this disk, and so cannot say which they are:
// they were numbered anew along with the others.
func (b *branchNode) follow(j *store.JTx, shift crm.Seq) error {
	for e, err := range readable(j, j.Outbox) {
		if err != nil {
			return err
		}
		if shift == 0 || !e.Withheld || e.Seq <= shift || b.numbered(e.Seq) != 0 {
			continue
		}
		if id := b.numbered(e.Seq - shift); id != 0 {
			b.seqs[id], b.w.model.edits[e.Chain] = e.Seq, id
		}
	}
	return nil
}

// readable yields the entries of a part of the journal, those that cannot be read as
// if they were withheld.
func readable(j *store.JTx, part func(crm.Seq) iter.Seq2[store.Entry, error]) iter.Seq2[store.Entry, error] {
	return func(yield func(store.Entry, error) bool) {
		bad, err := j.Unreadable()
		for since := crm.Seq(0); err == nil; {
			for e, lost := range part(since) {
				if err = lost; err != nil {
					break
				}
				if since = e.Seq; !yield(e, nil) {
					return
				}
			}
			at := slices.IndexFunc(bad, func(u store.Unreadable) bool { return u.Seq > since })
			if err == nil || at < 0 {
				break
			}
			since, err = bad[at].Seq, nil
			if !yield(store.Entry{Seq: since, Withheld: true}, nil) {
				return
			}
		}
		if err != nil {
			yield(store.Entry{}, err)
		}
	}
}

// numbered returns the edit that goes by a number, 0 if that is not known.
func (b *branchNode) numbered(s crm.Seq) EditID {
	for e, seq := range b.seqs {
		if seq == s && e != 0 {
			return e
		}
	}
	return 0
}

// renumbered notes the new number and chain hash of a damaged edit, which cannot say
// itself which one it is.
func (b *branchNode) renumbered(e store.Entry) {
	for _, r := range b.w.record.Rots {
		if r.Edit == 0 || r.Disk.Node != b.id || b.seqs[r.Edit] == e.Seq {
			continue
		}
		if o, _, err := b.rep.Outcome(b.seqs[r.Edit]); err == nil && o.Seq == e.Seq {
			b.seqs[r.Edit], b.w.model.edits[e.Chain] = e.Seq, r.Edit
		}
	}
}
