package rollout

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/topology"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// A State is the committed state of the fleet and its rollouts.
type State struct {
	api.RolloutProgress
	Plan    *planfile.Plan        // nil before the first rollout; otherwise Plan.Move is set
	History []api.RolloutProgress // earlier rollouts, newest first

	fleet          discovery.Fleet
	rolloutRecord  crm.RecordID // record of the lowest-numbered node, whose fields store the rollout
	storedProgress crm.Value    // RolloutProgress as stored; every rollout edit is guarded by this value
	sites          map[string]siteRecord
	territories    map[string]bool              // by code
	versions       map[crm.RecordID]crm.Version // record versions of nodes, sites and join tokens
	beginRev       crm.Rev                      // revision at which the plan was stored
	unusedTokens   []crm.RecordID               // join tokens to expire when the rollout ends; see readTokens
}

type siteRecord struct {
	id  crm.RecordID
	rev crm.Rev // revision of its last change
}

// Read returns the state. It returns store errors unchanged, and an error with code corrupt if the rollout
// fields cannot be decoded.
func Read(r *store.Reader) (*State, error) {
	fleet, err := discovery.Read(r)
	if err != nil {
		return nil, err
	}
	s := &State{
		RolloutProgress: api.RolloutProgress{State: api.RolloutNone},
		fleet:           fleet,
		territories:     map[string]bool{},
		sites:           map[string]siteRecord{},
		versions:        map[crm.RecordID]crm.Version{},
	}
	var lowestNode *crm.Record
	for _, entity := range []crm.EntityID{crm.EntityNode, crm.EntitySite, crm.EntityTerritory} {
		for rec, err := range r.Scan(r.Schema().EntityByID(entity)) {
			if err != nil {
				return nil, err
			}
			switch s.versions[rec.ID] = r.Version(rec); {
			case entity == crm.EntityTerritory:
				s.territories[rec.Value(crm.TerritoryCode).Str()] = true
			case entity == crm.EntitySite:
				s.sites[rec.Value(crm.SiteName).Str()] = siteRecord{rec.ID, rec.Stamp.Rev}
			case lowestNode == nil || rec.Value(crm.NodeNumber).Int() < lowestNode.Value(crm.NodeNumber).Int():
				lowestNode = rec
			}
		}
	}
	if lowestNode == nil {
		return s, nil
	}
	return s, s.decode(lowestNode)
}

func (s *State) decode(rec *crm.Record) error {
	if s.rolloutRecord, s.storedProgress = rec.ID, rec.Value(crm.NodeRollout); s.storedProgress.IsNull() {
		return nil
	}
	err := errors.Join(
		json.Unmarshal([]byte(s.storedProgress.Str()), &s.RolloutProgress),
		decompressJSON(rec.Value(crm.NodePlan), &s.Plan),
		decompressJSON(rec.Value(crm.NodeEarlierRollouts), &s.History),
	)
	validPlan := err == nil && s.Plan != nil && s.Plan.Move != nil && s.Steps == len(s.Plan.Steps)
	if validPlan && s.Done >= 0 && (s.Done < s.Steps || s.Done == s.Steps && !s.State.Active()) {
		s.beginRev = rec.Cell(crm.NodePlan).Stamp.Rev
		return nil
	}
	return &crm.Error{Code: crm.CodeCorrupt, Op: "read rollout", Item: rec.ID.String(), Err: err,
		Message: "the stored rollout cannot be decoded; run `tradepost node check`, and make sure that this node runs the same version as the other masters"}
}

// maxDecompressedBytes limits the size of a stored plan's JSON after decompression.
const maxDecompressedBytes = 8 << 20

func compressJSON(v any) (crm.Value, error) {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if err := errors.Join(json.NewEncoder(z).Encode(v), z.Close()); err != nil {
		return crm.Value{}, err
	}
	text := base64.StdEncoding.EncodeToString(b.Bytes())
	if len(text) > crm.MaxText {
		return crm.Value{}, planError(crm.CodeTooLarge, "the compressed plan is %d bytes and the limit is %d: "+
			"plan one region at a time (nodes that the spec omits are left unchanged)",
			len(text), crm.MaxText)
	}
	return crm.TextValue(text), nil
}

func decompressJSON(v crm.Value, into any) error {
	z, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(v.Str())))
	if err != nil {
		return err
	}
	return json.NewDecoder(io.LimitReader(z, maxDecompressedBytes)).Decode(into)
}

