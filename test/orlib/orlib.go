// Package orlib reads the p-median and warehouse location problems of Beasley's OR-Library (J. Opl Res. Soc. 41,
// 1990) as problems of placement. Their best values are published, so they tell whether the planner finds the best.
package orlib

import (
	"bufio"
	"encoding/csv"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strconv"

	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
)

// An Instance is a problem with its published best value.
type Instance struct {
	Name    string
	Best    float64
	Problem *placement.Problem
}

// Read returns the instances of a directory in the order of its file optima.csv: pmed/NAME.txt and cap/NAME.txt, as
// far as they are there. Problems of more than most sites are left out.
func Read(dir string, most int) ([]Instance, error) {
	f, err := os.Open(filepath.Join(dir, "optima.csv"))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	rows, err := csv.NewReader(f).ReadAll() // instance, clients, sites, p, optimum
	if err != nil {
		return nil, err
	}
	var out []Instance
	for _, row := range rows[1:] {
		if sites, _ := strconv.Atoi(row[2]); sites > most {
			continue
		}
		best, err := strconv.ParseFloat(row[4], 64)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", row[0], err)
		}
		p, err := open(dir, row[0])
		if os.IsNotExist(err) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", row[0], err)
		}
		out = append(out, Instance{row[0], best, p})
	}
	return out, nil
}

func open(dir, name string) (*placement.Problem, error) {
	read := medians
	f, err := os.Open(filepath.Join(dir, "pmed", name+".txt"))
	if os.IsNotExist(err) {
		read = warehouses
		f, err = os.Open(filepath.Join(dir, "cap", name+".txt"))
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return read(bufio.NewReader(f))
}

// medians reads a graph; each of its vertices is a client and may be one of the p sites.
func medians(r io.Reader) (*placement.Problem, error) {
	var n, edges, p int
	if _, err := fmt.Fscan(r, &n, &edges, &p); err != nil {
		return nil, err
	}
	d := make([][]float64, n)
	for i := range d {
		d[i] = make([]float64, n)
		for j := range d[i] {
			if i != j {
				d[i][j] = math.Inf(1)
			}
		}
	}
	for range edges {
		var a, b int
		var length float64
		if _, err := fmt.Fscan(r, &a, &b, &length); err != nil {
			return nil, err
		}
		d[a-1][b-1], d[b-1][a-1] = length, length // of an edge that is there twice the last length counts
	}
	for k := range n {
		for i := range n {
			for j := range n {
				d[i][j] = min(d[i][j], d[i][k]+d[k][j])
			}
		}
	}
	return problem(d, make([]float64, n), p), nil
}

// warehouses reads fixed costs of sites, and for each client what it costs to serve it from each of them. Capacities are
// not looked at.
func warehouses(r io.Reader) (*placement.Problem, error) {
	var n, clients int
	if _, err := fmt.Fscan(r, &n, &clients); err != nil {
		return nil, err
	}
	rent := make([]float64, n)
	for j := range n {
		var capacity string // in some files the word "capacity"
		if _, err := fmt.Fscan(r, &capacity, &rent[j]); err != nil {
			return nil, err
		}
	}
	cost := make([][]float64, clients)
	for i := range cost {
		var demand float64
		if _, err := fmt.Fscan(r, &demand); err != nil {
			return nil, err
		}
		cost[i] = make([]float64, n)
		for j := range cost[i] {
			if _, err := fmt.Fscan(r, &cost[i][j]); err != nil {
				return nil, err
			}
		}
	}
	return problem(cost, rent, 0), nil
}

func problem(cost [][]float64, rent []float64, count int) *placement.Problem {
	p := &placement.Problem{Roles: []placement.Role{{Name: "site"}}, RTT: cost, Worth: 1, Count: count}
	for j, v := range rent {
		p.Sites = append(p.Sites, placement.Site{Name: strconv.Itoa(j + 1), Rent: v})
	}
	for i := range cost {
		p.Clients = append(p.Clients, placement.Client{Name: strconv.Itoa(i + 1), Demand: []float64{1}})
	}
	return p
}
