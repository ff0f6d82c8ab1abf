package rollout

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
	"github.com/tradepost-crm/tradepost/store"
)

// A State is what the decided records say of the fleet and its rollouts.
type State struct {
	api.Progress
	Plan    *planfile.Plan // nil before the first rollout, else it has a Move
	History []api.Progress // of those before, the newest first

	fleet  discovery.Fleet
	anchor crm.RecordID // of the first node
	lock   crm.Value    // the Progress as it is stored
	sites  map[string]siteRecord
	seen   map[crm.RecordID]crm.Token // of nodes, sites and tokens
	begun  crm.Rev                    // of the plan
	tokens []crm.RecordID             // see readTokens
}

type siteRecord struct {
	id  crm.RecordID
	rev crm.Rev // of its last change
}

// Read returns the state. The error is the store's, or has code corrupt if somebody has written the fields by hand.
func Read(r *store.Reader) (*State, error) {
	fleet, err := discovery.Read(r)
	if err != nil {
		return nil, err
	}
	s := &State{Progress: api.Progress{State: api.RolloutNone}, fleet: fleet, sites: map[string]siteRecord{}, seen: map[crm.RecordID]crm.Token{}}
	var first *crm.Record
	for _, entity := range []crm.EntityID{crm.EntityNode, crm.EntitySite} {
		for rec, err := range r.Scan(r.Schema().EntityByID(entity)) {
			if err != nil {
				return nil, err
			}
			switch s.seen[rec.ID] = r.Token(rec); {
			case entity == crm.EntitySite:
				s.sites[rec.Value(crm.SiteName).Str()] = siteRecord{rec.ID, rec.Stamp.Rev}
			case first == nil || rec.Value(crm.NodeNumber).Int() < first.Value(crm.NodeNumber).Int():
				first = rec
			}
		}
	}
	if first == nil {
		return s, nil
	}
	return s, s.decode(first)
}

func (s *State) decode(rec *crm.Record) error {
	if s.anchor, s.lock = rec.ID, rec.Value(crm.NodeRollout); s.lock.IsNull() {
		return nil
	}
	err := errors.Join(json.Unmarshal([]byte(s.lock.Str()), &s.Progress), unpack(rec.Value(crm.NodePlan), &s.Plan), unpack(rec.Value(crm.NodeRollouts), &s.History))
	if err == nil && s.Plan != nil && s.Plan.Move != nil && s.Steps == len(s.Plan.Steps) && s.Done >= 0 && (s.Done < s.Steps || s.Done == s.Steps && !s.State.Active()) {
		s.begun = rec.Cell(crm.NodePlan).Stamp.Rev
		return nil
	}
	return &crm.Error{Code: crm.CodeCorrupt, Op: "read rollout", Item: rec.ID.String(), Err: err,
		Message: fmt.Sprintf("the record was changed by hand; `tradepost record update node %s rollout=` forgets all rollouts, and moves nothing", rec.ID)}
}

// maxUnpacked bounds the JSON of a plan, in bytes.
const maxUnpacked = 8 << 20

func pack(v any) (crm.Value, error) {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if err := errors.Join(json.NewEncoder(z).Encode(v), z.Close()); err != nil {
		return crm.Value{}, err
	}
	text := base64.StdEncoding.EncodeToString(b.Bytes())
	if len(text) > crm.MaxText {
		return crm.Value{}, refusal(crm.CodeTooLarge, "it takes %d bytes when compressed, and %d fit: plan one region at a time, since nodes that a file does not name stay", len(text), crm.MaxText)
	}
	return crm.TextValue(text), nil
}

func unpack(v crm.Value, into any) error {
	z, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(v.Str())))
	if err != nil {
		return err
	}
	return json.NewDecoder(io.LimitReader(z, maxUnpacked)).Decode(into)
}

