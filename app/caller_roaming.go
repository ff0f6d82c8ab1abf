package app

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/store"
)

// fleetActor is the actor that reads nodes and sites for callers who may not see those records.
const fleetActor = "discovery"

// Fleet returns the nodes and sites of the cluster, regardless of the caller's permissions.
func (a *App) Fleet(ctx context.Context, consistency crm.Consistency) (fleet discovery.Fleet, f crm.Freshness, err error) {
	f, err = a.Read(ctx, Caller{Actor: fleetActor}, consistency, func(rd *store.Reader) (err error) {
		fleet, err = discovery.Read(rd)
		return err
	})
	return fleet, f, err
}

// SignInSites returns the caller's own site and additional sign-in sites, or nil if the caller is not a user. A
// caller who has not signed in yet is assumed to be a user of clientSite.
func (c *Call) SignInSites(ctx context.Context, clientSite string) (sites []string, err error) {
	if c.Actor == "" {
		return []string{clientSite}, nil
	}
	_, err = c.App.Read(ctx, Caller{Actor: fleetActor}, Local, func(rd *store.Reader) error {
		e := rd.Schema().Entity("user")
		if e == nil || e.Field(field.Email) == nil || !e.Field(field.Email).Unique {
			return nil
		}
		id, ok, err := rd.Lookup(e, e.Field(field.Email), crm.EmailValue(c.Actor))
		if !ok || err != nil {
			return err
		}
		user, err := rd.Record(e.ID, id)
		if err == nil {
			own, added := crm.SignInSites(rd.Schema(), user)
			sites = append([]string{own}, added...)
		}
		return err
	})
	return sites, err
}

// A roamingClient is a client that belongs to a different site than this node. The zero value is a local
// client.
type roamingClient struct {
	site          string
	homeTerritory string // code of the territory for the site's new records
	hasNode       bool   // the site has its own node, which must receive the client's new records
}

func (c *Call) roamingClient(ctx context.Context) (roamingClient, error) {
	site := c.Site
	if site == "" {
		return roamingClient{}, nil
	}
	fleet, _, err := c.App.Fleet(ctx, c.Consistency)
	hasNode := slices.ContainsFunc(fleet.Nodes, func(n discovery.Node) bool {
		return n.ClientSite() == site && (n.Services[discovery.Application].State != discovery.Off || n.Services[discovery.Platform].State != discovery.Off)
	})
	return roamingClient{site, fleet.Sites[site].Home, hasNode}, err
}

// useHomeTerritory puts the accounts and leads that a branch user creates at a master into the default territory
// of the user's site, so that the site receives them. It skips records that name a territory or have no territory
// field, and all records if the user may not set that field. rd is scoped to the actor.
func (a *App) useHomeTerritory(rd *store.Reader, req *crm.Request) error {
	createsRoot := func(op crm.Op) bool {
		e := rd.Schema().EntityByID(op.Entity)
		return op.Kind == crm.OpCreate && e != nil && e.Home == crm.HomeRoot && e.Parent == ""
	}
	if !a.cfg.Master || !access.NeedsAuthorization(req.Actor) || crm.IsApplyIntent(req.Intent) || !slices.ContainsFunc(req.Ops, createsRoot) {
		return nil
	}
	p, err := a.profileOf(rd, req.Actor)
	if err != nil || len(p.sites) == 0 || strings.EqualFold(p.rd.Row(p.sites[0]).Text(field.Name), a.cfg.Site) {
		return err
	}
	ops := slices.Clone(req.Ops)
	if err := (roamingClient{homeTerritory: discovery.HomeOf(p.sites[0])}).assignTerritory(p.rd.Schema(), ops); err != nil {
		return err
	}
	if rd.PrecheckOps(ops) == nil {
		req.Ops = ops
	}
	return nil
}

// assignTerritory puts new records into the territory that the client's own node would choose. Otherwise
// they would go to this node's territory, and the user would not see them after returning to their site.
// For the same reason it rejects a record that has neither a territory field nor a parent.
func (rc roamingClient) assignTerritory(schema *crm.Schema, ops []crm.Op) error {
	if rc.homeTerritory == "" {
		return nil
	}
	for i, op := range ops {
		e := schema.EntityByID(op.Entity)
		if op.Kind != crm.OpCreate || e == nil || e.Home != crm.HomeRoot || e.System {
			continue
		}
		f := e.Field(cmp.Or(e.Parent, field.Territory))
		isSet := func(f *crm.Field) bool {
			return f != nil && slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return c.Field == f.ID && !c.Value.IsNull() })
		}
		switch {
		case isSet(f) || slices.ContainsFunc(derive.ParentLinks(e), isSet):
		case f != nil && e.Parent == "":
			cells := slices.DeleteFunc(slices.Clone(op.Cells), func(c crm.Input) bool { return c.Field == f.ID })
			ops[i].Cells = append(cells, crm.Input{Field: f.ID, Value: crm.TextValue(rc.homeTerritory)})
			SortInputs(ops[i].Cells)
		case rc.hasNode && (f == nil || !f.Required):
			message := "the record is not linked to a customer, so it would not sync to " + rc.site +
				": select a customer, or create it on the node at " + rc.site
			return &crm.Error{Code: api.CodeNotServing, Item: e.Name, Message: message}
		}
	}
	return nil
}
