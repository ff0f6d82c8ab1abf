package rollout

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/atlas"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/topology"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// Error codes for a rejected plan. A rejected plan changes nothing.
const (
	CodeEdited crm.Code = "plan_edited"    // the plan was modified after it was generated
	CodeStale  crm.Code = "plan_stale"     // the cluster or its round-trip times changed after planning
	CodeUnsafe crm.Code = "plan_unsafe"    // a step violates a rule of topology.Check, or a voter is unhealthy
	CodeBusy   crm.Code = "rollout_active" // another rollout is in progress

	CodeNeedsConsent crm.Code = "plan_needs_consent" // see [planfile.Consent]
)

// maxHistory is the number of past rollouts kept in addition to the latest.
const maxHistory = 100

func planError(code crm.Code, format string, args ...any) error {
	return &crm.Error{Code: code, Item: "plan", Message: fmt.Sprintf(format, args...)}
}

// ValidatePlan runs the checks that do not depend on a cluster's state. The error has code plan_edited,
// plan_unsafe or invalid.
func ValidatePlan(p *planfile.Plan) error {
	if p.Move == nil {
		return planError(crm.CodeInvalid, "the plan was generated from a fleet file, not from a running cluster: plan again with --fleet cluster")
	}
	if edited := p.EditedMembers(); len(edited) > 0 {
		return planError(CodeEdited, "the plan was modified after it was generated, in: %s. "+
			"Edit the placement spec instead (must, never) and plan again",
			strings.Join(edited, ", "))
	}
	m := p.Move
	if err := topology.Check(m.From, m.To, p.Steps, m.Residency); err != nil {
		return planError(CodeUnsafe, "%v", err)
	}
	if !slices.EqualFunc(p.Steps, topology.Steps(m.From, m.To), func(a, b topology.Step) bool { return a.String() == b.String() }) {
		return planError(CodeEdited, "the steps do not match the plan's source and target fleets: plan again")
	}
	for name := range m.NewOffices {
		reserved := strings.EqualFold(name, string(crm.HomeShared)) || strings.EqualFold(name, string(crm.HomeHeadOffice))
		if reserved || auth.ValidateSite(name) != nil {
			return planError(crm.CodeInvalid, "%q cannot name a site and its territory: rename the client and plan again", name)
		}
	}
	for _, s := range p.Steps {
		if err := auth.ValidateSite(m.Hosts[s.Site].Site); s.Action == topology.Add && err != nil {
			return planError(crm.CodeInvalid, "%s: %v", s, err)
		}
		if s.Role != "" && !slices.Contains(discovery.Roles, discovery.Role(s.Role)) {
			return planError(crm.CodeInvalid, "%s: unknown node role", s)
		}
	}
	return nil
}

// checkApplicable returns an error if a valid plan cannot start now. linkChanges describes the round-trip
// times that changed after planning.
func (s *State) checkApplicable(p *planfile.Plan, cluster string, h Health, linkChanges []string) error {
	m := p.Move
	if m.Cluster != cluster {
		return planError(CodeStale, "the plan is for cluster %s, but this is cluster %s", m.Cluster, cluster)
	}
	if s.State.Active() {
		return planError(CodeBusy, "rollout %d by %s is at step %d of %d: "+
			"watch it with `tradepost apply`, or stop it with `tradepost plan rollback` or `abort`",
			s.Serial, s.By, s.Done+1, s.Steps)
	}
	if changes := append(s.changesSince(m), linkChanges...); len(changes) > 0 {
		return planError(CodeStale, "the cluster changed after planning: %s. Plan again", strings.Join(changes, "; "))
	}
	proposed := *s
	proposed.Plan = p
	if problem := (stepEval{State: &proposed, health: h, nodes: proposed.nodesByPlanSite()}).voterProblem(); problem != "" {
		return planError(CodeUnsafe, "%s. Fix the node, or replace it by planning with `masters:` in the spec and `master: never` for its site", problem)
	}
	return nil
}

// CheckConsent returns an error with code plan_needs_consent that names the sites for which consent is missing.
// The error has code invalid if [planfile.Cluster.SiteNamed] does not know a given name.
func CheckConsent(m *planfile.Move, c planfile.Cluster, given planfile.Consent) (err error) {
	given.OnlineOnly, given.Masters = slices.Clone(given.OnlineOnly), slices.Clone(given.Masters)
	for _, names := range [][]string{given.OnlineOnly, given.Masters} {
		for i, name := range names {
			if names[i], err = c.SiteNamed(name, m.Outcomes()); err != nil {
				return err
			}
		}
	}
	missing := m.MissingConsent(c, given)
	var effects, flags []string
	if sites := missing.OnlineOnly; len(sites) > 0 {
		effects = append(effects, strings.Join(sites, ", ")+
			" could no longer save edits offline, which requires a replica or a majority of the masters")
		flags = append(flags, "--allow-online-only "+strings.Join(sites, ","))
	}
	if sites := missing.Masters; len(sites) > 0 {
		effects = append(effects, strings.Join(sites, ", ")+" would get a master, whose disk holds all data and the CA key "+
			"(the list or spec says where the head office is, and where masters are allowed)")
		flags = append(flags, "--allow-master "+strings.Join(sites, ","))
	}
	if len(effects) == 0 {
		return nil
	}
	return planError(CodeNeedsConsent, "%s. To accept this, pass %s",
		strings.Join(effects, "; "), strings.Join(flags, " "))
}