// Cluster returns the fleet for a planner; the records know neither the cluster's id nor who leads.
func (s *State) Cluster(id string, leader crm.NodeID) planfile.Cluster {
	c := planfile.Cluster{ID: id, Serial: s.Serial, Leader: leader, Offices: map[string]planfile.Office{}}
	for name, site := range s.fleet.Sites {
		c.Offices[name] = planfile.Office{City: site.City, Territories: site.Territories, Home: site.Home}
	}
	for _, n := range s.fleet.Nodes {
		out := planfile.Node{Node: n.Node, Site: n.Site, City: cmp.Or(n.City, c.Offices[n.Site].City), URL: n.URL, Master: n.Master, Voter: n.Voter, Drained: n.Drain.Given(), Roles: []string{}}
		for _, role := range discovery.Roles {
			state := n.Services[role].State
			if state != discovery.Off {
				out.Roles = append(out.Roles, string(role))
			}
			if state == discovery.Arriving || state == discovery.Leaving {
				out.Shifting = append(out.Shifting, string(role))
			}
		}
		c.Nodes = append(c.Nodes, out)
	}
	return c
}

// nodes returns the nodes by their sites in the plan.
func (s *State) nodes() map[string]discovery.Node {
	out, m := map[string]discovery.Node{}, s.Plan.Move
	hosts := maps.Clone(m.Hosts)
	for name, h := range hosts {
		if m.From.HoldsAll(name) && !m.To.Has(name) { // once it has gone, no other master of its site is taken for it
			hosts[name] = planfile.Host{Node: h.Node}
		}
	}
	for name, n := range s.Cluster("", 0).Bind(hosts) {
		out[name], _ = s.fleet.Node(n.Node)
	}
	return out
}

// Vacancies returns the nodes that have yet to join.
func (s *State) Vacancies() (out []api.Vacancy) {
	if !s.State.Active() {
		return nil
	}
	nodes := s.nodes()
	for _, step := range s.Plan.Steps[s.Done:] {
		if step.Action == placement.Add && nodes[step.Site].Node == 0 {
			out = append(out, api.Vacancy{Name: step.Site, Master: step.Master, Host: s.Plan.Move.Hosts[step.Site]})
		}
	}
	return out
}

// Removes reports whether the rollout is yet to remove the node.
func (s *State) Removes(node crm.NodeID) bool {
	return s.State.Active() && slices.ContainsFunc(s.Plan.Steps[s.Done:], func(step placement.Step) bool {
		return step.Action == placement.Remove && s.Plan.Move.Hosts[step.Site].Node == node
	})
}

// Watches reports whether the rollout needs fresh news of the node; passes says that the news of others go through it.
// None are needed while machines are waited for, which may take days.
func (s *State) Watches(node crm.NodeID, passes bool) bool {
	if !s.State.Active() || len(s.Vacancies()) > 0 {
		return false
	}
	nodes := s.nodes()
	return passes || slices.ContainsFunc(s.Plan.Steps, func(step placement.Step) bool { return nodes[step.Site].Node == node }) ||
		slices.ContainsFunc(s.Plan.Move.Routes, func(r planfile.Route) bool { return r.Before != r.After && nodes[r.After].Node == node })
}

// request returns an edit that is taken only if nobody has moved the rollout since it was read.
func (s *State) request(actor, intent string, ops ...crm.Op) crm.Request {
	return crm.Request{Actor: actor, Intent: intent, Ops: ops,
		Guards: []crm.Guard{{Kind: crm.GuardEquals, Entity: crm.EntityNode, Record: s.anchor, Field: crm.NodeRollout, Value: s.lock}}}
}

// record returns the op that stores the progress.
func (s *State) record(p api.Progress, more ...crm.Input) (crm.Op, error) {
	text, err := json.Marshal(p)
	return s.patch(crm.EntityNode, s.anchor, append(more, crm.Input{Field: crm.NodeRollout, Value: crm.TextValue(string(text))})...), err
}

func (s *State) patch(entity crm.EntityID, id crm.RecordID, cells ...crm.Input) crm.Op {
	slices.SortFunc(cells, func(a, b crm.Input) int { return cmp.Compare(a.Field, b.Field) })
	return crm.Op{Kind: crm.OpPatch, Entity: entity, Record: id, Seen: s.seen[id], Cells: cells}
}
