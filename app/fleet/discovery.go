package fleet

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
)

// commitWaitTimeout limits how long Discover waits for the masters to commit the caller's last edit.
const commitWaitTimeout = 2 * time.Second

// DiscoverInput is the input of Discover.
type DiscoverInput struct {
	Role  string  `query:"role" doc:"Role to look up: application or platform (default)"`
	Site  string  `query:"site" doc:"The client's site. Defaults to this node's site"`
	Key   string  `query:"key" doc:"Stable key that determines when a traffic shift moves the client. Defaults to the caller's name"`
	After crm.Seq `query:"after" minimum:"0" doc:"Sequence number of an edit at this node that the session token in the response must cover"`
}

// Discover returns the nodes that serve a role, hold a site's territories and let the caller sign in. The
// nearest healthy node comes first.
func (s Service) Discover(ctx context.Context, c *app.Call, in DiscoverInput) (out api.DiscoveryResponse, err error) {
	role, ok := discovery.RoleOf(cmp.Or(in.Role, string(discovery.Platform)))
	if !ok {
		return out, app.Invalid("role", "%q is not application or platform", app.Truncate(in.Role))
	}
	if err := awaitCommit(ctx, c.App, in.After); err != nil {
		return out, err
	}
	fleet, f, err := c.App.Fleet(ctx, c.Consistency)
	if err != nil {
		return out, err
	}
	c.Freshness = &f
	if _, known := fleet.Sites[in.Site]; in.Site != "" && !known {
		return out, &crm.Error{Code: crm.CodeNotFound, Item: app.Truncate(in.Site), Message: "no such site; run `tradepost site list` to see all sites"}
	}
	env := c.App.Env()
	self, _ := fleet.Node(env.Self)
	q := discovery.Query{Role: role, Site: cmp.Or(in.Site, self.ClientSite()), Key: cmp.Or(in.Key, c.Actor), QueriedNode: env.Self}
	if q.SignInSites, err = c.SignInSites(ctx, q.Site); err != nil {
		return out, err
	}
	var hints map[crm.NodeID]discovery.Hint
	if s.Hints != nil {
		hints = s.Hints(ctx, fleet, cmp.Or(q.Site, self.Site))
	}
	brand, err := company.ReadBrand(ctx, c.App)
	if err != nil {
		return out, err
	}
	return api.DiscoveryResponse{Organization: brand.Name, Node: env.Self, Role: role, Site: q.Site, Portable: access.IsServiceAccount(c.Actor),
		Nodes: append([]discovery.Endpoint{}, fleet.Nearest(q, hints)...)}, nil
}

// awaitCommit waits until the masters have committed this node's edit with sequence number seq. The
// revision of the next read then includes the edit, so any node that has reached that revision shows it.
// It returns at once if seq is 0.
func awaitCommit(ctx context.Context, a *app.App, seq crm.Seq) error {
	if seq == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, commitWaitTimeout)
	defer cancel()
	_, err := a.Await(ctx, seq)
	if err != nil && ctx.Err() != nil {
		return &crm.Error{
			Code:    crm.CodeStale,
			Item:    fmt.Sprint("edit ", seq),
			Message: "the edit is saved only on this node and is not yet visible on other nodes",
		}
	}
	return err
}
