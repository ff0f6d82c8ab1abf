package app

import (
	"cmp"
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/store"
)

// fleetReader is the actor that reads nodes and sites for callers who may not see those records.
const fleetReader = "discovery"

// Fleet returns the nodes and sites of the cluster, whoever asks.
func (a *App) Fleet(ctx context.Context, d crm.Demand) (fleet discovery.Fleet, f crm.Freshness, err error) {
	f, err = a.Read(ctx, Caller{Actor: fleetReader}, d, func(rd *store.Reader) (err error) {
		fleet, err = discovery.Read(rd)
		return err
	})
	return fleet, f, err
}

// A traveller is a client of another site than this node's. The zero value is none.
type traveller struct {
	site    string
	home    string // code of the territory of the site's new records
	hasNode bool   // which is to show what he enters
}

func (c *Call) traveller(ctx context.Context) (traveller, error) {
	site := c.Site
	if site == "" {
		return traveller{}, nil
	}
	fleet, _, err := c.App.Fleet(ctx, c.Demand)
	hasNode := slices.ContainsFunc(fleet.Nodes, func(n discovery.Node) bool {
		return n.ClientSite() == site && (n.Services[discovery.Application].State != discovery.Off || n.Services[discovery.Platform].State != discovery.Off)
	})
	return traveller{site, fleet.Sites[site].Home, hasNode}, err
}

// place puts new records into the territory that the traveller's own node would. Left alone they would
// go to this node's, and be gone from his sight when he is back. One that can name no territory
// and belongs to no other record is refused for that reason.
func (g traveller) place(schema *crm.Schema, ops []crm.Op) error {
	if g.home == "" {
		return nil
	}
	for i, op := range ops {
		e := schema.EntityByID(op.Entity)
		if op.Kind != crm.OpCreate || e.Home != crm.HomeRoot || e.System {
			continue
		}
		f := e.Field(cmp.Or(e.Parent, "territory"))
		switch {
		case f != nil && slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return c.Field == f.ID && !c.Value.IsNull() }):
		case f != nil && e.Parent == "":
			cells := slices.DeleteFunc(op.Cells, func(c crm.Input) bool { return c.Field == f.ID })
			ops[i].Cells = append(cells, crm.Input{Field: f.ID, Value: crm.TextValue(g.home)})
			SortInputs(ops[i].Cells)
		case g.hasNode && (f == nil || !f.Required):
			return &crm.Error{Code: api.CodeNotServing, Item: e.Name, Message: "it belongs to no customer, so " + g.site + " would not get it from here: name the customer, or enter it at the node of " + g.site}
		}
	}
	return nil
}
