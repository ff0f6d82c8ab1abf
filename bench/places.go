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

	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
	"github.com/tradepost-crm/tradepost/test/orlib"
)

const (
	opPlaces = "plans of sites: the published problem"
	opFleet  = "plans of sites: 200 sites, 5 roles"
)

// places measures the planner on the problems of the OR-Library, whose best answers are published, and on real cities.
var places = section{operations: []string{opPlaces, opFleet}, measure: func(b *bench, ctx context.Context) error {
	return errors.Join(b.measureFleetPlan(ctx), b.measurePlaces(ctx))
}}

// placesBudget is what one problem may take until its best answer is proved.
const placesBudget = time.Minute

func (b *bench) measurePlaces(ctx context.Context) error {
	if !b.wants(opPlaces) {
		return nil
	}
	list, err := orlib.Read("../../shared/data/orlib", b.sites)
	if err != nil {
		b.note("plans of sites are left out: the problems of the OR-Library are not there: %v", err)
		return nil
	}
	optimal, proved := 0, 0
	for _, i := range list {
		limited, cancel := context.WithTimeout(ctx, placesBudget)
		began := time.Now()
		plan, err := placement.Solve(limited, i.Problem)
		took := time.Since(began)
		cancel()
		if err != nil {
			return fmt.Errorf("plan of %s: %w", i.Name, err)
		}
		found := math.Abs(plan.Value-i.Best) < 1e-6*i.Best
		if found {
			optimal++
		}
		if plan.Gap() == 0 {
			proved++
		}
		b.add(row{operation: fmt.Sprintf("%s %s, %d sites", opPlaces, i.Name, len(i.Problem.Sites)),
			ours:   fmt.Sprintf("%s; found %.3f, published %.3f, gap %.3f %%", span(took), plan.Value, i.Best, 100*plan.Gap()),
			budget: "the published value, proved in ≤ 60 s", met: found && plan.Gap() == 0})
	}
	b.add(row{operation: opPlaces + "s together", ours: fmt.Sprintf("of %d, %d with the published value, %d proved", len(list), optimal, proved),
		budget: "all, and ≥ 95 %", met: optimal == len(list) && 100*proved >= 95*len(list)})
	return nil
}

// measureFleetPlan makes a whole plan, with five masters and its steps, for people in 200 cities.
func (b *bench) measureFleetPlan(ctx context.Context) error {
	const sites, budget = 200, 10 * time.Second
	if !b.wants(opFleet) || b.sites < sites {
		return nil
	}
	m, err := readCities("../../shared/data/wan-wondernetwork/rtt_matrix_ms.csv.gz")
	if err != nil {
		b.note("the plan of 200 sites is left out: the round trips of real cities are not there: %v", err)
		return nil
	}
	w := &planfile.Wish{Worth: 0.4, Masters: 5, Roles: []planfile.Role{{Name: "application", Wanted: 60}, {Name: "sdk"}, {Name: "async", AtLeast: 2}, {Name: "discovery", AtLeast: 3}, {Name: "help"}}}
	for i, s := range m.Sites[:sites] {
		d := float64(1 + i*53%17)
		w.Sites = append(w.Sites, planfile.Site{Name: s.Name, Rent: float64(60 + i*37%90), Price: map[string]float64{"application": 20, "sdk": 15, "async": 15, "discovery": 2, "help": 1}})
		w.Clients = append(w.Clients, planfile.Client{Name: s.Name, Edits: d / 10, Demand: map[string]float64{"application": d, "sdk": d / 4, "async": d / 10, "discovery": 0.1, "help": d / 20}})
	}
	ctx, cancel := context.WithTimeout(ctx, placesBudget)
	defer cancel()
	began := time.Now()
	plan, err := planfile.Make(ctx, w, m, began)
	if err != nil {
		return fmt.Errorf("plan of %d sites: %w", sites, err)
	}
	took := time.Since(began)
	b.add(row{operation: opFleet, ours: fmt.Sprintf("%s; %d sites chosen, gap %.3f %%", span(took), len(plan.Sites), 100*plan.Gap), budget: "≤ 10 s", met: took <= budget})
	return nil
}

// readCities reads a square table whose cities go by number, and have their names in a second column.
func readCities(path string) (*wan.Matrix, error) {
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
