package syncserver

import (
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

const (
	minPacedOps = 100
	pausePerOp  = time.Millisecond
	maxPause    = 10 * time.Second
)

// A pacer spaces the batches for a replica that is uploading a backlog. The replica may decide all its pending edits
// again after each final batch, so one batch per push would make the cost of the upload quadratic. A pacer is safe for
// concurrent use.
type pacer struct {
	mu         sync.Mutex
	backlogEnd crm.Seq // the end of the outbox when it last did not fit in a push
	opsPerEdit int     // the average of the last push, as an estimate for the edits that follow
}

// recordPush records a push whose mutations have the given total of ops.
func (p *pacer) recordPush(push *syncproto.Push, ops int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.opsPerEdit = max(1, ops/max(1, len(push.Mutations)))
	if push.Remaining > 0 {
		p.backlogEnd = outboxEnd(push.First, push.Mutations, push.Remaining)
	}
}

// pause returns the time after a batch that confirms the edits up to decided: pausePerOp for each remaining op,
// up to maxPause. It is 0 unless more than minPacedOps remain.
func (p *pacer) pause(decided crm.Seq) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	edits := min(p.backlogEnd-min(decided, p.backlogEnd), crm.Seq(maxPause/pausePerOp))
	if ops := int(edits) * p.opsPerEdit; ops > minPacedOps {
		return min(time.Duration(ops)*pausePerOp, maxPause)
	}
	return 0
}
