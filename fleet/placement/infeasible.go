package placement

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
)

// A constraint is a requirement of a Problem that can be dropped.
type constraint struct {
	description string
	drop        func(*Problem)
}

// explainInfeasible returns an error that names a minimal set of conflicting constraints. It uses a
// deletion filter (Chinneck and Dravnieks 1991): each constraint is dropped in turn, and stays dropped if
// the problem is still infeasible. Most constraints are not part of the conflict, so it drops halves
// first, then quarters, and so on.
func (p *Problem) explainInfeasible(ctx context.Context) error {
	for i, c := range p.Clients {
		if slices.Max(c.Demand) > 0 && !slices.ContainsFunc(p.RTT[i], func(ms float64) bool { return !math.IsNaN(ms) }) {
			return newError("client "+c.Name, "no site can serve it: measure round-trip times from its location")
		}
	}
	all := p.constraints()
	conflict := slices.Clone(all)
	for n := len(conflict); n > 0; n /= 2 {
		for i := 0; i < len(conflict) && ctx.Err() == nil; {
			reduced := slices.Concat(conflict[:i], conflict[min(i+n, len(conflict)):])
			if m, _ := p.withOnlyConstraints(all, reduced).model(); m.findFeasible(ctx) == nil {
				conflict = reduced
			} else {
				i += n
			}
		}
	}
	if len(conflict) == 0 || ctx.Err() != nil {
		return newError("problem", "no plan exists, and the search for the conflicting constraints timed out")
	}
	var names []string
	for _, d := range conflict {
		names = append(names, d.description)
	}
	return newError(names[0], "no plan can satisfy this constraint%s; relax one of them", formatOtherConstraints(names[1:]))
}

func formatOtherConstraints(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return " together with: " + strings.Join(names, "; ")
}

// withOnlyConstraints returns a copy of p from which every constraint in all is dropped, except those in
// keep.
func (p *Problem) withOnlyConstraints(all, keep []constraint) *Problem {
	q := *p
	q.Roles, q.Sites, q.Clients = slices.Clone(p.Roles), slices.Clone(p.Sites), slices.Clone(p.Clients)
	for _, d := range all {
		if !slices.ContainsFunc(keep, func(o constraint) bool { return o.description == d.description }) {
			d.drop(&q)
		}
	}
	return &q
}

func (p *Problem) constraints() []constraint {
	var out []constraint
	add := func(drop func(*Problem), format string, args ...any) {
		out = append(out, constraint{fmt.Sprintf(format, args...), drop})
	}
	for i, r := range p.Roles {
		if r.MinSites > 0 {
			add(func(q *Problem) { q.Roles[i].MinSites = 0 }, "%s at %d or more sites", r.Name, r.MinSites)
		}
		if r.FailoverMillis > 0 {
			add(func(q *Problem) { q.Roles[i].FailoverMillis = 0 }, "a second site for %s within %g ms", r.Name, r.FailoverMillis)
		}
		if r.LimitMillis > 0 {
			add(func(q *Problem) { q.Roles[i].LimitMillis = 0 }, "%s within %g ms", r.Name, r.LimitMillis)
		}
	}
	for i, s := range p.Sites {
		if len(s.Never) > 0 {
			add(func(q *Problem) { q.Sites[i].Never = nil }, "never %s at %s", strings.Join(s.Never, ", "), s.Name)
		}
		if len(s.Must) > 0 {
			add(func(q *Problem) { q.Sites[i].Must = nil }, "%s at %s", strings.Join(s.Must, ", "), s.Name)
		}
	}
	for i, c := range p.Clients {
		if len(c.Excluded) > 0 {
			add(func(q *Problem) { q.Clients[i].Excluded = nil }, "%s not served by another office that is unreliable or behind NAT", c.Name)
		}
		if c.Zones != nil {
			add(func(q *Problem) { q.Clients[i].Zones = nil }, "data of %s only in %s", c.Name, strings.Join(c.Zones, ", "))
		}
	}
	if p.Count > 0 {
		add(func(q *Problem) { q.Count = 0 }, "%d sites", p.Count)
	}
	if p.Budget > 0 {
		add(func(q *Problem) { q.Budget = 0 }, "a budget of %g", p.Budget)
	}
	return out
}
