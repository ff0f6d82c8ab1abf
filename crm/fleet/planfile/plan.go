package planfile

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// formatVersion is that of a plan's file.
const formatVersion = 1

// A Plan is where nodes should stand, and how to get there.
type Plan struct {
	FormatVersion int              `json:"format_version"`
	Made          time.Time        `json:"made"`
	WishDigest    string           `json:"wish_digest"` // SHA-256 of the file that it was made for
	Measured      float64          `json:"measured"`    // share of the lines between clients and sites that have a figure, 0 to 1
	Matrix        wan.Basis        `json:"matrix"`
	Currency      string           `json:"currency,omitempty"`
	Sites         []Stand          `json:"sites"` // that are in the plan, or are there now
	Masters       []string         `json:"masters,omitempty"`
	Leader        string           `json:"leader,omitempty"`
	CommitMillis  float64          `json:"commit_ms,omitempty"`
	Roles         []Served         `json:"roles"`
	Cost          Change           `json:"cost"`  // a month
	Value         float64          `json:"value"` // cost, and what waiting costs
	Bound         float64          `json:"bound"` // no plan has less
	Gap           float64          `json:"gap"`   // share of the value by which it may be from the best
	Changes       bool             `json:"changes"`
	Steps         []placement.Step `json:"steps"`

	Move   *Move             `json:"move,omitempty"`   // nil: it is for the fleet of a file, and cannot be applied
	Digest string            `json:"digest,omitempty"` // see [Plan.Edited]
	Parts  map[string]string `json:"parts,omitempty"`  // short digests by member, to say which was edited

	placed *placement.Plan // that it was drafted from; nil: it was loaded or reversed
}

// A Stand is what a site has, now and in the plan.
type Stand struct {
	Name   string   `json:"name"`
	City   string   `json:"city,omitempty"` // where it is not the name
	Now    []string `json:"now"`
	Next   []string `json:"next"`
	Rent   float64  `json:"rent"`   // with the prices of its roles
	Serves float64  `json:"serves"` // requests a second
}

// A Change is a figure as it is and as it will be. Before is null where nothing stands, or not everybody is served.
type Change struct {
	Before *float64 `json:"before"`
	After  float64  `json:"after"`
}

// A Served is how those are served who need a role; times are in milliseconds.
type Served struct {
	Name   string `json:"name"`
	Mean   Change `json:"mean_ms"`
	P50    Change `json:"p50_ms"`
	P95    Change `json:"p95_ms"`
	Within Change `json:"within"` // percent of requests within the wanted time
}

// Make returns the best plan for a Wish that is found until ctx ends.
func Make(ctx context.Context, w *Wish, m *wan.Matrix, now time.Time) (*Plan, error) {
	problem, err := w.Problem(m)
	if err != nil {
		return nil, err
	}
	p, err := w.solve(ctx, problem, m, now)
	if err != nil {
		return nil, err
	}
	if move := p.Move; move != nil {
		if err := placement.Check(move.From, move.To, p.Steps, move.Residency); err != nil {
			return nil, err
		}
	}
	return p, p.seal()
}

// draft adds masters and steps to a placement of the roles. The result may cost more than the budget.
func (w *Wish) draft(problem *placement.Problem, best *placement.Plan, m *wan.Matrix, now time.Time) (*Plan, error) {
	from := w.Now()
	before, err := placement.Judge(asItIs(problem), w.layout())
	if err != nil {
		return nil, err
	}
	p := &Plan{FormatVersion: formatVersion, Made: now.UTC().Truncate(time.Second), WishDigest: w.digest, Measured: measured(problem), Currency: w.Currency,
		Value: best.Value, Bound: best.Bound, Gap: best.Gap(), Cost: Change{After: best.Cost}, placed: best}
	if len(from.Sites) > 0 {
		p.Cost.Before = new(before.Cost + w.mastersRent(before, from.Masters))
	}
	w.asHeld(problem, before)
	p.Roles = w.served(before, best)
	to, commit, err := w.masters(m, best)
	if err != nil {
		return nil, err
	}
	p.Masters, p.Leader, p.CommitMillis = to.Masters, to.Leader, commit
	p.Matrix = w.basis(m, best, to.Masters, now)
	p.Cost.After += w.mastersRent(best, to.Masters)
	for j, s := range w.Sites {
		_, is := from.Sites[s.Name]
		_, will := to.Sites[s.Name]
		if is || will {
			p.Sites = append(p.Sites, w.stand(best, j))
		}
	}
	if w.cluster == nil {
		p.Steps = placement.Steps(from, to)
	} else if err := w.move(p, problem, before, best); err != nil {
		return nil, err
	}
	p.Changes = len(p.Steps) > 0
	return p, nil
}

func (p *Plan) rolesAt(site string) []string {
	if i := slices.IndexFunc(p.Sites, func(s Stand) bool { return s.Name == site }); i >= 0 {
		return p.Sites[i].Next
	}
	return nil
}

// layout is what stands now, by site and role.
func (w *Wish) layout() [][]bool {
	out := make([][]bool, 0, len(w.Sites))
	for _, s := range w.Sites {
		roles := make([]bool, len(w.Roles))
		for r, role := range w.Roles {
			roles[r] = slices.Contains(s.Now, role.Name)
		}
		out = append(out, roles)
	}
	return out
}

