package planner

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/placement"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// UseDemand replaces the clients' demand and edit rates with those measured at their locations, split
// equally among clients that share a location. Clients and roles without measurements keep their values,
// and a client is added for each location that has none. The notes, one sentence each, say what was added
// or skipped.
func (spec *Spec) UseDemand(demands []wan.Demand, m *wan.Matrix) (notes []string, err error) {
	if len(demands) == 0 {
		return nil, errors.New("the nodes have not recorded any requests yet; set the demand in the spec")
	}
	if !slices.ContainsFunc(spec.Roles, func(r Role) bool { _, ok := demands[0].Requests[r.Name]; return ok }) {
		return nil, errors.New("requests are recorded for the roles application and platform, but the spec has neither")
	}
	clientsAt := map[int][]int{} // clients by location
	for i, c := range spec.Clients {
		if j, err := m.Index(cmp.Or(c.City, c.Name)); err == nil {
			clientsAt[j] = append(clientsAt[j], i)
		}
	}
	for _, d := range demands {
		j, err := m.Index(d.Location)
		if err != nil {
			notes = append(notes, fmt.Sprintf("requests from %s are ignored: no round-trip times are known for that location", d.Location))
			continue
		}
		if clientsAt[j] == nil {
			clientsAt[j], spec.Clients = []int{len(spec.Clients)}, append(spec.Clients, Client{Name: d.Location})
			if slices.ContainsFunc(spec.Clients, func(c Client) bool { return c.Zones != nil }) {
				notes = append(notes, fmt.Sprintf("%s is not a client in the spec, so its data may be stored in any zone", d.Location))
			}
		}
		for _, i := range clientsAt[j] {
			spec.Clients[i].applyDemand(d, spec.Roles, 1/float64(len(clientsAt[j])))
		}
	}
	return notes, spec.check()
}

func (c *Client) applyDemand(d wan.Demand, roles []Role, share float64) {
	if c.Demand == nil {
		c.Demand = map[string]float64{}
	}
	c.Edits = share * d.Edits
	for _, r := range roles {
		if rate, ok := d.Requests[r.Name]; ok {
			c.Demand[r.Name] = share * rate
		}
	}
}

// rttBasis summarizes the round-trip times that a plan is based on. It counts all client-to-site links as
// considered, and the links that serve a client or connect two masters as relied on. Lookup errors are
// ignored, because Spec.Problem has already found all names in m.
func (spec *Spec) rttBasis(m *wan.Matrix, best *placement.Plan, masters []string, now time.Time) wan.Basis {
	siteIndexes, _ := spec.siteIndexes(m)
	var considered, reliedOn [][2]int
	for i, c := range spec.Clients {
		from, _ := m.Index(cmp.Or(c.City, c.Name))
		for j, to := range siteIndexes {
			if considered = append(considered, [2]int{from, to}); slices.Contains(best.Served[i], j) {
				reliedOn = append(reliedOn, [2]int{from, to})
			}
		}
	}
	for j, a := range spec.Sites {
		for k, b := range spec.Sites[:j] {
			if slices.Contains(masters, a.Name) && slices.Contains(masters, b.Name) {
				reliedOn = append(reliedOn, [2]int{siteIndexes[k], siteIndexes[j]})
			}
		}
	}
	return m.Basis(append(considered, reliedOn...), reliedOn, now)
}
