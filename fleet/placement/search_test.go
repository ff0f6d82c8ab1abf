package placement

import (
	"math"
	"math/rand/v2"
	"testing"
)

// The search must agree with brute force.
func TestSearch_AgreesWithBruteForce(t *testing.T) {
	feasibleCount := 0
	for seed := range uint64(500) {
		m := randomModel(rand.New(rand.NewPCG(seed, 1)))
		want := math.Inf(1)
		l := make(layout, len(m.fixed))
		for bits := range 1 << len(l) {
			fits := true
			for s := range l {
				l[s] = bits>>s&1 == 1
				fits = fits && !(l[s] && m.fixed[s] == fixedClosed || !l[s] && m.fixed[s] == fixedOpen)
			}
			if fits {
				want = min(want, m.value(l))
			}
		}
		s := solve(t.Context(), m)
		if s.value != want && math.Abs(s.value-want) > 1e-6*want {
			t.Fatalf("seed %d: found %v, best is %v (%d sites, %d roles, count %d, budget %v, %d covering constraints)",
				seed, s.value, want, m.sites, m.roles, m.requiredSites, m.budget, len(m.coverages))
		}
		if s.bound > want+1e-6*want {
			t.Fatalf("seed %d: the bound %v is above the best layout, %v", seed, s.bound, want)
		}
		if !math.IsInf(want, 1) {
			feasibleCount++
		}
	}
	if feasibleCount < 300 {
		t.Errorf("only %d models are feasible, want at least 300", feasibleCount)
	}
}

// randomModel returns a small random model that uses a mix of all model features.
func randomModel(r *rand.Rand) *model {
	m := &model{sites: 2 + r.IntN(5), roles: 1 + r.IntN(2), budget: math.Inf(1)}
	if m.roles == 1 {
		m.sites += r.IntN(6)
	}
	slots := m.sites * m.roles
	m.price, m.fixed = make([]float64, slots), make([]slotState, slots)
	for range m.sites {
		m.rent = append(m.rent, float64(r.IntN(60)))
	}
	for s := range slots {
		m.price[s] = float64(r.IntN(30))
		switch r.IntN(12) {
		case 0:
			m.fixed[s] = fixedClosed
		case 1:
			m.fixed[s] = fixedOpen
		}
	}
	for range 3 + r.IntN(12) {
		c := request{role: r.IntN(m.roles)}
		for j := range m.sites {
			if r.IntN(5) > 0 {
				c.arcs = append(c.arcs, arc{j, float64(r.IntN(100))})
			}
		}
		sortArcs(c.arcs)
		m.requests = append(m.requests, c)
	}
	if r.IntN(3) == 0 {
		m.requiredSites = 1 + r.IntN(m.sites)
	}
	if r.IntN(3) == 0 {
		m.budget = float64(50 + r.IntN(200))
	}
	for range r.IntN(3) {
		n := coverage{minOpen: 1 + r.IntN(2)}
		for s := r.IntN(m.roles); s < slots; s += m.roles {
			if r.IntN(2) == 0 {
				n.slots = append(n.slots, s)
			}
		}
		m.coverages = append(m.coverages, n)
	}
	m.integral = r.IntN(2) == 0 // the costs are always integers, so the flag must not change the result
	return m
}
