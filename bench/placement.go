package main

import (
	"compress/gzip"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"math"
	"os"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/placement"
	"github.com/tradepost-crm/tradepost/fleet/planner"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/test/orlib"
)

const (
	opPlacement = "site placement: OR-Library problem"
	opFleet     = "site placement: 200 sites, 5 roles"
)

// planning measures the placement planner on OR-Library problems, which have published optima, and on real
// cities.
var planning = section{
	name:       "placement",
	title:      "Site placement",
	operations: []string{opPlacement, opFleet},
	measure: func(b *bench, ctx context.Context) error {
		return errors.Join(b.measureFleetPlan(ctx), b.measureORLibrary(ctx))
	},
}

// planningBudget is the time allowed to solve one problem to proven optimality.
const planningBudget = time.Minute

func (b *bench) measureORLibrary(ctx context.Context) error {
	if !b.selected(opPlacement) {
		return nil
	}
	list, err := orlib.Read("../../shared/data/orlib", b.sites)
	if err != nil {
		b.note("skipped site placement: cannot read the OR-Library problems: %v", err)
		return nil
	}
	optimal, proved := 0, 0
	for _, i := range list {
		solveCtx, cancel := context.WithTimeout(ctx, planningBudget)
		began := time.Now()
		plan, err := placement.Solve(solveCtx, i.Problem)
		took := time.Since(began)
		cancel()
		if err != nil {
			return fmt.Errorf("plan of %s: %w", i.Name, err)
		}
		isOptimal := math.Abs(plan.Value-i.Optimum) < 1e-6*i.Optimum
		if isOptimal {
			optimal++
		}
		if plan.Gap() == 0 {
			proved++
		}
		b.add(row{operation: fmt.Sprintf("%s %s, %d sites", opPlacement, i.Name, len(i.Problem.Sites)),
			ours:   fmt.Sprintf("%s; found %.3f, published %.3f, gap %.3f %%", formatDuration(took), plan.Value, i.Optimum, 100*plan.Gap()),
			budget: "the published value, proved in ≤ 60 s", met: isOptimal && plan.Gap() == 0})
	}
	b.add(row{operation: opPlacement + "s, total", ours: fmt.Sprintf("of %d, %d with the published value, %d proved", len(list), optimal, proved),
		budget: "all, and ≥ 95 %", met: optimal == len(list) && 100*proved >= 95*len(list)})
	return nil
}

// measureFleetPlan computes a complete plan, including five masters and the rollout steps, for users in
// 200 cities.
func (b *bench) measureFleetPlan(ctx context.Context) error {
	const sites, budget = 200, 10 * time.Second
	if !b.selected(opFleet) || b.sites < sites {
		return nil
	}
	m, err := readCityRTTs("../../shared/data/wan-wondernetwork/rtt_matrix_ms.csv.gz")
	if err != nil {
		b.note("skipped the 200-site plan: cannot read the round-trip times between cities: %v", err)
		return nil
	}
	roles := []planner.Role{
		{Name: "application", Wanted: 60},
		{Name: "sdk"},
		{Name: "async", AtLeast: 2},
		{Name: "discovery", AtLeast: 3},
		{Name: "help"},
	}
	spec := &planner.Spec{Worth: 0.4, Masters: 5, Roles: roles}
	for i, s := range m.Sites[:sites] {
		d := float64(1 + i*53%17)
		price := map[string]float64{"application": 20, "sdk": 15, "async": 15, "discovery": 2, "help": 1}
		demand := map[string]float64{"application": d, "sdk": d / 4, "async": d / 10, "discovery": 0.1, "help": d / 20}
		spec.Sites = append(spec.Sites, planner.Site{Name: s.Name, Rent: float64(60 + i*37%90), Price: price})
		spec.Clients = append(spec.Clients, planner.Client{Name: s.Name, Edits: d / 10, Demand: demand})
	}
	ctx, cancel := context.WithTimeout(ctx, planningBudget)
	defer cancel()
	began := time.Now()
	plan, err := planner.Make(ctx, spec, m, began)
	if err != nil {
		return fmt.Errorf("plan of %d sites: %w", sites, err)
	}
	took := time.Since(began)
	summary := fmt.Sprintf("%s; %d sites chosen, gap %.3f %%", formatDuration(took), len(plan.Sites), 100*plan.Gap)
	b.add(row{operation: opFleet, ours: summary, budget: "≤ 10 s", met: took <= budget})
	return nil
}

// readCityRTTs reads a square matrix of round-trip times from a gzipped CSV file. The first column is the
// city's number and the second is its name.
func readCityRTTs(path string) (*wan.Matrix, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return nil, err
	}
	rows, err := csv.NewReader(z).ReadAll()
	if err != nil {
		return nil, err
	}
	var square strings.Builder
	for _, r := range rows {
		fmt.Fprintf(&square, "%s,%s\n", r[0], strings.Join(r[2:], ","))
	}
	return wan.ParseMatrix(strings.NewReader(square.String()), path)
}
