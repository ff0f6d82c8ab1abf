package syncserver

import (
	"time"

	"github.com/tradepost-crm/tradepost/internal/flow"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// maxUnapplied is how many items and outcomes of final batches a replica may have outstanding before the
// feed pauses. Changes committed during the pause are coalesced into one batch, so a slow replica rewrites
// pages and rebases its pending edits less often.
const maxUnapplied = 2000

// A batchWindow tracks the batches that a replica has not acknowledged, and pauses the feed while the replica's link
// or disk is busy with them.
type batchWindow struct {
	link      flow.Window
	batches   []sentBatch // oldest first
	acked     uint64      // batches acknowledged in this session
	unapplied int         // sum of sentBatch.changes
}

type sentBatch struct {
	bytes   int
	changes int // items and outcomes of a final batch; 0 for any other
}

// isFull reports whether the feed must pause. For the sake of the disk, it does so only if at least one batch is
// queued behind the one being applied.
func (w *batchWindow) isFull() bool {
	return !w.link.Open() || w.unapplied >= maxUnapplied && len(w.batches) >= 2
}

func (w *batchWindow) recordSent(b *syncproto.Batch, now time.Time) {
	sent := sentBatch{bytes: b.Size()}
	if b.Final {
		sent.changes = len(b.Items) + len(b.Outcomes)
	}
	w.batches, w.unapplied = append(w.batches, sent), w.unapplied+sent.changes
	w.link.Sent(sent.bytes, now)
}

// recordAcked records that the replica has processed the first n batches of the session.
func (w *batchWindow) recordAcked(n uint64, now time.Time) {
	for ; w.acked < n && len(w.batches) > 0; w.acked++ {
		w.link.Acked(w.batches[0].bytes, now)
		w.batches, w.unapplied = w.batches[1:], w.unapplied-w.batches[0].changes
	}
}
