package rollout

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// The codes of a plan that is refused. Nothing has moved then.
const (
	CodeEdited crm.Code = "plan_edited"    // it is not as the planner wrote it
	CodeStale  crm.Code = "plan_stale"     // the cluster or its lines are not what it was made for
	CodeUnsafe crm.Code = "plan_unsafe"    // a step breaks quorum, survival or residency, or a voter is unfit
	CodeBusy   crm.Code = "rollout_active" // another rollout holds the lock
)

// kept is how many rollouts the history has besides the newest.
const kept = 100

func refusal(code crm.Code, format string, args ...any) error {
	return &crm.Error{Code: code, Item: "plan", Message: fmt.Sprintf(format, args...)}
}

// Intact returns an error of code plan_edited, plan_unsafe or invalid for a plan that no cluster would take.
func Intact(p *planfile.Plan) error {
	if p.Move == nil {
		return refusal(crm.CodeInvalid, "it was made for the fleet that a file describes: plan again with --fleet cluster")
	}
	if edited := p.Edited(); len(edited) > 0 {
		return refusal(CodeEdited, "it was changed after it was made, in: %s. Change the file of the fleet instead (must, never), and plan again", strings.Join(edited, ", "))
	}
	m := p.Move
	if err := placement.Check(m.From, m.To, p.Steps, m.Residency); err != nil {
		return refusal(CodeUnsafe, "%v", err)
	}
	if !slices.EqualFunc(p.Steps, placement.Steps(m.From, m.To), func(a, b placement.Step) bool { return a.String() == b.String() }) {
		return refusal(CodeEdited, "its steps are not those that lead from its one fleet to the other: plan again")
	}
	for _, s := range p.Steps {
		if err := auth.ValidSite(m.Hosts[s.Site].Site); s.Action == placement.Add && err != nil {
			return refusal(crm.CodeInvalid, "%s: %v", s, err)
		}
		if s.Role != "" && !slices.Contains(discovery.Roles, discovery.Role(s.Role)) {
			return refusal(crm.CodeInvalid, "%s: nodes have no such role", s)
		}
	}
	return nil
}

// admits returns why an intact plan cannot begin now; lines says which round trips have moved since it was made.
func (s *State) admits(p *planfile.Plan, cluster string, h Health, lines []string) error {
	m := p.Move
	if m.Cluster != cluster {
		return refusal(CodeStale, "it is for cluster %s, and this is %s", m.Cluster, cluster)
	}
	if s.State.Active() {
		return refusal(CodeBusy, "rollout %d of %s is at step %d of %d: follow it with `tradepost apply`, or end it with `tradepost placement rollback` or `abort`", s.Serial, s.By, s.Done+1, s.Steps)
	}
	if moved := append(s.moved(m), lines...); len(moved) > 0 {
		return refusal(CodeStale, "since it was made: %s. Plan again", strings.Join(moved, "; "))
	}
	then := *s
	then.Plan = p
	if why := (turn{State: &then, health: h, nodes: then.nodes()}).deadVoter(); why != "" {
		return refusal(CodeUnsafe, "%s. Mend that, or plan with `masters:` in the file and `master: never` at its site", why)
	}
	return nil
}

// moved says in what the cluster is not that for which a move was planned.
func (s *State) moved(m *planfile.Move) (out []string) {
	if s.Serial != m.Serial {
		out = append(out, fmt.Sprintf("the cluster's serial is %d instead of %d", s.Serial, m.Serial))
	}
	out = append(out, s.Cluster("", 0).Fleet(m.Hosts).Differences(m.From)...)
	for _, r := range m.Routes {
		if needed := s.fleet.Sites[r.Office].Territories; len(needed) > 0 && !m.To.Covers(r.After, needed) {
			out = append(out, fmt.Sprintf("%s has territories that %s would lack", r.Office, r.After))
		}
	}
	return slices.Compact(out)
}

// begin returns the edit that takes the lock, and makes the records of new sites, so that nodes can join there.
func (s *State) begin(p *planfile.Plan, next api.Progress, newID func() crm.RecordID) (crm.Request, error) {
	next.Serial, next.State, next.Steps, next.Digest = s.Serial+1, api.RolloutRunning, len(p.Steps), p.Digest
	if next.Steps == 0 {
		next.State, next.Ended = api.RolloutDone, next.Began
	}
	history := s.History
	if last := s.Progress; last.State != api.RolloutNone {
		if last.State.Active() {
			last.Ended = next.Began
		}
		if next.Reverses != 0 {
			last.State = api.RolloutRolledBack
		}
		history = append([]api.Progress{last}, history[:min(len(history), kept-1)]...)
	}
	plan, err1 := pack(p)
	past, err2 := pack(history)
	op, err3 := s.record(next, crm.Input{Field: crm.NodePlan, Value: plan}, crm.Input{Field: crm.NodeRollouts, Value: past})
	req := s.request(next.By, "placement.apply", append(s.endTokens(next.Began), op)...)
	for _, step := range p.Steps {
		host := p.Move.Hosts[step.Site]
		if _, there := s.sites[host.Site]; step.Action == placement.Add && !there {
			req.Ops = append(req.Ops, crm.Op{Kind: crm.OpCreate, Entity: crm.EntitySite, Record: newID(),
				Cells: []crm.Input{{Field: crm.SiteName, Value: crm.TextValue(host.Site)}, {Field: crm.SiteCity, Value: crm.TextValue(host.City)}}})
		}
	}
	return req, errors.Join(err1, err2, err3)
}
