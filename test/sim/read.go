package sim

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// readTimeout is how long a client waits for a read.
const readTimeout = 8 * time.Second

// A pendingRead is a read whose consistency requirement is not met yet.
type pendingRead struct {
	read           Read
	deadline       time.Duration
	requiredRev    crm.Rev // revision that a leader read must reach, once the leader has answered
	leaderAnswered bool
}

// startRead starts a read that waits up to readTimeout for its consistency requirement.
func (b *branchNode) startRead(consistency crm.Consistency) {
	p := &pendingRead{
		read:     Read{At: b.sim.scheduler.now, Disk: b.diskID, Consistency: consistency, MinRev: b.sim.latestSeenRev},
		deadline: b.sim.scheduler.now + readTimeout,
	}
	b.reads = append(b.reads, p)
	b.after(readTimeout, b.retryReads)
	if consistency.Level == crm.Leader {
		b.askLeader(p)
	}
	b.retryReads()
}

// askLeader asks which revision a linearizable read must reach. It is the event-driven equivalent of what
// replica.Read does with goroutines.
func (b *branchNode) askLeader(p *pendingRead) {
	if b.session == nil {
		return
	}
	b.session.Ask(syncproto.AskLeader, func(a *syncproto.Answer) {
		if a.Code == "" {
			p.requiredRev, p.leaderAnswered = a.Rev, true
		}
		b.after(0, b.retryReads)
	})
	b.sendDue()
}

// retryReads completes the pending reads that can be served now or have timed out.
func (b *branchNode) retryReads() {
	reads := b.reads
	b.reads = nil
	for _, p := range reads {
		if !b.tryRead(p) {
			b.reads = append(b.reads, p)
		}
	}
	b.observeStatus() // a read may be the first access to a corrupt record
}

// tryRead attempts the read and reports whether it is finished.
func (b *branchNode) tryRead(p *pendingRead) bool {
	consistency := p.read.Consistency
	if consistency.Level == crm.Leader {
		if !p.leaderAnswered || b.rep.Status().Cursor < p.requiredRev {
			return b.failIfExpired(p, crm.CodeStale)
		}
		consistency = crm.Consistency{}
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel() // do not block; the read is retried when the position changes
	read := &p.read
	var err error
	read.Freshness, err = b.rep.Read(ctx, consistency, func(r *store.Reader) error {
		return read.readAccounts(r, b)
	})
	if err != nil {
		b.sendDue() // the read may have found corruption that needs a repair
		return b.failIfExpired(p, readErrorCode(err))
	}
	read.At = b.sim.scheduler.now
	read.Corrupt = slices.ContainsFunc(b.unrepairedCorruptions(), func(c *Corruption) bool { return c.Missing })
	if consistency.Level == crm.Bounded {
		read.LowestMasterRev, read.ClockChanged = b.sim.lowestHeadAt(read.At-consistency.MaxStale), b.clockSetAt > read.At-consistency.MaxStale-readTimeout
	}
	b.sim.recordRead(*read)
	return true
}

// readErrorCode returns the error code of a non-blocking read. A read that would have had to wait counts
// as stale.
func readErrorCode(err error) crm.Code {
	if errors.Is(err, context.Canceled) {
		return crm.CodeStale
	}
	return crm.CodeOf(err)
}

func (b *branchNode) failIfExpired(p *pendingRead, code crm.Code) bool {
	if b.sim.scheduler.now < p.deadline {
		return false
	}
	p.read.Code = code
	b.sim.recordRead(p.read)
	return true
}

// readAccounts fills in Listed and Scanned by reading the accounts in both ways. It also records a screen
// of each listed account.
func (read *Read) readAccounts(r *store.Reader, b *branchNode) error {
	read.Listed, read.Scanned = nil, []crm.RecordID{}
	e := r.Schema().EntityByID(catalog.Account)
	list := query.List{Entity: e, Sort: []query.Key{{Field: e.Field("name")}}, Limit: 200}
	for {
		page, err := r.List(list)
		if err != nil {
			return err
		}
		for _, rec := range page.Records {
			read.Listed = append(read.Listed, rec.ID)
			b.sim.workload.recordScreen(b, r, rec)
		}
		if list.Cursor = page.Next; page.Next == "" {
			break
		}
	}
	for rec, err := range r.Scan(e) {
		if err != nil {
			return err
		}
		read.Scanned = append(read.Scanned, rec.ID)
	}
	slices.SortFunc(read.Scanned, compareIDs)
	return nil
}

// recordRead adds a read to the history.
func (sim *simulation) recordRead(read Read) {
	sim.history.Reads = append(sim.history.Reads, read)
	sim.trace.Addf(sim.scheduler.now, sim.history.diskName(read.Disk), "reads %s: rev %d, pending %d, %d accounts %s",
		read.Consistency.Level, read.Freshness.Rev, read.Freshness.Pending, len(read.Listed), read.Code)
	if read.Code == "" {
		sim.workload.sessionToken = read.Freshness.SessionToken
	}
	sim.check(onRead)
}

// lowestHeadAt returns the lowest revision of any master at the given time.
func (sim *simulation) lowestHeadAt(at time.Duration) crm.Rev {
	heads := map[crm.NodeID]crm.Rev{}
	for _, h := range sim.history.Heads {
		if h.At <= at && h.Timeline == sim.model.ID {
			heads[h.Master] = h.Rev
		}
	}
	if len(heads) < len(sim.masters) {
		return 0
	}
	head := sim.model.Head()
	for _, rev := range heads {
		head = min(head, rev)
	}
	return head
}
