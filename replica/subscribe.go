package replica

import (
	"context"

	"github.com/tradepost-crm/tradepost/crm"
)

// Subscribe returns a channel of future changes, each delivered once it is readable. It delivers both
// local edits, whose revision is crm.Pending, and changes that the masters have committed. See
// [store.Subscribers] for when the channel is closed.
// A bootstrap, or a territory that is sent in full, may add records without a notification.
func (r *Replica) Subscribe(ctx context.Context) <-chan crm.Change {
	return r.subscribers.Subscribe(ctx)
}
