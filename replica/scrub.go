package replica

import (
	"cmp"
	"context"

	"github.com/tradepost-crm/tradepost/store"
)

// ScrubBase runs one step of the background verification of the base. It resumes at the position from
// (nil to start a pass), and budget limits its work as in [store.DB.Scrub]. It returns the position for the
// next step (nil when the pass is complete) and the number of findings. Corrupt records in a territory are
// fetched again from a master, a corrupt tombstone is dropped, and any other corruption triggers a new
// bootstrap.
func (r *Replica) ScrubBase(ctx context.Context, from []byte, budget int) (next []byte, n int, err error) {
	next, findings, err := r.files.base.Scrub(ctx, from, budget)
	if len(findings) == 0 {
		return next, 0, err
	}
	r.cfg.Metrics.corruption.WithLabelValues("base").Add(float64(len(findings)))
	for _, f := range findings {
		switch {
		case f.Territory != 0 || f.Bucket == "stage": // repaired below, or, for staged items, handled when the catch-up completes
		case f.Record != store.RecordKey{}:
			if repairErr := r.repairer.dropCorruptRecord(f.Record, "scrub: "+f.Detail); repairErr != nil {
				return from, len(findings), repairErr
			}
		default:
			r.repairer.markBaseCorrupt("scrub: " + f.String())
		}
	}
	if repairErr := r.repairer.scheduleBucketRepair(findings); repairErr != nil {
		return from, len(findings), repairErr
	}
	return next, len(findings), err
}

// scheduleBucketRepair schedules a repair of the digest buckets that the findings name. It ignores
// findings that belong to no territory.
func (rp *repairer) scheduleBucketRepair(list []store.Finding) error {
	div := &divergence{buckets: buckets{}}
	for _, f := range list {
		if f.Territory != 0 {
			div.buckets.addBucket(f.Territory, f.DigestBucket)
			div.cause = cmp.Or(div.cause, f.String())
		}
	}
	if len(div.buckets) == 0 {
		return nil
	}
	return rp.handleDivergence(div)
}

// ScrubJournal is like ScrubBase for the journal. After a finding, the node rejects edits until a scrub of
// the entire journal finds nothing.
func (r *Replica) ScrubJournal(ctx context.Context, from []byte, budget int) (next []byte, n int, err error) {
	next, findings, err := r.files.journal.Scrub(ctx, from, budget)
	if from == nil {
		r.scrubFindings = 0
	}
	r.scrubFindings += len(findings)
	if len(findings) > 0 {
		r.cfg.Metrics.corruption.WithLabelValues("journal").Add(float64(len(findings)))
		r.repairer.markJournalCorrupt("scrub: " + findings[0].String())
	}
	if next == nil && err == nil && r.scrubFindings == 0 {
		r.repairer.markJournalHealthy()
		if r.files.isOverlayStale() {
			err = r.outbox.reconcile()
		}
	}
	return next, len(findings), err
}
