package placement

import (
	"context"
	"errors"
	"math"
	"strings"
	"testing"
	"time"
)

// sampleProblem returns a problem with clients in Lisbon and Madrid, and candidate sites in both cities
// and in Virginia.
func sampleProblem() *Problem {
	return &Problem{
		Roles:   []Role{{Name: "application"}},
		Sites:   []Site{{Name: "lisbon", Zone: "eu", Rent: 100}, {Name: "madrid", Zone: "eu", Rent: 80}, {Name: "virginia", Zone: "us", Rent: 10}},
		Clients: []Client{{Name: "lisbon", Zones: []string{"eu"}, Demand: []float64{10}}, {Name: "madrid", Demand: []float64{2}}},
		RTT:     [][]float64{{1, 12, 110}, {12, 1, 100}},
		Worth:   1,
	}
}

func TestSolve_TradesLatencyAgainstRent(t *testing.T) {
	for _, c := range []struct {
		name  string
		worth float64
		want  string
	}{
		{"latency is nearly free", 0.01, "madrid"}, // the data of Lisbon's customers may not leave Europe
		{"latency matters", 1, "lisbon"},
		{"latency is expensive", 100, "lisbon madrid"},
	} {
		p := sampleProblem()
		p.Worth = c.worth
		plan, err := Solve(t.Context(), p)
		if err != nil {
			t.Fatal(err)
		}
		if got := siteNames(plan); got != c.want || plan.Gap() > 0 {
			t.Errorf("%s: sites %s with gap %v, want %s", c.name, got, plan.Gap(), c.want)
		}
	}
}

func siteNames(p *Plan) string {
	var out []string
	for j, s := range p.problem.Sites {
		if p.HasAnyRole(j) {
			out = append(out, s.Name)
		}
	}
	return strings.Join(out, " ")
}

func TestSolve_NamesConflictingConstraints(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*Problem)
		want   []string
	}{
		{"budget conflicts with latency limit", func(p *Problem) { p.Budget, p.Roles[0].LimitMillis = 100, 5 },
			[]string{"application within 5 ms", "a budget of 100"}},
		{"residency conflicts with forbidden sites", func(p *Problem) { p.Sites[0].Never, p.Sites[1].Never = []string{"*"}, []string{"application"} },
			[]string{"never * at lisbon", "never application at madrid", "data of lisbon only in eu"}},
		{"site count conflicts with role minimum", func(p *Problem) { p.Count, p.Roles[0].MinSites = 1, 2 },
			[]string{"application at 2 or more sites", "1 sites"}},
		{"no measured link", func(p *Problem) { p.RTT[1] = []float64{math.NaN(), math.NaN(), math.NaN()} }, []string{"no site can serve"}},
		{"no worth", func(p *Problem) { p.Worth = 0 }, []string{"worth: "}},
		{"negative round trip", func(p *Problem) { p.RTT[1][0] = -3 }, []string{"client madrid", "-3 ms"}},
	} {
		p := sampleProblem()
		c.change(p)
		_, err := Solve(t.Context(), p)
		if err == nil {
			t.Errorf("%s: a plan was found", c.name)
			continue
		}
		for _, part := range c.want {
			if !strings.Contains(err.Error(), part) {
				t.Errorf("%s: %q does not name %q", c.name, err, part)
			}
		}
	}
}

func TestSolve_NamesConflictingConstraintsAmongManySites(t *testing.T) {
	p := worldProblem(t, 40, 40)
	p.Budget, p.Roles[2].MinSites = 150, 0
	for i := range p.Clients {
		p.Clients[i].Zones = []string{"eu"}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // it takes milliseconds
	defer cancel()
	const want = "discovery at 3 or more sites: no plan can satisfy this constraint together with: a budget of 150;"
	if _, err := Solve(ctx, p); err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Error(err)
	}
}

func TestFrontier_MoreSitesLowerLatency(t *testing.T) {
	p := worldProblem(t, 24, 24)
	plans, undecided, err := Frontier(t.Context(), p, 6)
	if err != nil || len(plans) != 4 || undecided != nil { // the discovery role needs at least three sites
		t.Fatalf("got %d plans and error %v, want 4 plans and none undecided", len(plans), err)
	}
	last := math.Inf(1)
	for i, plan := range plans {
		latency := plan.Latency(0)
		if latency.Mean > last || plan.Gap() > 0 {
			t.Errorf("%d sites: got mean latency %.1f ms, want at most %.1f ms; got gap %v, want 0", i+3, latency.Mean, last, plan.Gap())
		}
		last = latency.Mean
	}
}

// 200 sites and five roles take a few seconds.
func TestSolve_LargeFleet(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: plans 200 sites")
	}
	p := worldProblem(t, 200, 200)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	start := time.Now()
	plan, err := Solve(ctx, p)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%v, gap %.4f%%, %.1f ms on average, at %s", time.Since(start).Round(time.Millisecond), 100*plan.Gap(), plan.Latency(0).Mean, siteNames(plan))
	if plan.Gap() > 0.001 {
		t.Errorf("got optimality gap %.2f%%, want at most 0.1%%", 100*plan.Gap())
	}
}

// A plan is available immediately, even if the budget is tight and several roles need more than one site.
func TestSolve_HasAPlanBeforeTheSearch(t *testing.T) {
	p := worldProblem(t, 40, 40)
	p.Budget = 700
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if plan, err := Solve(ctx, p); err != nil || plan.Cost > p.Budget {
		t.Errorf("got plan %+v and error %v, want a plan within the budget", plan, err)
	}
}

// The budget multiplier raises the bound above the value of the best plan without a budget.
func TestAscent_BudgetRaisesBound(t *testing.T) {
	p := worldProblem(t, 40, 40)
	unlimited, err := Solve(t.Context(), p)
	if err != nil {
		t.Fatal(err)
	}
	p.Budget = unlimited.Cost / 3
	m, _ := p.model()
	c := newAscent(newRelaxation(m), m.fixed, multipliers{make([]float64, len(m.requests)), make([]float64, len(m.coverages)), 0}, 1.5)
	if c.run(t.Context(), 3000, 3*unlimited.Value, nil); c.bound < 1.1*unlimited.Value {
		t.Errorf("got bound %v with a third of the budget, want at least 10%% above the unlimited optimum %v", c.bound, unlimited.Value)
	}
}

func TestFrontier_TimeoutIsUndecided(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, undecided, err := Frontier(ctx, sampleProblem(), 3); !errors.Is(err, ErrUndecided) || len(undecided) != 3 {
		t.Errorf("got undecided counts %v and error %v, want 3 counts and ErrUndecided", undecided, err)
	}
}