// changesSince lists how the cluster differs from the one that m was planned for.
func (s *State) changesSince(m *planfile.Move) (out []string) {
	if s.Serial != m.Serial {
		out = append(out, fmt.Sprintf("the cluster's serial is %d instead of %d", s.Serial, m.Serial))
	}
	out = append(out, s.Cluster("", 0).Fleet(m.Hosts).Differences(m.From)...)
	for _, name := range slices.Sorted(maps.Keys(m.NewOffices)) {
		if s.territories[name] && !slices.Contains(m.ExistingTerritories, name) {
			out = append(out, fmt.Sprintf("territory %s now exists, and site %[1]s would get its customers", name))
		}
	}
	for _, r := range m.Routes {
		if needed := s.fleet.Sites[r.Office].Territories; len(needed) > 0 && !m.To.Covers(r.After, needed) {
			out = append(out, fmt.Sprintf("%s has territories that %s would lack", r.Office, r.After))
		}
	}
	return slices.Compact(out)
}

// beginRequest returns the edit that starts a rollout of p, which blocks other rollouts. The edit also
// creates the records of new sites, so that nodes can join them.
//
// A plan without steps only creates its sites, so that the last rollout can still be rolled back. It is recorded only
// if the cluster has no plan or has drifted from it, because drift and latency are measured against the recorded plan.
func (s *State) beginRequest(p *planfile.Plan, next api.RolloutProgress, newID func() crm.RecordID) (crm.Request, error) {
	if len(p.Steps) == 0 && next.Reverses == 0 && s.Plan != nil && len(s.Drift()) == 0 {
		return s.guardedRequest(next.By, "placement.apply", s.newSiteOps(p, newID)...), nil
	}
	next.Serial, next.State, next.Steps, next.Digest = s.Serial+1, api.RolloutRunning, len(p.Steps), p.Digest
	if next.Steps == 0 {
		next.State, next.EndedAt = api.RolloutDone, next.StartedAt
	}
	history := s.History
	if last := s.RolloutProgress; last.State != api.RolloutNone {
		if last.State.Active() {
			last.EndedAt = next.StartedAt
		}
		if next.Reverses != 0 {
			last.State = api.RolloutRolledBack
		}
		history = append([]api.RolloutProgress{last}, history[:min(len(history), maxHistory-1)]...)
	}
	plan, err1 := compressJSON(p)
	compressedHistory, err2 := compressJSON(history)
	op, err3 := s.progressOp(next, crm.Input{Field: crm.NodePlan, Value: plan}, crm.Input{Field: crm.NodeEarlierRollouts, Value: compressedHistory})
	req := s.guardedRequest(next.By, "placement.apply", append(s.expireTokenOps(next.StartedAt), op)...)
	req.Ops = append(req.Ops, s.newSiteOps(p, newID)...)
	return req, errors.Join(err1, err2, err3)
}

// newSiteOps returns the ops that create the sites of new nodes, and the sites and territories of new offices.
func (s *State) newSiteOps(p *planfile.Plan, newID func() crm.RecordID) (ops []crm.Op) {
	text := func(f crm.FieldID, value string) crm.Input { return crm.Input{Field: f, Value: crm.TextValue(value)} }
	create := func(entity crm.EntityID, cells ...crm.Input) {
		slices.SortFunc(cells, func(a, b crm.Input) int { return cmp.Compare(a.Field, b.Field) })
		ops = append(ops, crm.Op{Kind: crm.OpCreate, Entity: entity, Record: newID(), Cells: cells})
	}
	offices := map[string]planfile.Office{}
	for _, step := range p.Steps {
		if host := p.Move.Hosts[step.Site]; step.Action == topology.Add {
			offices[host.Site] = planfile.Office{City: host.City}
		}
	}
	maps.Copy(offices, p.Move.NewOffices)
	for _, name := range slices.Sorted(maps.Keys(offices)) {
		var grant []crm.Input
		if _, isNew := p.Move.NewOffices[name]; isNew && len(s.fleet.Sites[name].Territories) == 0 {
			if !s.territories[name] {
				create(crm.EntityTerritory, text(crm.TerritoryCode, name), text(crm.TerritoryName, offices[name].City))
			}
			grant = []crm.Input{{Field: crm.SiteTerritories, Value: crm.ChoicesValue(name)}, text(crm.SiteHome, name)}
		}
		if site, exists := s.sites[name]; !exists {
			cells := []crm.Input{text(crm.SiteName, name), text(crm.SiteCity, offices[name].City)}
			if city, _, err := atlas.Find(offices[name].City, ""); err == nil { // a spec can name any location
				cells = append(cells, text(crm.SiteCountry, city.Country), text(crm.SiteTimeZone, city.TimeZone()))
			}
			create(crm.EntitySite, append(cells, grant...)...)
		} else if grant != nil {
			ops = append(ops, s.patch(crm.EntitySite, site.id, grant...))
		}
	}
	return ops
}