func (w *Wish) stand(plan *placement.Plan, site int) Stand {
	s := w.Sites[site]
	out := Stand{Name: s.Name, City: s.City, Now: s.Now, Next: []string{}, Rent: s.Rent}
	for r, role := range w.Roles {
		if plan.Roles[site][r] {
			out.Next = append(out.Next, role.Name)
			out.Rent += s.Price[role.Name]
		}
		for i, c := range w.Clients {
			if plan.Served[i][r] == site {
				out.Serves += c.Demand[role.Name]
			}
		}
	}
	return out
}

// masters places the masters of the plan, where the Wish asks for any; else they stay.
func (w *Wish) masters(m *wan.Matrix, best *placement.Plan) (placement.Fleet, float64, error) {
	now := w.Now()
	to := placement.Fleet{Sites: map[string][]string{}, Masters: now.Masters, Leader: now.Leader}
	commit := 0.0
	if w.Masters > 0 {
		q, err := w.quorum(m, best)
		if err != nil {
			return to, 0, err
		}
		to.Masters, to.Leader, commit = nil, w.Sites[q.Leader].Name, q.Commit
		for _, j := range q.Sites {
			to.Masters = append(to.Masters, w.Sites[j].Name)
		}
	}
	for j, s := range w.Sites {
		if next := w.stand(best, j).Next; len(next) > 0 || slices.Contains(to.Masters, s.Name) {
			to.Sites[s.Name] = next
		}
	}
	return to, commit, nil
}

// quorum chooses among the sites where a node will stand, or among all if those are too few.
func (w *Wish) quorum(m *wan.Matrix, best *placement.Plan) (placement.Quorum, error) {
	places, err := w.places(m)
	if err != nil {
		return placement.Quorum{}, err
	}
	rtt, edits, all, may := make([][]float64, len(places)), make([]float64, len(places)), make([]bool, len(places)), make([]bool, len(places))
	there := 0
	for j, at := range places {
		rtt[j] = row(m, at, places)
		all[j] = w.Sites[j].Master != "never" && !slices.ContainsFunc(w.Clients, func(c Client) bool { return c.shuns(w.Sites[j]) })
		if may[j] = all[j] && best.Has(j); may[j] {
			there++
		}
	}
	if there < w.Masters {
		if n := len(slices.DeleteFunc(slices.Clone(all), func(may bool) bool { return !may })); n < w.Masters && n < len(all) {
			return placement.Quorum{}, fmt.Errorf("%d masters: no plan can have this together with: the clients' zones, for a master holds everybody's data, and the sites that must have none; %d sites may have one", w.Masters, n)
		}
		may = all
	}
	for i, c := range w.Clients { // an edit comes from the node that serves its author
		if r := slices.IndexFunc(best.Served[i], func(site int) bool { return site >= 0 }); r >= 0 {
			edits[best.Served[i][r]] += c.Edits
		}
	}
	return w.affordableVoters(best, rtt, edits, may)
}

// served tells for each role how people are served, before and after; before may be nil.
func (w *Wish) served(before, after *placement.Plan) []Served {
	var out []Served
	for r, role := range w.Roles {
		a := after.Wait(r)
		s := Served{Name: role.Name, Mean: Change{After: a.Mean}, P50: Change{After: a.P50}, P95: Change{After: a.P95}, Within: Change{After: 100 * a.Within}}
		if before != nil && before.Serves(r) {
			b := before.Wait(r)
			b.Within *= 100
			s.Mean.Before, s.P50.Before, s.P95.Before, s.Within.Before = &b.Mean, &b.P50, &b.P95, &b.Within
		}
		out = append(out, s)
	}
	return out
}

// Served tells for each role how people are served in a plan.
func (w *Wish) Served(plan *placement.Plan) []Served { return w.served(nil, plan) }

// Chosen returns the names of a plan's sites.
func (w *Wish) Chosen(plan *placement.Plan) []string {
	var out []string
	for j, s := range w.Sites {
		if plan.Has(j) {
			out = append(out, s.Name)
		}
	}
	return out
}

// Fleet is what stands once the plan is carried out.
func (p *Plan) Fleet() placement.Fleet {
	if p.Move != nil {
		return p.Move.To
	}
	f := placement.Fleet{Sites: map[string][]string{}, Masters: p.Masters, Leader: p.Leader}
	for _, s := range p.Sites {
		if len(s.Next) > 0 || slices.Contains(p.Masters, s.Name) {
			f.Sites[s.Name] = s.Next
		}
	}
	return f
}

// Text writes a change with a format for a figure: "120 → 80".
func (c Change) Text(format string) string {
	after := fmt.Sprintf(format, c.After)
	if c.Before == nil {
		return after
	}
	return fmt.Sprintf(format, *c.Before) + " → " + after
}

func measured(p *placement.Problem) float64 {
	known, all := 0, 0
	for _, row := range p.RTT {
		for _, ms := range row {
			all++
			if !math.IsNaN(ms) {
				known++
			}
		}
	}
	return float64(known) / float64(all)
}

// Load reads a plan that was written as JSON.
func Load(r io.Reader) (*Plan, error) {
	var p Plan
	d := json.NewDecoder(r)
	d.DisallowUnknownFields()
	if err := d.Decode(&p); err != nil {
		return nil, fmt.Errorf("this is no plan: %w", err)
	}
	if p.FormatVersion != formatVersion {
		return nil, fmt.Errorf("the plan has format %d, and this program reads %d: make it anew", p.FormatVersion, formatVersion)
	}
	return &p, nil
}
