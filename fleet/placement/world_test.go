package placement

import (
	"compress/gzip"
	"encoding/csv"
	"math"
	"os"
	"strconv"
	"testing"
)

// worldProblem returns a Problem with five roles and real round-trip times between cities.
func worldProblem(t testing.TB, sites, clients int) *Problem {
	t.Helper()
	f, err := os.Open("../../../shared/data/wan-wondernetwork/rtt_matrix_ms.csv.gz")
	if err != nil {
		t.Skip("the round-trip data set is not available: ", err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	rows, err := csv.NewReader(z).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	p := &Problem{Worth: 0.4, Roles: []Role{
		{Name: "application", TargetMillis: 60},
		{Name: "sdk"},
		{Name: "async", MinSites: 2},
		{Name: "discovery", MinSites: 3},
		{Name: "help"},
	}}
	for j := range sites {
		p.Sites = append(p.Sites, Site{Name: rows[j+1][1], Rent: float64(60 + j*37%90), Price: []float64{20, 15, 15, 2, 1}})
	}
	for i := range clients {
		d := float64(1 + i*53%17)
		p.Clients = append(p.Clients, Client{Name: rows[i+1][1], Demand: []float64{d, d / 4, d / 10, 0.1, d / 20}})
		rtts := make([]float64, len(p.Sites))
		for j := range rtts {
			ms, err := strconv.ParseFloat(rows[i+1][j+2], 64)
			if err != nil {
				ms = math.NaN()
			}
			rtts[j] = ms
		}
		p.RTT = append(p.RTT, rtts)
	}
	return p
}
