package placement

import (
	"context"
	"errors"
	"math"
	"strings"
	"testing"
	"time"
)

// iberia: people in Lisbon and Madrid, and nodes may stand there and in Frankfurt.
func iberia() *Problem {
	return &Problem{
		Roles:   []Role{{Name: "application"}},
		Sites:   []Site{{Name: "lisbon", Zone: "eu", Rent: 100}, {Name: "madrid", Zone: "eu", Rent: 80}, {Name: "virginia", Zone: "us", Rent: 10}},
		Clients: []Client{{Name: "lisbon", Zones: []string{"eu"}, Demand: []float64{10}}, {Name: "madrid", Demand: []float64{2}}},
		RTT:     [][]float64{{1, 12, 110}, {12, 1, 100}},
		Worth:   1,
	}
}

func TestSolve_WeighsWaitingAgainstRent(t *testing.T) {
	for _, c := range []struct {
		name  string
		worth float64
		want  string
	}{
		{"waiting is nearly free", 0.01, "madrid"}, // the data of Lisbon's customers may not leave Europe
		{"waiting counts", 1, "lisbon"},
		{"waiting is dear", 100, "lisbon madrid"},
	} {
		p := iberia()
		p.Worth = c.worth
		plan, err := Solve(t.Context(), p)
		if err != nil {
			t.Fatal(err)
		}
		if got := names(plan); got != c.want || plan.Gap() > 0 {
			t.Errorf("%s: sites %s with gap %v, want %s", c.name, got, plan.Gap(), c.want)
		}
	}
}

func names(p *Plan) string {
	var out []string
	for j, s := range p.problem.Sites {
		if p.Has(j) {
			out = append(out, s.Name)
		}
	}
	return strings.Join(out, " ")
}

func TestSolve_NamesWhatStandsAgainstWhat(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*Problem)
		want   []string
	}{
		{"budget and speed", func(p *Problem) { p.Budget, p.Roles[0].Within = 100, 5 }, []string{"application within 5 ms", "a budget of 100"}},
		{"residency and ban", func(p *Problem) { p.Sites[0].Never, p.Sites[1].Never = []string{"*"}, []string{"application"} },
			[]string{"never * at lisbon", "never application at madrid", "data of lisbon only in eu"}},
		{"count", func(p *Problem) { p.Count, p.Roles[0].AtLeast = 1, 2 }, []string{"application at 2 sites at least", "1 sites"}},
		{"no line", func(p *Problem) { p.RTT[1] = []float64{math.NaN(), math.NaN(), math.NaN()} }, []string{"no site can serve"}},
		{"no worth", func(p *Problem) { p.Worth = 0 }, []string{"worth: "}},
		{"nonsense", func(p *Problem) { p.RTT[1][0] = -3 }, []string{"client madrid", "-3 ms"}},
	} {
		p := iberia()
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

func TestSolve_NamesWhatStandsAgainstWhatAmongManySites(t *testing.T) {
	p := world(t, 40, 40)
	p.Budget, p.Roles[2].AtLeast = 150, 0
	for i := range p.Clients {
		p.Clients[i].Zones = []string{"eu"}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // it takes milliseconds
	defer cancel()
	if _, err := Solve(ctx, p); err == nil || !strings.HasPrefix(err.Error(), "discovery at 3 sites at least: no plan can have this together with: a budget of 150;") {
		t.Error(err)
	}
}

func TestFrontier_MoreSitesWaitLess(t *testing.T) {
	p := world(t, 24, 24)
	plans, undecided, err := Frontier(t.Context(), p, 6)
	if err != nil || len(plans) != 4 || undecided != nil { // three sites at least, because of discovery
		t.Fatalf("%d plans, %v", len(plans), err)
	}
	last := math.Inf(1)
	for i, plan := range plans {
		w := plan.Wait(0)
		if w.Mean > last || plan.Gap() > 0 {
			t.Errorf("%d sites: %.1f ms, and %.1f with one less; gap %v", i+3, w.Mean, last, plan.Gap())
		}
		last = w.Mean
	}
}

// 200 sites and five roles take a few seconds.
func TestSolve_LargeFleet(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: plans 200 sites")
	}
	p := world(t, 200, 200)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	begun := time.Now()
	plan, err := Solve(ctx, p)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%v, gap %.4f%%, %.1f ms on average, at %s", time.Since(begun).Round(time.Millisecond), 100*plan.Gap(), plan.Wait(0).Mean, names(plan))
	if plan.Gap() > 0.001 {
		t.Errorf("the plan may be %.2f%% from the best one", 100*plan.Gap())
	}
}

// A plan is there at any time, also where the budget is tight and several roles need more than one site.
func TestSolve_HasAPlanBeforeTheSearch(t *testing.T) {
	p := world(t, 40, 40)
	p.Budget = 700
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if plan, err := Solve(ctx, p); err != nil || plan.Cost > p.Budget {
		t.Errorf("%+v, %v", plan, err)
	}
}

// The price of money is what lifts the bound above that of a plan without a budget.
func TestClimb_ABudgetRaisesTheBound(t *testing.T) {
	p := world(t, 40, 40)
	unlimited, err := Solve(t.Context(), p)
	if err != nil {
		t.Fatal(err)
	}
	p.Budget = unlimited.Cost / 3
	m, _ := p.model()
	c := climbFrom(relax(m), m.fixed, prices{make([]float64, len(m.calls)), make([]float64, len(m.needs)), 0}, 1.5)
	if c.steps(t.Context(), 3000, 3*unlimited.Value, nil); c.bound < 1.1*unlimited.Value {
		t.Errorf("the bound is %v with a third of the money, and the best plan with all of it has %v", c.bound, unlimited.Value)
	}
}

func TestFrontier_TimeThatRunsOutProvesNothing(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, undecided, err := Frontier(ctx, iberia(), 3); !errors.Is(err, ErrUndecided) || len(undecided) != 3 {
		t.Errorf("undecided %v, %v", undecided, err)
	}
}
