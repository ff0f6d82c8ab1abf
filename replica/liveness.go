package replica

import (
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/syncproto"
	serving "github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// livenessTimeout limits how long Liveness waits for the masters.
const livenessTimeout = 2 * time.Second

// Liveness asks a master which nodes are in contact with the cluster. A replica learns this only on request,
// so that it causes no idle traffic. If no master answers within 2 s, the result has only the contacts from
// earlier answers, and every node's reachability is unknown.
func (r *Replica) Liveness(ctx context.Context) serving.Liveness {
	ctx, cancel := context.WithTimeout(ctx, livenessTimeout)
	defer cancel()
	if s := r.state.currentLink().session; s != nil {
		askedAt := r.cfg.Now()
		if a, err := s.ask(ctx, syncproto.AskContacts); err == nil {
			l := serving.LivenessOf(a, askedAt)
			r.lastContacts.Merge(l)
			return l
		}
	}
	return serving.Liveness{LastContact: r.lastContacts.All()}
}
