package placement

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
)

// A demand is something that a Problem asks for and that can be taken back.
type demand struct {
	what string
	drop func(*Problem)
}

// contradiction finds a smallest set of demands that no plan can meet together: each in turn is dropped, and stays
// out if there still is no plan without it (Chinneck and Dravnieks 1991). Most are innocent, so halves of them are
// tried first, then quarters.
func (p *Problem) contradiction(ctx context.Context) error {
	for i, c := range p.Clients {
		if slices.Max(c.Demand) > 0 && !slices.ContainsFunc(p.RTT[i], func(ms float64) bool { return !math.IsNaN(ms) }) {
			return wrong("client "+c.Name, "no site can serve it: see to it that round trips are measured from there")
		}
	}
	all := p.demands()
	kept := slices.Clone(all)
	for n := len(kept); n > 0; n /= 2 {
		for i := 0; i < len(kept) && ctx.Err() == nil; {
			less := slices.Concat(kept[:i], kept[min(i+n, len(kept)):])
			if m, _ := p.only(all, less).model(); m.possible(ctx) == nil {
				kept = less
			} else {
				i += n
			}
		}
	}
	if len(kept) == 0 || ctx.Err() != nil {
		return wrong("problem", "there is no plan, and the time given did not suffice to find what stands against what")
	}
	var names []string
	for _, d := range kept {
		names = append(names, d.what)
	}
	return wrong(names[0], "no plan can have this%s; change one of them", with(names[1:]))
}

func with(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return " together with: " + strings.Join(names, "; ")
}

// only returns the Problem with those of all its demands that are in kept.
func (p *Problem) only(all, kept []demand) *Problem {
	q := *p
	q.Roles, q.Sites, q.Clients = slices.Clone(p.Roles), slices.Clone(p.Sites), slices.Clone(p.Clients)
	for _, d := range all {
		if !slices.ContainsFunc(kept, func(o demand) bool { return o.what == d.what }) {
			d.drop(&q)
		}
	}
	return &q
}

func (p *Problem) demands() []demand {
	var out []demand
	add := func(drop func(*Problem), format string, args ...any) {
		out = append(out, demand{fmt.Sprintf(format, args...), drop})
	}
	for i, r := range p.Roles {
		if r.AtLeast > 0 {
			add(func(q *Problem) { q.Roles[i].AtLeast = 0 }, "%s at %d sites at least", r.Name, r.AtLeast)
		}
		if r.Reserve > 0 {
			add(func(q *Problem) { q.Roles[i].Reserve = 0 }, "a second site for %s within %g ms", r.Name, r.Reserve)
		}
		if r.Within > 0 {
			add(func(q *Problem) { q.Roles[i].Within = 0 }, "%s within %g ms", r.Name, r.Within)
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
