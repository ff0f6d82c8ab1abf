package placement

import (
	"math"
	"math/rand/v2"
	"testing"
)

// A search must find what trying all layouts finds.
func TestSearch_AgreesWithAllLayouts(t *testing.T) {
	proved := 0
	for seed := range uint64(500) {
		m := draw(rand.New(rand.NewPCG(seed, 1)))
		want := math.Inf(1)
		l := make(layout, len(m.fixed))
		for bits := range 1 << len(l) {
			fits := true
			for s := range l {
				l[s] = bits>>s&1 == 1
				fits = fits && !(l[s] && m.fixed[s] == shut || !l[s] && m.fixed[s] == open)
			}
			if fits {
				want = min(want, m.value(l))
			}
		}
		s := solve(t.Context(), m)
		if s.value != want && math.Abs(s.value-want) > 1e-6*want {
			t.Fatalf("seed %d: found %v, best is %v (%d sites, %d roles, count %d, budget %v, %d needs)", seed, s.value, want, m.sites, m.roles, m.count, m.budget, len(m.needs))
		}
		if s.bound > want+1e-6*want {
			t.Fatalf("seed %d: the bound %v is above the best layout, %v", seed, s.bound, want)
		}
		if !math.IsInf(want, 1) {
			proved++
		}
	}
	if proved < 300 {
		t.Errorf("only %d of the models can be served: too few to tell", proved)
	}
}

// draw makes a small model with some of all that a model may have.
func draw(r *rand.Rand) *model {
	m := &model{sites: 2 + r.IntN(5), roles: 1 + r.IntN(2), budget: math.Inf(1)}
	if m.roles == 1 {
		m.sites += r.IntN(6)
	}
	spots := m.sites * m.roles
	m.price, m.fixed = make([]float64, spots), make([]choice, spots)
	for range m.sites {
		m.rent = append(m.rent, float64(r.IntN(60)))
	}
	for s := range spots {
		m.price[s] = float64(r.IntN(30))
		switch r.IntN(12) {
		case 0:
			m.fixed[s] = shut
		case 1:
			m.fixed[s] = open
		}
	}
	for range 3 + r.IntN(12) {
		c := call{role: r.IntN(m.roles)}
		for j := range m.sites {
			if r.IntN(5) > 0 {
				c.arcs = append(c.arcs, arc{j, float64(r.IntN(100))})
			}
		}
		sortArcs(c.arcs)
		m.calls = append(m.calls, c)
	}
	if r.IntN(3) == 0 {
		m.count = 1 + r.IntN(m.sites)
	}
	if r.IntN(3) == 0 {
		m.budget = float64(50 + r.IntN(200))
	}
	for range r.IntN(3) {
		n := need{least: 1 + r.IntN(2)}
		for s := r.IntN(m.roles); s < spots; s += m.roles {
			if r.IntN(2) == 0 {
				n.spots = append(n.spots, s)
			}
		}
		m.needs = append(m.needs, n)
	}
	m.whole = r.IntN(2) == 0 // they are: knowing it must change nothing
	return m
}
