// Package orlib reads the p-median and warehouse location problems of Beasley's OR-Library (J. Opl Res.
// Soc. 41, 1990) as placement problems. Their optimal values are published, so tests can check that the
// planner finds them.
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

	"github.com/tradepost-crm/tradepost/fleet/placement"
)

// An Instance is a problem with its published optimal value.
type Instance struct {
	Name    string
	Optimum float64
	Problem *placement.Problem
}

// Read returns the instances listed in dir/optima.csv, in order. It loads each from pmed/NAME.txt or
// cap/NAME.txt. It skips instances whose file is missing or that have more than maxSites sites.
func Read(dir string, maxSites int) ([]Instance, error) {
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
		if sites, _ := strconv.Atoi(row[2]); sites > maxSites {
			continue
		}
		best, err := strconv.ParseFloat(row[4], 64)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", row[0], err)
		}
		p, err := readProblem(dir, row[0])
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

func readProblem(dir, name string) (*placement.Problem, error) {
	read := readPMedian
	f, err := os.Open(filepath.Join(dir, "pmed", name+".txt"))
	if os.IsNotExist(err) {
		read = readWarehouses
		f, err = os.Open(filepath.Join(dir, "cap", name+".txt"))
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return read(bufio.NewReader(f))
}

// readPMedian reads a p-median problem: a graph in which every vertex is both a client and a candidate for
// the p sites.
func readPMedian(r io.Reader) (*placement.Problem, error) {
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
		d[a-1][b-1], d[b-1][a-1] = length, length // if an edge is listed twice, the last length wins
	}
	for k := range n {
		for i := range n {
			for j := range n {
				d[i][j] = min(d[i][j], d[i][k]+d[k][j])
			}
		}
	}
	return newProblem(d, make([]float64, n), p), nil
}

// readWarehouses reads a warehouse location problem: each site's fixed cost, and the cost of serving each
// client from each site. It ignores capacities.
func readWarehouses(r io.Reader) (*placement.Problem, error) {
	var n, clients int
	if _, err := fmt.Fscan(r, &n, &clients); err != nil {
		return nil, err
	}
	fixedCosts := make([]float64, n)
	for j := range n {
		var capacity string // some files have the literal word "capacity" here
		if _, err := fmt.Fscan(r, &capacity, &fixedCosts[j]); err != nil {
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
	return newProblem(cost, fixedCosts, 0), nil
}

func newProblem(cost [][]float64, fixedCosts []float64, count int) *placement.Problem {
	p := &placement.Problem{Roles: []placement.Role{{Name: "site"}}, RTT: cost, Worth: 1, Count: count}
	for j, v := range fixedCosts {
		p.Sites = append(p.Sites, placement.Site{Name: strconv.Itoa(j + 1), Rent: v})
	}
	for i := range cost {
		p.Clients = append(p.Clients, placement.Client{Name: strconv.Itoa(i + 1), Demand: []float64{1}})
	}
	return p
}
