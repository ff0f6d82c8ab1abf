package app

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

// DeferredCaller returns the caller for work that runs later, or at another node, on behalf of its author.
// It has the author's current permissions, limited to the territories of the node where the work was
// defined. If that node is a branch, the caller cannot write shared records either.
func DeferredCaller(author access.Author) Caller {
	if author.Node == 0 {
		panic("app: deferred work has no authoring node")
	}
	return Caller{Actor: author.Actor, AuthoredAt: author.Node, Channel: System}
}

// scopedReader restricts a Reader to what the caller may see.
func (a *App) scopedReader(rd *store.Reader, c Caller) (*store.Reader, error) {
	if c.AuthoredAt != 0 {
		return rd.AsAuthor(access.Author{Actor: c.Actor, Node: c.AuthoredAt})
	}
	return rd.AsAt(c.Actor, a.cfg.Self, access.Read, a.cfg.Now())
}

// checkTerritoryLimit refuses an edit that would leave one of its records in a territory that limit does not
// allow. The masters cannot check this, because they authorize the node that runs the work and not the one that
// defined it. For the same reason, edits of shared records are refused: these include the settings that only a
// master may change.
func (a *App) checkTerritoryLimit(ctx context.Context, limit access.TerritoryLimit, req crm.Request) error {
	decision, err := a.cfg.Node.Try(ctx, req)
	if err != nil {
		return err
	}
	for _, r := range decision.Writes {
		isTarget := func(op crm.Op) bool { return op.Entity == r.Entity && op.Record == r.ID }
		if (r.Territory == crm.Shared || !limit.Allows(r.Territory)) && slices.ContainsFunc(req.Ops, isTarget) {
			return &crm.Error{
				Code: crm.CodeTerritory,
				Item: r.ID.String(),
				Message: "work that was set up at a branch can change only that branch's own territories; " +
					"set it up at a master instead",
			}
		}
	}
	return nil
}
