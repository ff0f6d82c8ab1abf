package planfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// UseDemand replaces the clients' demand and edits by what was counted at their locations, in equal parts where
// several share one. A client or role of which nothing was counted keeps its figures, and a location without a client
// gets one. The notes, a sentence each, say what was added and left out.
func (w *Wish) UseDemand(counted []wan.Demand, m *wan.Matrix) (notes []string, err error) {
	if len(counted) == 0 {
		return nil, errors.New("the nodes have counted no requests yet; write the demand into the file")
	}
	if !slices.ContainsFunc(w.Roles, func(r Role) bool { _, ok := counted[0].Requests[r.Name]; return ok }) {
		return nil, errors.New("requests are counted for the roles application and platform, and the file has neither")
	}
	at := map[int][]int{} // clients by location
	for i, c := range w.Clients {
		if j, err := m.Index(cmp.Or(c.City, c.Name)); err == nil {
			at[j] = append(at[j], i)
		}
	}
	for _, d := range counted {
		j, err := m.Index(d.Location)
		if err != nil {
			notes = append(notes, fmt.Sprintf("the requests from %s are left out: no round trips from there are known", d.Location))
			continue
		}
		if at[j] == nil {
			at[j], w.Clients = []int{len(w.Clients)}, append(w.Clients, Client{Name: d.Location})
			if slices.ContainsFunc(w.Clients, func(c Client) bool { return c.Zones != nil }) {
				notes = append(notes, fmt.Sprintf("%s is not among the file's clients, so its data may lie in any zone", d.Location))
			}
		}
		for _, i := range at[j] {
			w.Clients[i].take(d, w.Roles, 1/float64(len(at[j])))
		}
	}
	return notes, w.check()
}

func (c *Client) take(d wan.Demand, roles []Role, share float64) {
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

// basis describes the round trips of a plan. All between clients and sites were weighed; it relies on those over which
// a client is served, and on those between its masters. Problem has found all names in m.
func (w *Wish) basis(m *wan.Matrix, best *placement.Plan, masters []string, now time.Time) wan.Basis {
	places, _ := w.places(m)
	var weighed, reliedOn [][2]int
	for i, c := range w.Clients {
		from, _ := m.Index(cmp.Or(c.City, c.Name))
		for j, to := range places {
			if weighed = append(weighed, [2]int{from, to}); slices.Contains(best.Served[i], j) {
				reliedOn = append(reliedOn, [2]int{from, to})
			}
		}
	}
	for j, a := range w.Sites {
		for k, b := range w.Sites[:j] {
			if slices.Contains(masters, a.Name) && slices.Contains(masters, b.Name) {
				reliedOn = append(reliedOn, [2]int{places[k], places[j]})
			}
		}
	}
	return m.Basis(append(weighed, reliedOn...), reliedOn, now)
}
