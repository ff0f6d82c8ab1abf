package syncserver

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// maxUnapplied is how many items and outcomes of final batches a replica may have outstanding before the
// feed pauses. Changes committed during the pause are coalesced into one batch, so a slow replica rewrites
// pages and rebases its pending edits less often.
const maxUnapplied = 2000

// unappliedBatches tracks the batches that a replica was sent and has not applied yet.
type unappliedBatches struct {
	batches []sentBatch
	size    int // total items and outcomes
}

type sentBatch struct {
	to   crm.Rev
	size int
}

// atLimit reports whether the feed must pause: maxUnapplied is reached, and at least one batch is queued
// behind the one being applied.
func (u *unappliedBatches) atLimit() bool { return u.size >= maxUnapplied && len(u.batches) >= 2 }

// recordSent records a batch. Non-final batches are ignored, because the replica reports only final ones.
func (u *unappliedBatches) recordSent(b *syncproto.Batch) {
	if !b.Final {
		return
	}
	n := len(b.Items) + len(b.Outcomes)
	u.batches = append(u.batches, sentBatch{b.To, n})
	u.size += n
}

// dropApplied drops the batches up to the replica's reported cursor.
func (u *unappliedBatches) dropApplied(rev crm.Rev) {
	for len(u.batches) > 0 && u.batches[0].to <= rev {
		u.size -= u.batches[0].size
		u.batches = u.batches[1:]
	}
}
