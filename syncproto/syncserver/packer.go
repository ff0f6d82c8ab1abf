package syncserver

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A packer fills one batch from one transaction.
type packer struct {
	*Feed
	tx        *store.Tx
	batch     *syncproto.Batch
	remaining int      // remaining space, in bytes
	reached   position // the last feed entry handled; territoryFeed.sentUpTo catches up when addItems returns
}

// addOwnOutcomes adds the outcomes of the replica's mutations since the cursor, except for mutations that
// were simply accepted. If they do not fit, the batch becomes a non-final batch without records.
func (p *packer) addOwnOutcomes() error {
	for o, err := range p.tx.Outcomes(p.node, max(p.sentDecidedSeq, p.sentOutcomeSeq)) {
		if err != nil {
			return err
		}
		if o.Rev <= p.cursor || o.Rev > p.batch.To { // a relay that is catching up already has outcomes after To
			continue
		}
		if !p.addOutcome(o) {
			p.makeNonFinal(p.upto)
			return nil
		}
	}
	return nil
}

// addOutcome adds an outcome if it fits. The first one always fits.
func (p *packer) addOutcome(o crm.Outcome) bool {
	if p.remaining -= syncproto.OutcomeSize(o); p.remaining < 0 && len(p.batch.Outcomes) > 0 {
		return false
	}
	p.remaining = max(p.remaining, 0)
	p.batch.Outcomes = append(p.batch.Outcomes, o)
	return true
}

// addItems adds changed records in feed order. If they do not all fit, the batch becomes non-final.
func (p *packer) addItems() error {
	m, err := p.newMerger()
	if err != nil {
		return err
	}
	defer m.stop()
	defer func() { p.markSentUpTo(p.reached) }()
	for m.more() {
		at, entry := m.head()
		it, ok, err := p.item(at.territory, entry)
		if err != nil {
			return err
		}
		if ok {
			if p.remaining -= it.Size(); p.remaining < 0 && len(p.batch.Items) > 0 {
				p.makeNonFinal(at.rev - 1)
				return nil
			}
			p.batch.Items = append(p.batch.Items, it)
		}
		p.Feed.pendingDigests[at.territory] = true
		p.reached = at
		if err := m.next(); err != nil {
			return err
		}
	}
	return nil
}

// markSentUpTo records that everything up to the given position has been sent, in all territories.
func (p *packer) markSentUpTo(at position) {
	for _, state := range p.territories {
		if state.sentUpTo.compare(at) < 0 {
			state.sentUpTo = at
		}
	}
}

// makeNonFinal makes the batch non-final, covering all records up to the revision upto. It clears the
// fields that only a final batch may carry.
func (p *packer) makeNonFinal(upto crm.Rev) {
	p.batch.Final, p.batch.Upto, p.batch.Nodes, p.batch.TrimmedRev = false, upto, nil, 0
}

// item returns the item to send for a feed entry; ok is false if the replica does not need one.
func (p *packer) item(t crm.TerritoryID, entry store.FeedEntry) (it syncproto.Item, ok bool, err error) {
	state := p.territories[t]
	beforeCursor, repairing := entry.Rev <= p.cursor && !state.repairBuckets.IsEmpty(), state.repairBuckets.Has(p.tx.BucketOf(entry.ID))
	if beforeCursor && (entry.MovedOut || !repairing) {
		return it, false, nil
	}
	it = syncproto.Item{Kind: syncproto.ItemRecord, Entity: entry.Entity, ID: entry.ID}
	if state.sendInFull && !entry.MovedOut { // a live record is sent as it is stored
		if it.Body, err = p.tx.EncodedRecord(entry.Entity, entry.ID); it.Body != nil || err != nil {
			return it, err == nil, err
		}
	}
	r, err := p.tx.Record(entry.Entity, entry.ID)
	if err != nil {
		return it, false, err
	}
	switch {
	case entry.MovedOut:
		if entry.Rev <= state.skipRemovalsUpTo || r != nil && p.alreadySent(r) && !p.downstream.isRelay {
			return it, false, nil // the record was never sent, or its new territory's feed already covered it
		}
		it.Kind, it.Rev = syncproto.ItemLeft, entry.Rev
		it.Territory = t
		return it, true, nil
	case r == nil:
		return it, false, &crm.Error{Code: crm.CodeCorrupt, Op: "read feed", Item: entry.ID.String(), Message: "the feed refers to a missing record; run `tradepost node check`"}
	case r.Deleted:
		if entry.Rev <= state.skipRemovalsUpTo || beforeCursor {
			return it, false, nil
		}
		it.Kind = syncproto.ItemDeleted
	}
	// Always send tombstones in full. Digests do not cover them, so a tombstone merged with the replica's
	// corrupt data would go undetected.
	if !state.sendInFull && !repairing && !r.Deleted {
		r, it.Partial = syncproto.Delta(r, p.cursor)
	}
	it.Body = crm.AppendRecord(nil, r)
	return it, true, nil
}

// alreadySent reports whether the feed of r's territory has already sent r's current state. It is not
// enough that the feed will send it later, because the grant may be revoked first.
func (p *packer) alreadySent(r *crm.Record) bool {
	state := p.territories[r.Territory]
	if state == nil || r.Deleted && r.Stamp.Rev <= state.skipRemovalsUpTo {
		return false
	}
	at := position{r.Stamp.Rev, r.Entity, r.ID, r.Territory}
	return at.compare(state.sentUpTo) <= 0 || at.compare(p.reached) <= 0
}

// addDigests adds the digests of the territories that changed since their digest was last sent.
func (p *packer) addDigests() error {
	for _, t := range sortedKeys(p.Feed.pendingDigests) {
		if p.territories[t] == nil {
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

// addBucketSums adds the bucket sums that a Repair requested, for granted territories only.
func (p *packer) addBucketSums() error {
	for _, t := range sortedKeys(p.repairRequests) {
		if !p.repairRequests[t].IsEmpty() || p.territories[t] == nil {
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
