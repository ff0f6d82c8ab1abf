package dependency

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// FindAny is like [Sources.Find] for many records of one entity. It lists each dependent once, with only the entity as
// its target. It returns nothing unless the caller is an administrator.
func (s Sources) FindAny(ctx context.Context, c *app.Call, entity string, ids []crm.RecordID) (out []api.Dependent, err error) {
	if restricted, err := c.App.IsRestricted(ctx, c.Actor); restricted || err != nil {
		return nil, err
	}
	var targets []api.DependencyTarget
	for _, id := range ids {
		targets = append(targets, api.DependencyTarget{Entity: entity, Record: id.String()})
	}
	all, err := s.Find(ctx, c, targets...)
	for _, d := range all {
		d.Uses.Record = ""
		if i := slices.IndexFunc(out, func(o api.Dependent) bool { return o.Entity == d.Entity && o.Name == d.Name && o.ID == d.ID }); i >= 0 {
			out[i].Records += d.Records
		} else {
			out = append(out, d)
		}
	}
	return out, err
}
