package syncserver

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A packer fills one batch from one transaction.
type packer struct {
	*Feed
	tx    *store.Tx
	batch *syncproto.Batch
	left  int // bytes
}

// outcomes lists what became of the replica's Mutations since the Cursor, where
// that is more than acceptance. If that does not fit, the batch becomes a part
// without records.
func (p *packer) outcomes() error {
	for o, err := range p.tx.Outcomes(p.node, max(p.decided, p.noted)) {
		if err != nil {
			return err
		}
		if o.Rev <= p.cursor || o.Rev > p.batch.To { // a relay that catches up has later ones already
			continue
		}
		if !p.tell(o) {
			p.cut(p.upto)
			return nil
		}
	}
	return nil
}

// tell adds an outcome if there is room, which there is for one.
func (p *packer) tell(o crm.Outcome) bool {
	if p.left -= syncproto.OutcomeSize(o); p.left < 0 && len(p.batch.Outcomes) > 0 {
		return false
	}
	p.left = max(p.left, 0)
	p.batch.Outcomes = append(p.batch.Outcomes, o)
	return true
}

// items adds changed records in order of the feed. If they do not fit, the batch
// becomes a part.
func (p *packer) items() error {
	m, err := p.merge()
	if err != nil {
		return err
	}
	defer m.stop()
	for m.more() {
		at, entry := m.head()
		it, ok, err := p.item(at.territory, entry)
		if err != nil {
			return err
		}
		if ok {
			if p.left -= it.Size(); p.left < 0 && len(p.batch.Items) > 0 {
				p.cut(at.rev - 1)
				return nil
			}
			p.batch.Items = append(p.batch.Items, it)
		}
		p.Feed.digests[at.territory] = true
		p.advance(at)
		if err := m.next(); err != nil {
			return err
		}
	}
	return nil
}

// advance notes that everything up to at has been sent.
func (p *packer) advance(at place) {
	for _, w := range p.ways {
		if w.at.compare(at) < 0 {
			w.at = at
		}
	}
}

// cut makes the batch a part, with which all records up to a Rev were sent. What
// a part cannot say waits for the final one.
func (p *packer) cut(upto crm.Rev) {
	p.batch.Final, p.batch.Upto, p.batch.Nodes, p.batch.Trimmed = false, upto, nil, 0
}

// item returns what the replica must be told of an entry; ok is false if that
// is nothing.
func (p *packer) item(t crm.TerritoryID, entry store.FeedEntry) (it syncproto.Item, ok bool, err error) {
	w := p.ways[t]
	below, mends := entry.Rev <= p.cursor && !w.mend.IsEmpty(), w.mend.Has(p.tx.BucketOf(entry.ID))
	if below && (entry.Left || !mends) {
		return it, false, nil
	}
	r, err := p.tx.Record(entry.Entity, entry.ID)
	if err != nil {
		return it, false, err
	}
	it = syncproto.Item{Kind: syncproto.ItemRecord, Entity: entry.Entity, ID: entry.ID}
	switch {
	case entry.Left:
		if entry.Rev <= w.skip || r != nil && p.told(r) && !p.circle.relays {
			return it, false, nil // never sent, or its new territory's feed had it
		}
		it.Kind, it.Rev = syncproto.ItemLeft, entry.Rev
		it.Territory = t
		return it, true, nil
	case r == nil:
		return it, false, &crm.Error{Code: crm.CodeCorrupt, Op: "read feed", Item: entry.ID.String(), Message: "the feed names a record that is not there; run `tradepost check`"}
	case r.Deleted:
		if entry.Rev <= w.skip || below {
			return it, false, nil
		}
		it.Kind = syncproto.ItemDeleted
	}
	// A tombstone is in no digest, so it goes whole: it must not be made of what a
	// replica holds and nobody can compare any more.
	if !w.whole && !mends && !r.Deleted {
		r, it.Partial = syncproto.Delta(r, p.cursor)
	}
	it.Body = crm.AppendRecord(nil, r)
	return it, true, nil
}

// told reports whether the feed of its territory has told the replica what became
// of r. That it is going to is not enough: the territory may be lost before.
func (p *packer) told(r *crm.Record) bool {
	w := p.ways[r.Territory]
	return w != nil && !(r.Deleted && r.Stamp.Rev <= w.skip) && place{r.Stamp.Rev, r.Entity, r.ID, r.Territory}.compare(w.at) <= 0
}

// digests adds those of the territories that changed since they were last sent.
func (p *packer) digests() error {
	for _, t := range sortedKeys(p.Feed.digests) {
		if p.ways[t] == nil {
			continue
		}
		d, err := p.tx.Digest(t)
		if err != nil {
			return err
		}
		sum := syncproto.TerritoryDigest{Territory: t}
		copy(sum.Sum[:], d[:])
		p.batch.Digests = append(p.batch.Digests, sum)
	}
	return nil
}

// sums adds the bucket sums that a Repair wants, of the territories granted.
func (p *packer) sums() error {
	for _, t := range sortedKeys(p.wants) {
		if !p.wants[t].IsEmpty() || p.ways[t] == nil {
			continue
		}
		buckets, err := p.tx.Buckets(t)
		if err != nil {
			return err
		}
		p.batch.Sums = append(p.batch.Sums, *syncproto.SumsOf(t, buckets))
	}
	return nil
}
