package placement

import (
	"context"
	"math"
	"slices"
)

// An ascent searches for the Lagrange multipliers that give the highest bound. It takes subgradient steps
// with the step length of Held, Wolfe and Crowder (1974), deflected by the previous step (Camerini, Fratta
// and Maffioli 1975).
type ascent struct {
	relaxation   *relaxation
	fixed        []slotState
	best         multipliers
	bound        float64
	openRate     []float64   // by slot: moving average of how often it was open, 0 to 1
	direction    multipliers // direction of the previous step
	stepFactor   float64     // multiplies the step length; halved when the bound stalls
	stalledSteps int         // steps since the bound last improved
	budgetScale  float64     // scales budget overruns to about one site's cost, so that all subgradients are of similar size
}

const (
	maxStalledSteps   = 15   // steps without improvement before the step length is halved
	minStepFactor     = 1e-3 // step length factor below which the ascent stops
	openRateSmoothing = 0.05 // weight of the latest layout in ascent.openRate
)

func newAscent(x *relaxation, fixed []slotState, p multipliers, factor float64) *ascent {
	m := x.m
	totalCost, sites := m.siteCost(slices.Repeat(layout{true}, len(fixed)))
	return &ascent{
		relaxation:  x,
		budgetScale: max(1e-9, totalCost/float64(sites)),
		fixed:       fixed,
		best:        p,
		bound:       math.Inf(-1),
		openRate:    make([]float64, len(fixed)),
		stepFactor:  factor,
		direction:   multipliers{make([]float64, len(m.requests)), make([]float64, len(m.coverages)), 0},
	}
}

// run takes at most n steps and reports whether the bound has reached limit. It passes each relaxed layout
// to visit, if that is not nil.
func (asc *ascent) run(ctx context.Context, n int, limit float64, visit func(layout)) bool {
	current := asc.best.clone()
	for i := 0; i < n && asc.stepFactor > minStepFactor && ctx.Err() == nil; i++ {
		asc.relaxation.run(asc.fixed, current)
		if asc.relaxation.bound > asc.bound+1e-9*math.Abs(asc.bound) || math.IsInf(asc.bound, -1) {
			if asc.relaxation.bound > asc.bound+1e-5*math.Abs(asc.bound) || i == 0 {
				asc.stalledSteps = 0
			}
			asc.bound = asc.relaxation.bound
			copy(asc.best.request, current.request)
			copy(asc.best.coverage, current.coverage)
			asc.best.budget = current.budget
		} else {
			asc.stalledSteps++
		}
		if asc.bound >= limit {
			return true
		}
		for s, state := range asc.relaxation.layout {
			asc.openRate[s] *= 1 - openRateSmoothing
			if state {
				asc.openRate[s] += openRateSmoothing
			}
		}
		if visit != nil {
			visit(asc.relaxation.layout)
		}
		if asc.stalledSteps >= maxStalledSteps {
			asc.stepFactor, asc.stalledSteps = asc.stepFactor/2, 0
			current = asc.best.clone()
			asc.relaxation.run(asc.fixed, current)
		}
		asc.step(&current, limit)
	}
	return asc.bound >= limit
}

// step updates the multipliers p so that the constraints that the relaxed layout violates cost more.
func (asc *ascent) step(p *multipliers, limit float64) {
	m, l := asc.relaxation.m, asc.relaxation.layout
	squaredNorm := 0.0
	deflect := func(old *float64, g float64) {
		*old = g + 0.3**old
		squaredNorm += *old * *old
	}
	for k, req := range m.requests {
		g := 1.0
		for _, a := range req.arcs {
			if a.cost >= p.request[k] {
				break
			}
			if l[a.site*m.roles+req.role] {
				g--
			}
		}
		deflect(&asc.direction.request[k], g)
	}
	deflectNonNegative := func(old *float64, g, price float64) {
		if price == 0 && g < 0 { // the multiplier cannot go below 0, and its subgradient would only shorten the step for the others
			*old, g = 0, 0
		}
		deflect(old, g)
	}
	for i, n := range m.coverages {
		deflectNonNegative(&asc.direction.coverage[i], float64(n.minOpen-n.countOpen(l)), p.coverage[i])
	}
	if !math.IsInf(m.budget, 1) {
		spent, _ := m.siteCost(l)
		deflectNonNegative(&asc.direction.budget, (spent-m.budget)/asc.budgetScale, p.budget)
	}
	if squaredNorm == 0 {
		asc.stepFactor = 0 // the relaxed layout violates nothing, so it is optimal
		return
	}
	t := asc.stepFactor * (limit*1.0005 - asc.relaxation.bound) / squaredNorm
	for k := range p.request {
		p.request[k] += t * asc.direction.request[k]
	}
	for i := range p.coverage {
		p.coverage[i] = max(0, p.coverage[i]+t*asc.direction.coverage[i])
	}
	p.budget = max(0, p.budget+t*asc.direction.budget/asc.budgetScale)
}

// branchSlot returns the free slot to branch on, or -1. It weights each slot's uncertainty by its cost,
// because branching on a cheap role barely moves the bound.
func (asc *ascent) branchSlot(fixed []slotState) slot {
	m, best, bestScore := asc.relaxation.m, -1, -1.0
	for s, state := range fixed {
		if state != free {
			continue
		}
		weight := 1 + m.price[s]
		if j := s / m.roles; !slices.Contains(fixed[j*m.roles:(j+1)*m.roles], fixedOpen) {
			weight += m.rent[j]
		}
		if d := weight * min(asc.openRate[s], 1-asc.openRate[s]); d > bestScore {
			best, bestScore = s, d
		}
	}
	return best
}
