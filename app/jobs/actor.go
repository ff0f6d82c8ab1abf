package jobs

import (
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// An actorNode reads and writes as the user of a job.
type actorNode struct {
	app   *app.App
	actor string
}

func (j *Jobs) nodeFor(actor string) actorNode { return actorNode{j.cfg.App, actor} }

func (n actorNode) caller() app.Caller { return app.Caller{Actor: n.actor, Channel: app.Job} }

func (n actorNode) Read(ctx context.Context, consistency crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error) {
	return n.app.Read(ctx, n.caller(), consistency, func(rd *store.Reader) error {
		if len(rd.Schema().Entities) == 0 {
			return &crm.Error{Code: crm.CodeForbidden, Item: n.actor, Message: "this user no longer has access to any records; have another user resume the job, or ask an administrator"}
		}
		return fn(rd)
	})
}

func (n actorNode) Commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	return n.app.Commit(ctx, n.caller(), req)
}

func (n actorNode) Await(ctx context.Context, seq crm.Seq) (crm.Outcome, error) {
	return n.app.Await(ctx, seq)
}
