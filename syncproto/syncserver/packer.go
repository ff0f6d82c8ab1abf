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
	remaining int                // remaining space, in bytes
	reached   syncproto.Position // the last feed entry handled; territoryFeed.sentUpTo catches up when addItems returns
}

// fill adds as much as fits, and completes the batch as a final or non-final one.
func (p *packer) fill(m *Membership) error {
	addNodeStates := func() error { return p.addNodeStates(m) }
	for _, add := range []func() error{addNodeStates, p.addOwnOutcomes, p.addItems, p.addDigests, p.addBucketSums} {
		if err := add(); err != nil {
			return err
		}
		if !p.batch.Final {
			return p.addProgress()
		}
	}
	return nil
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
			p.makeNonFinal()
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
		it, ok, err := p.item(at.Territory, entry)
		if err != nil {
			return err
		}
		if ok {
			if p.remaining -= it.Size(); p.remaining < 0 && len(p.batch.Items) > 0 {
				p.makeNonFinal()
				return nil
			}
			p.batch.Items = append(p.batch.Items, it)
		}
		p.Feed.pendingDigests[at.Territory] = true
		p.reached = at
		if err := m.next(); err != nil {
			return err
		}
	}
	return nil
}

// markSentUpTo records that everything up to the given position has been sent, in all territories.
func (p *packer) markSentUpTo(at syncproto.Position) {
	for _, state := range p.territories {
		if state.sentUpTo.Compare(at) < 0 {
			state.sentUpTo = at
		}
	}
}

// makeNonFinal makes the batch non-final, and clears the fields that only a final batch may carry.
func (p *packer) makeNonFinal() {
	p.batch.Final, p.batch.Nodes, p.batch.TrimmedRev = false, nil, 0
}

// addProgress adds how far a non-final batch reaches, and how many items follow it.
func (p *packer) addProgress() (err error) {
	p.batch.Upto = syncproto.EndOfRev(p.batch.To)
	for _, state := range p.territories {
		if state.sentUpTo.Compare(p.batch.Upto) < 0 {
			p.batch.Upto = state.sentUpTo
		}
	}
	if p.itemsLeft -= len(p.batch.Items); p.itemsLeft <= 0 { // counting reads the whole index, so it is done rarely
		p.itemsLeft, err = p.countUnsent()
	}
	p.batch.Remaining = uint32(p.itemsLeft)
	return err
}

// countUnsent returns the number of feed entries that are still to be sent.
func (p *packer) countUnsent() (n int, err error) {
	for t, state := range p.territories {
		for entry, err := range p.tx.Feed(t, state.sentUpTo.CompleteRev()) {
			if err != nil {
				return 0, err
			}
			if p.needs(state, entry) && positionOf(t, entry).Compare(state.sentUpTo) > 0 {
				n++
			}
		}
	}
	return n, nil
}

// needs reports whether the replica may need a feed entry, without reading its record.
func (p *packer) needs(state *territoryFeed, entry store.FeedEntry) bool {
	removal := entry.MovedOut || entry.Deleted
	if entry.Rev <= p.cursor && !state.repairBuckets.IsEmpty() {
		return !removal && state.repairBuckets.Has(p.tx.BucketOf(entry.ID))
	}
	return !removal || entry.Rev > state.skipRemovalsUpTo
}

// item returns the item to send for a feed entry; ok is false if the replica does not need one.
func (p *packer) item(t crm.TerritoryID, entry store.FeedEntry) (it syncproto.Item, ok bool, err error) {
	state := p.territories[t]
	if !p.needs(state, entry) {
		return it, false, nil
	}
	it = syncproto.Item{Kind: syncproto.ItemRecord, Entity: entry.Entity, ID: entry.ID}
	if !entry.MovedOut { // a live record that the replica lacks is sent as it is stored
		it.Body, err = p.tx.EncodedRecord(entry.Entity, entry.ID)
		if err != nil || it.Body != nil && (state.sendInFull || crm.EncodedEntered(it.Body) > p.cursor) {
			return it, err == nil, err
		}
	}
	r, err := p.tx.Record(entry.Entity, entry.ID)
	if err != nil {
		return it, false, err
	}
	switch {
	case entry.MovedOut:
		if r != nil && p.alreadySent(r) && !p.downstream.isRelay {
			return it, false, nil // its new territory's feed already covered the record
		}
		it.Kind, it.Rev = syncproto.ItemLeft, entry.Rev
		it.Territory = t
		return it, true, nil
	case r == nil:
		return it, false, &crm.Error{Code: crm.CodeCorrupt, Op: "read feed", Item: entry.ID.String(),
			Message: "the feed refers to a missing record; run `tradepost node check`"}
	case r.Deleted:
		it.Kind = syncproto.ItemDeleted
	}
	// Always send tombstones in full. Digests do not cover them, so a tombstone merged with the replica's
	// corrupt data would go undetected.
	if !state.sendInFull && !state.repairBuckets.Has(p.tx.BucketOf(entry.ID)) && !r.Deleted {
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
	at := syncproto.Position{Rev: r.Stamp.Rev, Entity: r.Entity, ID: r.ID, Territory: r.Territory}
	return at.Compare(state.sentUpTo) <= 0 || at.Compare(p.reached) <= 0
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
