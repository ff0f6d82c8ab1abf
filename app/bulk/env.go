package bulk

import (
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// An env is the node as the parts of [Jobs] see it. It does not change after Open.
type env struct {
	cfg         Config
	trustedNode app.Node // not scoped to a user; for bookkeeping
}

// position returns the node's current position, including the sequence number of its newest edit.
func (e *env) position(ctx context.Context) (crm.SessionToken, error) {
	f, err := e.trustedNode.Read(ctx, crm.Consistency{Level: crm.Local}, func(*store.Reader) error { return nil })
	return f.SessionToken, err
}

func (e *env) readLocal(ctx context.Context, fn func(*store.Reader) error) error {
	_, err := e.trustedNode.Read(ctx, crm.Consistency{Level: crm.Local}, fn)
	return err
}

func (e *env) nodeFor(actor string) actorNode { return actorNode{app: e.cfg.App, actor: actor} }
