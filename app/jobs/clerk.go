package jobs

import (
	"context"

	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

// A clerk is the node as the actor of a job sees it: an import finds and changes no records
// that he does not see.
type clerk struct {
	importer.Node
	jobs  *Jobs
	actor string
}

func (j *Jobs) clerk(actor string) clerk { return clerk{j.cfg.Node, j, actor} }

func (c clerk) Read(ctx context.Context, d crm.Demand, fn func(*store.Reader) error) (crm.Freshness, error) {
	return c.Node.Read(ctx, d, func(rd *store.Reader) error {
		seen, err := rd.As(c.actor, access.Read, c.jobs.cfg.Now())
		if err == nil && len(seen.Schema().Entities) == 0 {
			err = &crm.Error{Code: crm.CodeForbidden, Item: c.actor, Message: "this account may see nothing any more: have somebody else resume the job, or ask an administrator"}
		}
		if err != nil {
			return err
		}
		return fn(seen)
	})
}
