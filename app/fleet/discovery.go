package fleet

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
)

// settleWait bounds how long Discover waits for the decision on the caller's last edit.
const settleWait = 2 * time.Second

// DiscoverInput is the input of Discover.
type DiscoverInput struct {
	Role  string  `query:"role" doc:"application, or platform, which is the default"`
	Site  string  `query:"site" doc:"The client's site; by default this node's"`
	Key   string  `query:"key" doc:"Decides when a traffic shift moves the client; by default the caller's name"`
	After crm.Seq `query:"after" minimum:"0" doc:"Sequence number of an edit at this node that the mark of the response must cover"`
}

// Discover returns the nodes that serve a role and hold a site's territories, the nearest healthy
// one first.
func (s Service) Discover(ctx context.Context, c *app.Call, in DiscoverInput) (out api.Directory, err error) {
	role, ok := discovery.RoleOf(cmp.Or(in.Role, string(discovery.Platform)))
	if !ok {
		return out, app.Invalid("role", "%q is not application or platform", app.Truncate(in.Role))
	}
	if err := awaitOwn(ctx, c.App, in.After); err != nil {
		return out, err
	}
	fleet, f, err := c.App.Fleet(ctx, c.Demand)
	if err != nil {
		return out, err
	}
	c.Freshness = &f
	if _, known := fleet.Sites[in.Site]; in.Site != "" && !known {
		return out, &crm.Error{Code: crm.CodeNotFound, Item: app.Truncate(in.Site), Message: "no such site; tradepost site list shows them"}
	}
	env := c.App.Env()
	own, _ := fleet.Node(env.Self)
	q := discovery.Query{Role: role, Site: cmp.Or(in.Site, own.ClientSite()), Key: cmp.Or(in.Key, c.Actor), Asked: env.Self}
	var hints map[crm.NodeID]discovery.Hint
	if s.Hints != nil {
		hints = s.Hints(fleet, cmp.Or(q.Site, own.Site))
	}
	return api.Directory{Organisation: env.Mail.Company, Node: env.Self, Role: role, Site: q.Site, Portable: access.IsConnector(c.Actor),
		Nodes: append([]discovery.Endpoint{}, fleet.Nearest(q, hints)...)}, nil
}

// awaitOwn waits for the decision on an edit of this node, so that the revision of the next read
// covers it at every node. 0 waits for nothing.
func awaitOwn(ctx context.Context, a *app.App, seq crm.Seq) error {
	if seq == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	_, err := a.Await(ctx, seq)
	if err != nil && ctx.Err() != nil {
		return &crm.Error{Code: crm.CodeStale, Item: fmt.Sprint("edit ", seq), Message: "it is saved at this node only, so no other shows it yet"}
	}
	return err
}
