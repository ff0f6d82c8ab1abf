package replica

import (
	"errors"
	"maps"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// maxRepairAttempts is the number of repair attempts per session: two for selected buckets, then one for
// the whole territory. Once the repair has been reported as failed, each session makes only one attempt.
const maxRepairAttempts = 3

// A repairTracker tracks the repair requests of one session. Each request is derived from the pending repairs
// stored in the base, so nothing is lost when a session ends.
//
//	pending ── buckets unknown ──> sums ── mismatches ──> buckets ── match ──> repaired
//	                                                         └── mismatch ──> retry, full resend, fail
type repairTracker struct {
	lastRequestNumber uint32                  // number of the last Repair frame; 0 if none was sent
	requested         buckets                 // the unanswered request; nil if there is none
	failedAttempts    map[crm.TerritoryID]int // failed attempts per territory
	// needsSums holds the territories whose bucket sums are needed after a failed attempt. Corruption found in
	// the meantime must not replace that request, because fetching only those buckets would fail again.
	needsSums map[crm.TerritoryID]bool
}

// resume returns the tracker for a new session, given that of the previous one. If parts of a repair are staged, the
// request is still unanswered, and the attempts before it still count.
func (rt repairTracker) resume(staged syncproto.Checkpoint) repairTracker {
	if len(staged.Repairs) == 0 {
		return repairTracker{}
	}
	rt.lastRequestNumber, rt.requested = 0, buckets{}
	for _, r := range staged.Repairs {
		rt.requested[r.Territory] = r.Buckets
	}
	return rt
}

// nextRepair returns the Repair frame to send now, or nil. None is sent during a timeline switch, which
// resends everything anyway. Buffered and staged items predate the request and are discarded. An error
// ends the session, because only a new session can request what is needed.
func (p *pull) nextRepair() (*syncproto.Repair, error) {
	pos, q := p.state.position(), &p.repairs
	if cause := p.repairer.baseCorruption(); cause != "" && pos.rev > 0 {
		message := "base.db is corrupt (" + cause + ") and will be fetched again"
		return nil, &crm.Error{Code: crm.CodeCorrupt, Op: "continue", Item: p.files.base.Path(), Message: message}
	}
	wants := q.bucketsToRequest(p.repairer.currentRepairs())
	if len(wants) == 0 || pos.rev == 0 || pos.isSwitching() || maps.Equal(wants, q.requested) {
		return nil, nil
	}
	p.discardPart()
	if len(wants) > syncproto.MaxTerritoryRepairs {
		p.cfg.Logger.Error("ALARM: the base differs from the masters in too many territories; fetching it again", "territories", len(wants))
		const cause = "too many territories differ to repair them individually; fetching the base again"
		return nil, errors.Join(&divergence{buckets: wants, cause: cause}, p.repairer.resetBase())
	}
	if err := p.repairer.discardStaged(); err != nil {
		return nil, err
	}
	q.lastRequestNumber++
	q.requested = wants
	return &syncproto.Repair{Number: q.lastRequestNumber, Cursor: pos.rev, Territories: wants.repairs()}, nil
}

// repairDue reports whether nextRepair would return a frame.
func (p *pull) repairDue() bool {
	wants, pos := p.repairs.bucketsToRequest(p.repairer.currentRepairs()), p.state.position()
	return len(wants) > 0 && pos.rev > 0 && !pos.isSwitching() && !maps.Equal(wants, p.repairs.requested)
}

// bucketsToRequest returns the buckets to request for the pending repairs.
func (rt *repairTracker) bucketsToRequest(list []pendingRepair) buckets {
	out := buckets{}
	for _, repair := range list {
		switch {
		case rt.failedAttempts[repair.territory] == maxRepairAttempts-1, rt.requested[repair.territory] == syncproto.AllBuckets():
			out[repair.territory] = syncproto.AllBuckets()
		case rt.needsSums[repair.territory]:
			out[repair.territory] = syncproto.BucketSet{}
		default:
			out[repair.territory] = repair.buckets
		}
	}
	return out
}

// handleResult processes the result of applying a final batch. A batch that was rolled back because of a
// divergence triggers a repair.
func (p *pull) handleResult(c *change, err error) error {
	d, diverged := errors.AsType[*divergence](err)
	switch {
	case diverged && (c.batch.From == 0 || p.state.position().isSwitching()):
		p.cfg.Logger.Error("ALARM: the bootstrapped base differs from the masters; bootstrapping again", "territories", d.territories(), "cause", d.cause)
		p.cfg.Metrics.digestMismatches.Add(float64(len(d.buckets)))
		p.cfg.Metrics.resync.WithLabelValues("bootstrap").Inc()
		return errors.Join(err, p.repairer.resetBase())
	case diverged:
		return p.handleRejectedBatch(d)
	case err != nil:
		return p.repairer.handleCorruption(err)
	}
	return p.checkRepaired()
}

// handleRejectedBatch schedules a repair for the divergence that rolled back a batch. The staged parts may be
// the cause, so no session resumes them.
func (p *pull) handleRejectedBatch(d *divergence) error {
	failed := p.repairs.recordFailures(d.buckets)
	if err := errors.Join(p.repairer.handleDivergence(d), p.repairer.discardStaged()); err != nil {
		return err
	}
	if len(failed) == 0 {
		return nil
	}
	return p.retryRepair(failed, d.cause)
}

// checkRepaired verifies that a committed batch completed the requested repairs.
func (p *pull) checkRepaired() error {
	requested := p.repairs.requested
	p.repairs.requested, p.repairs.needsSums = nil, nil
	unrepaired := buckets{}
	for _, repair := range p.repairer.currentRepairs() {
		// Buckets that were found after a request for sums have not been tried yet.
		if set, ok := requested[repair.territory]; ok && (!set.IsEmpty() || repair.buckets.IsEmpty()) {
			unrepaired[repair.territory] = repair.buckets
			p.repairs.countFailure(repair.territory)
		}
	}
	if len(unrepaired) == 0 {
		return nil
	}
	return p.retryRepair(unrepaired, "the master did not send the requested data")
}

// recordFailures counts a failed attempt for each territory whose requested buckets still differ, and
// returns those buckets.
func (rt *repairTracker) recordFailures(found buckets) buckets {
	failed := buckets{}
	rt.needsSums = nil
	for t := range found {
		if set := rt.requested[t]; !set.IsEmpty() {
			failed[t] = set
			rt.countFailure(t)
		}
	}
	rt.requested = nil
	return failed
}

// countFailure records a failed repair attempt for a territory.
func (rt *repairTracker) countFailure(t crm.TerritoryID) {
	if rt.failedAttempts == nil {
		rt.failedAttempts = map[crm.TerritoryID]int{}
	}
	if rt.needsSums == nil {
		rt.needsSums = map[crm.TerritoryID]bool{}
	}
	rt.failedAttempts[t]++
	rt.needsSums[t] = true
}

// retryRepair schedules a request for the bucket sums of the failed territories, or gives up after too
// many attempts.
func (p *pull) retryRepair(failed buckets, cause string) error {
	exhausted := &divergence{buckets: buckets{}, cause: cause, byDigest: true}
	for _, repair := range p.repairer.currentRepairs() {
		if n := p.repairs.failedAttempts[repair.territory]; n >= maxRepairAttempts || repair.stuck && n > 0 {
			exhausted.buckets[repair.territory] = repair.buckets
		}
	}
	if len(exhausted.buckets) > 0 {
		return p.repairer.handleFailedRepair(exhausted)
	}
	return p.repairer.updatePendingRepairs(func(list []pendingRepair) []pendingRepair {
		for i := range list {
			if _, ok := failed[list[i].territory]; ok {
				list[i].buckets = syncproto.BucketSet{}
			}
		}
		return list
	})
}
