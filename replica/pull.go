package replica

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// An applier holds what applying the feed needs and outlasts a session. Each session has a pull, which turns its
// batches into changes.
type applier struct {
	cfg                  *Config
	files                *files
	state                *state
	repairer             *repairer
	outbox               *outbox
	copies               *copyStore
	clock                *syncproto.Clock
	subscribers          *store.Subscribers
	wake                 wakeups
	disconnectDownstream func(reason string)
}

// defaultPartItems is the default of Config.PartItems. Each item uses about 2 KB of memory until its
// transaction ends. Larger parts share fsyncs.
const defaultPartItems = 20_000

// maxPartBytes limits the size of a part in bytes, because records may be large.
const maxPartBytes = 16 << 20

// stageInterval is how often buffered batches are written while more arrive. A power cut loses no more than what the
// link carries in this time.
const stageInterval = time.Second

// A pull applies the feed of one session. It is not safe for concurrent use.
type pull struct {
	*applier

	protocolVersion  uint16 // protocol version from the Welcome
	repairs          repairTracker
	tracksDownstream bool               // this session has started to carry downstream node state
	part             []syncproto.Item   // buffered items of non-final batches
	batches          []*syncproto.Batch // the batches added to part
	writtenAt        time.Time          // when a part or a final batch was last written
	handled          atomic.Uint64      // batches handled; the sender reads it concurrently
	quiet            atomic.Bool        // the last batch was quiet; the sender reads it concurrently
	progressed       bool               // items were written
	partBytes        int                // size of part in bytes
	fullTerritories  []crm.TerritoryID
	resentBuckets    buckets
	outcomes         []crm.Outcome
}

// handleBatch processes a batch and has it acknowledged. An error ends the session.
func (p *pull) handleBatch(b *syncproto.Batch) error {
	p.quiet.Store(b.Quiet)
	if err := p.accept(b); err != nil {
		p.discardPart()
		return err
	}
	if !b.Quiet {
		p.handled.Add(1)
	}
	notify(p.wake.send)
	return nil
}

// accept buffers a batch, and writes the buffered part when it is due or the batch is final.
func (p *pull) accept(b *syncproto.Batch) error {
	pos := p.state.position()
	switch {
	case b.Repair != p.repairs.lastRequestNumber:
		return nil // sent before the master received the repair request
	case b.Timeline != pos.timeline:
		return badBatch("the batch has timeline %d, but this node has %d", b.Timeline, pos.timeline)
	case b.From != pos.rev:
		return badBatch("the batch starts at revision %d, but the cursor is %d", b.From, pos.rev)
	}
	if err := p.validateBatch(b, pos); err != nil {
		return err
	}
	if b.To < pos.targetRev {
		// This upstream is behind the one that sent the staged parts. Resuming could miss changes between their
		// two revisions.
		message := fmt.Sprintf("the upstream is at revision %d, behind the staged revision %d", b.To, pos.targetRev)
		return &crm.Error{Code: crm.CodeStale, Op: "resume catch-up", Message: message}
	}
	if err := p.checkResumable(b); err != nil {
		return err
	}
	if b.Final && b.From == 0 && pos.hasStaged() {
		// The items of a part are loaded in bulk, which is cheaper than writing them with the final batch.
		if err := p.stage(); err != nil {
			return err
		}
	}
	p.add(b)
	if !b.Final {
		if len(p.part) < p.cfg.PartItems && p.partBytes < maxPartBytes && p.cfg.Now().Sub(p.writtenAt).Abs() < stageInterval {
			return nil
		}
		return p.stage()
	}
	c := p.takeChange()
	err := c.finish()
	if err == nil {
		p.recordWritten(c)
	}
	p.tracksDownstream = c.tracksDownstream
	if errors.Is(err, errDownstreamStateMissing) {
		return p.resyncDownstream(err)
	}
	return p.handleResult(c, err)
}

// stage writes the buffered part, if there is one.
func (p *pull) stage() error {
	if len(p.batches) == 0 {
		return nil
	}
	c := p.takeChange()
	if err := c.writePart(); err != nil {
		return err
	}
	p.recordWritten(c)
	return nil
}

// recordWritten records the progress of a change that is on disk.
func (p *pull) recordWritten(c *change) {
	moved := len(c.items)+len(c.outcomes) > 0
	p.writtenAt, p.progressed = p.cfg.Now(), p.progressed || moved
	p.state.updateTransfer(func(t *transferLog) {
		t.RecordsLeft, t.RecordsReceived = int(c.batch.Remaining), t.RecordsReceived+int64(len(c.items))
		if moved {
			t.ProgressAt = p.writtenAt
		}
	})
}

// takeChange empties the buffered part and returns it as a change.
func (p *pull) takeChange() *change {
	defer p.discardPart()
	return &change{
		applier:          p.applier,
		batches:          p.batches,
		batch:            p.batches[len(p.batches)-1],
		items:            p.part,
		fullTerritories:  p.fullTerritories,
		resentBuckets:    p.resentBuckets,
		outcomes:         p.outcomes,
		requestedBuckets: p.repairs.requested,
		protocolVersion:  p.protocolVersion,
		tracksDownstream: p.tracksDownstream,
	}
}

func (p *pull) add(b *syncproto.Batch) {
	p.batches = append(p.batches, b)
	p.part = append(p.part, b.Items...)
	for i := range b.Items {
		p.partBytes += b.Items[i].Size()
	}
	p.outcomes = append(p.outcomes, b.Outcomes...)
	for _, o := range b.Outcomes {
		p.partBytes += syncproto.OutcomeSize(o)
	}
	p.fullTerritories = slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.fullTerritories, b.FullTerritories))))
	for _, w := range b.Buckets {
		if p.resentBuckets == nil {
			p.resentBuckets = buckets{}
		}
		p.resentBuckets.add(w.Territory, w.Set)
	}
}

// discardPart discards the buffered part.
func (p *pull) discardPart() {
	p.part, p.batches, p.partBytes, p.fullTerritories, p.resentBuckets, p.outcomes = nil, nil, 0, nil, nil, nil
}

func badBatch(format string, args ...any) error {
	return &crm.Error{Code: syncproto.CodeFrame, Op: "apply batch", Message: fmt.Sprintf(format, args...)}
}
