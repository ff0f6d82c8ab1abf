package bulk

import (
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// An actorNode reads and writes as the user of a job.
type actorNode struct {
	app   *app.App
	actor string
	zone  *time.Location // nil: the user's time zone

	cluster *cluster // if not nil, edits are conditional on lease
	lease   lease

	onSubmit func(crm.Seq) // if not nil, called for each edit, even if its outcome is unknown
}

// nodeOf returns the node through which a running job makes its edits.
func (rn *runner) nodeOf(entry *jobEntry) actorNode {
	rn.table.mu.Lock()
	defer rn.table.mu.Unlock()
	onSubmit := func(seq crm.Seq) {
		rn.table.mu.Lock()
		defer rn.table.mu.Unlock()
		entry.submittedSeq = max(entry.submittedSeq, seq)
	}
	return actorNode{app: rn.cfg.App, actor: entry.Actor, cluster: rn.cluster, lease: rn.leaseFor(entry), onSubmit: onSubmit}
}

// inZone returns n with the time zone in which the job was started. It ignores an empty or unknown name.
func (n actorNode) inZone(name string) actorNode {
	if zone, err := app.TimeZone(name); name != "" && err == nil {
		n.zone = zone
	}
	return n
}

func (n actorNode) caller() app.Caller {
	return app.Caller{Actor: n.actor, Channel: app.Job, RequestZone: n.zone}
}

func (n actorNode) Read(ctx context.Context, consistency crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error) {
	return n.app.Read(ctx, n.caller(), consistency, func(rd *store.Reader) error {
		if len(rd.Schema().Entities) == 0 {
			const message = "this user no longer has access to any records; " +
				"an administrator can continue the job with `tradepost job retry --take-over`"
			return &crm.Error{Code: crm.CodeForbidden, Item: n.actor, Message: message}
		}
		return fn(rd)
	})
}

func (n actorNode) schema(ctx context.Context) (schema *crm.Schema, err error) {
	_, err = n.Read(ctx, app.Local, func(rd *store.Reader) error {
		schema = rd.Schema()
		return nil
	})
	return schema, err
}

func (n actorNode) Commit(ctx context.Context, req crm.Request) (receipt crm.Receipt, err error) {
	if n.onSubmit != nil {
		defer func() { n.onSubmit(receipt.Seq) }()
	}
	if n.cluster != nil {
		return n.cluster.commitUnder(ctx, n.lease, n.caller(), req)
	}
	return n.app.Commit(ctx, n.caller(), req)
}

func (n actorNode) Try(ctx context.Context, req crm.Request) (crm.Decision, error) {
	return n.app.Try(ctx, n.caller(), app.Local, func(_ *store.Reader, dst *crm.Request) error {
		*dst = req
		return nil
	})
}

func (n actorNode) Await(ctx context.Context, seq crm.Seq) (crm.Outcome, error) {
	return n.app.Await(ctx, seq)
}
