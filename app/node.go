package app

import (
	"context"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A Node is a replica, a relay or a master. All of them implement the same contract.
type Node interface {
	// Commit commits an edit. When it returns nil, the edit is durable and readable at this node. An error
	// means that nothing changed, except that after crm.CodeTimeout or crm.CodeUnsynced the outcome is
	// unknown. The request's idempotency key is stored atomically with the edit; if an earlier edit already
	// used it, the error has crm.CodeKeyInUse.
	Commit(ctx context.Context, req crm.Request) (crm.Receipt, error)
	// Recall looks up an idempotency key. It returns nil unless the key's edit is durable and readable at this
	// node. If catchUp is set, a master first tries to catch up with the leader.
	Recall(ctx context.Context, id crm.KeyID, catchUp bool) (*crm.IdempotencyEntry, error)
	// Try returns what Commit would do now, without document numbers. It changes nothing.
	Try(ctx context.Context, req crm.Request) (crm.Decision, error)
	// Await returns the outcome of an edit of this node once the masters have decided it and
	// the result is readable here.
	Await(ctx context.Context, seq crm.Seq) (crm.Outcome, error)
	// Read calls fn once with data at the given consistency level, and returns the freshness of that data. The
	// Reader is valid until fn returns.
	Read(ctx context.Context, consistency crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error)
	// Subscribe returns the changes from now on. The channel is closed when ctx ends, or
	// earlier if the receiver is too slow, in which case changes were dropped.
	Subscribe(ctx context.Context) <-chan crm.Change
	// Ready returns nil if the node can serve, or the reason why it cannot.
	Ready() error
}
