package planfile

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// A Reason says why a site has a node in the plan, or none, and what would change that. Money is a month's.
type Reason struct {
	Site        string   `json:"site"`
	In          bool     `json:"in"`
	Master      bool     `json:"master"`
	Pinned      bool     `json:"pinned"`
	Rent        float64  `json:"rent"`
	Serves      []string `json:"serves"`                  // clients, in the best plan that has the site
	Margin      *float64 `json:"margin"`                  // what the best plan that decides otherwise costs more, waiting counted; null: none was found
	Sites       []string `json:"sites"`                   // of that plan
	Against     string   `json:"against,omitempty"`       // why none was
	TurningRent *float64 `json:"turning_rent"`            // at which the plan turns, within 0.01; null: none was found
	Factor      float64  `json:"demand_factor,omitempty"` // on the requests of those clients that turns it, within 2 %; absent: none from 1/64 to 64 was found
	Gap         float64  `json:"gap"`                     // the larger of the two plans'
	Unfinished  bool     `json:"unfinished,omitempty"`    // time ran out, so what was not found may exist
}

// Explain gives the Reason for w.Sites[site], as far as it is found until ctx ends. Each figure comes from asking
// [Make] again with another Wish, so that masters and budget count as they do there. The errors are those of Make.
func Explain(ctx context.Context, w *Wish, m *wan.Matrix, site int) (Reason, error) {
	half, cancel := placement.Portion(ctx, 2)
	defer cancel()
	plan, err := Make(half, w, m, time.Time{})
	if err != nil {
		return Reason{}, err
	}
	s := w.Sites[site]
	q := whatIf{w, m, site, plan.Fleet().Has(s.Name)}
	why := Reason{Site: s.Name, In: q.in, Master: slices.Contains(plan.Masters, s.Name), Pinned: len(s.Must) > 0, Rent: s.Rent, Gap: plan.Gap, Serves: q.clients(plan), Unfinished: half.Err() != nil}
	other, err := q.otherwise(ctx)
	if err != nil {
		why.Against, why.Unfinished = err.Error(), why.Unfinished || errors.Is(err, placement.ErrUndecided)
		return why, nil
	}
	if !q.in {
		why.Serves = q.clients(other)
	}
	why.Margin, why.Sites, why.Gap = new(other.total()-plan.total()), other.Fleet().Names(), max(plan.Gap, other.Gap)
	if !why.Pinned {
		why.TurningRent, why.Factor = q.turningRent(ctx, plan, other), q.turningFactor(ctx, why.Serves)
	}
	why.Unfinished = why.Unfinished || ctx.Err() != nil
	return why, nil
}

// total is all that the plan costs, masters and waiting counted.
func (p *Plan) total() float64 { return p.Cost.After + p.placed.Value - p.placed.Cost }

// A whatIf asks what becomes of a site when the Wish changes.
type whatIf struct {
	wish   *Wish
	matrix *wan.Matrix
	site   int
	in     bool // the plan of the Wish as it is has the site
}

func (q whatIf) clients(p *Plan) (out []string) {
	for i, c := range q.wish.Clients {
		if slices.Contains(p.placed.Served[i], q.site) {
			out = append(out, c.Name)
		}
	}
	return out
}

// turned returns the plan of a changed Wish, or an error unless that decides otherwise about the site.
func (q whatIf) turned(ctx context.Context, change func(*Wish, *Site)) (*Plan, error) {
	w := *q.wish
	w.Sites, w.Clients = slices.Clone(w.Sites), slices.Clone(w.Clients)
	change(&w, &w.Sites[q.site])
	p, err := Make(ctx, &w, q.matrix, time.Time{})
	if err == nil && p.Fleet().Has(w.Sites[q.site].Name) == q.in {
		return nil, errors.New("its node stays in any plan, for a master or a role that the file does not place")
	}
	return p, err
}

// turns is false once ctx has ended: a search that was cut short shows nothing.
func (q whatIf) turns(ctx context.Context, change func(*Wish, *Site)) bool {
	if ctx.Err() != nil {
		return false
	}
	_, err := q.turned(ctx, change)
	return err == nil && ctx.Err() == nil
}

// otherwise returns the best plan without the site if it is in, else with any role that it may have.
func (q whatIf) otherwise(ctx context.Context) (*Plan, error) {
	if !q.in {
		return q.withSite(ctx)
	}
	return q.turned(ctx, func(w *Wish, s *Site) {
		if s.Must, s.Never = nil, []string{"*"}; w.Masters > 0 {
			s.Master = "never"
		}
	})
}

func (q whatIf) withSite(ctx context.Context) (best *Plan, against error) {
	against = errors.New("all roles are forbidden there")
	gap := 0.0
	for i, r := range q.wish.Roles {
		if q.wish.Sites[q.site].forbids(r.Name) {
			continue
		}
		part, cancel := placement.Portion(ctx, len(q.wish.Roles)-i)
		p, err := q.turned(part, func(_ *Wish, s *Site) { s.Must = []string{r.Name} })
		cancel()
		if err != nil {
			against = err
		} else if gap = max(gap, p.Gap); best == nil || p.total() < best.total() {
			best = p
		}
	}
	if best == nil {
		return nil, against
	}
	best.Gap = gap
	return best, nil
}

// turningRent finds Reason.TurningRent. Unless the budget or the masters interfere, it is where both plans are equal.
func (q whatIf) turningRent(ctx context.Context, plan, other *Plan) *float64 {
	turns := func(rent float64) bool { return q.turns(ctx, func(_ *Wish, s *Site) { s.Rent = rent }) }
	rent, way, farthest := q.wish.Sites[q.site].Rent, -1.0, 0.0
	if q.in {
		way, farthest = 1, rent+other.total()+1
	}
	if equal := rent + way*(other.Value-plan.Value); turns(equal+way*0.005) && !turns(equal-way*0.005) && ctx.Err() == nil {
		return &equal
	}
	if at, ok := bisect(ctx, rent, farthest, 0.001, turns); ok {
		return new(math.Round(100*at) / 100)
	}
	return nil
}

// turningFactor finds Reason.Factor.
func (q whatIf) turningFactor(ctx context.Context, clients []string) float64 {
	farthest := math.Log(64)
	if q.in {
		farthest = -farthest
	}
	at, ok := bisect(ctx, 0, farthest, math.Log(1.02), func(log float64) bool {
		return q.turns(ctx, func(w *Wish, _ *Site) { w.scaleDemand(clients, math.Exp(log)) })
	})
	if !ok {
		return 0
	}
	return math.Exp(at)
}

func (w *Wish) scaleDemand(clients []string, factor float64) {
	for i, c := range w.Clients {
		if slices.Contains(clients, c.Name) {
			w.Clients[i].Demand = maps.Clone(c.Demand)
			for role := range c.Demand {
				w.Clients[i].Demand[role] *= factor
			}
		}
	}
}

// bisect returns a point at which turns is true, within the tolerance of one at which it is not. It fails if turns is
// false at the far end too, or ctx ends.
func bisect(ctx context.Context, near, far, tolerance float64, turns func(float64) bool) (float64, bool) {
	if !turns(far) {
		return 0, false
	}
	for width := math.Abs(far - near); width > tolerance && ctx.Err() == nil; width /= 2 {
		if mid := (near + far) / 2; turns(mid) {
			far = mid
		} else {
			near = mid
		}
	}
	return far, ctx.Err() == nil
}