// Cluster returns the fleet for the planner. The cluster ID and the leader are parameters because the
// records do not contain them.
func (s *State) Cluster(id string, leader crm.NodeID) planfile.Cluster {
	c := planfile.Cluster{ID: id, Serial: s.Serial, Leader: leader, Offices: map[string]planfile.Office{}}
	c.Territories = slices.Sorted(maps.Keys(s.territories))
	for name, site := range s.fleet.Sites {
		c.Offices[name] = planfile.Office{City: site.City, Territories: site.Territories, Home: site.Home, SignInFor: site.SignInFor}
	}
	for _, n := range s.fleet.Nodes {
		out := planfile.Node{
			Node:    n.Node,
			Site:    n.Site,
			City:    cmp.Or(n.City, c.Offices[n.Site].City),
			URL:     n.URL,
			Master:  n.Master,
			Voter:   n.Voter,
			Drained: n.Drain.Issued(),
			Roles:   []string{},
		}
		for _, role := range discovery.Roles {
			state := n.Services[role].State
			if state != discovery.Off {
				out.Roles = append(out.Roles, string(role))
			}
			if state == discovery.ShiftingIn || state == discovery.ShiftingOut {
				out.Shifting = append(out.Shifting, string(role))
			}
		}
		c.Nodes = append(c.Nodes, out)
	}
	return c
}

// nodesByPlanSite returns the nodes, keyed by their site names in the plan.
func (s *State) nodesByPlanSite() map[string]discovery.Node {
	out, m := map[string]discovery.Node{}, s.Plan.Move
	hosts := maps.Clone(m.Hosts)
	for name, h := range hosts {
		if m.From.HasMaster(name) && !m.To.HasNode(name) {
			// The plan removes this master. Match it by node number only, so that another master at its site is not
			// mistaken for it afterward.
			hosts[name] = planfile.Host{Node: h.Node}
		}
	}
	for name, n := range s.Cluster("", 0).NodesByHost(hosts) {
		out[name], _ = s.fleet.Node(n.Node)
	}
	return out
}

// PendingNodes returns the planned nodes that have not joined yet.
func (s *State) PendingNodes() (out []api.PendingNode) {
	if !s.State.Active() {
		return nil
	}
	nodes := s.nodesByPlanSite()
	for _, step := range s.Plan.Steps[s.Done:] {
		if step.Action == topology.Add && nodes[step.Site].Node == 0 {
			out = append(out, api.PendingNode{Name: step.Site, Master: step.Master, Host: s.Plan.Move.Hosts[step.Site]})
		}
	}
	return out
}

// JoinRole returns the role in which the node joins. A master joins as a non-voter and is promoted after
// verification.
func JoinRole(node api.PendingNode) auth.Role {
	if node.Master {
		return auth.RoleNonvoter
	}
	return auth.RoleReplica
}

// Removes reports whether a remaining step removes the node.
func (s *State) Removes(node crm.NodeID) bool {
	return s.State.Active() && slices.ContainsFunc(s.Plan.Steps[s.Done:], func(step topology.Step) bool {
		return step.Action == topology.Remove && s.Plan.Move.Hosts[step.Site].Node == node
	})
}

// NeedsStatusFrom reports whether the rollout needs fresh status reports from the node. Set servesReplicas
// if the node forwards the reports of other nodes. No reports are needed while the rollout waits for
// pending nodes to join, which may take days.
func (s *State) NeedsStatusFrom(node crm.NodeID, servesReplicas bool) bool {
	if !s.State.Active() || len(s.PendingNodes()) > 0 {
		return false
	}
	nodes := s.nodesByPlanSite()
	return servesReplicas || slices.ContainsFunc(s.Plan.Steps, func(step topology.Step) bool { return nodes[step.Site].Node == node }) ||
		slices.ContainsFunc(s.Plan.Move.Routes, func(r planfile.Route) bool { return r.Before != r.After && nodes[r.After].Node == node })
}

// guardedRequest returns an edit that commits only if the rollout has not changed since it was read.
func (s *State) guardedRequest(actor, intent string, ops ...crm.Op) crm.Request {
	return crm.Request{Actor: actor, Intent: intent, Ops: ops,
		Guards: []crm.Guard{{Kind: crm.GuardEquals, Entity: crm.EntityNode, Record: s.rolloutRecord, Field: crm.NodeRollout, Value: s.storedProgress}}}
}

// progressOp returns the op that stores the progress.
func (s *State) progressOp(p api.RolloutProgress, extraCells ...crm.Input) (crm.Op, error) {
	text, err := json.Marshal(p)
	return s.patch(crm.EntityNode, s.rolloutRecord, append(extraCells, crm.Input{Field: crm.NodeRollout, Value: crm.TextValue(string(text))})...), err
}

func (s *State) patch(entity crm.EntityID, id crm.RecordID, cells ...crm.Input) crm.Op {
	slices.SortFunc(cells, func(a, b crm.Input) int { return cmp.Compare(a.Field, b.Field) })
	return crm.Op{Kind: crm.OpPatch, Entity: entity, Record: id, BaseVersion: s.versions[id], Cells: cells}
}
