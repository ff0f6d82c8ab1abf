package cluster

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/fleet/atlas"
	"github.com/tradepost-crm/tradepost/fleet/placement"
	"github.com/tradepost-crm/tradepost/fleet/planner"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// planFlags are the flags shared by the commands that compute a plan.
type planFlags struct {
	rtt, demand, fleet string
	timeLimit          time.Duration
}

func (p *planFlags) register(f *pflag.FlagSet) {
	f.StringVar(&p.rtt, "rtt", "world", "source of round-trip times: cluster (measured by nodes), "+
		"world (built in: measured in July 2020, or estimated) or a CSV file")
	f.StringVar(&p.demand, "demand", "file", "source of request rates: cluster (counted by nodes) or file")
	f.StringVar(&p.fleet, "fleet", "auto", "source of the current placement: cluster, file, or auto (cluster if you have a token and the file has none)")
	f.DurationVar(&p.timeLimit, "time-limit", 10*time.Second, "time limit for the search; when it is reached, the best plan so far is returned")
}

// planningError converts err, the result of computing a plan from the named spec file, into the error that
// the command returns. It returns nil on success. ctx must be the command's context, without the
// --time-limit deadline.
func planningError(ctx context.Context, name string, err error) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, placement.ErrUndecided):
		return cli.UsageError("--time-limit", "%v; increase the time limit", err)
	case err != nil:
		return cli.UsageError(name, "%v", err)
	}
	return nil
}

// readSpec loads the named placement spec and the round-trip time matrix.
func readSpec(ctx context.Context, c *cli.Env, name string, p planFlags) (*planner.Spec, *wan.Matrix, error) {
	if isOfficeList(name) {
		return nil, nil, cli.UsageError(name, "this command needs a placement spec in YAML; for a list of offices, run `tradepost plan %s`", name)
	}
	if p.demand != "file" && p.demand != "cluster" {
		return nil, nil, cli.UsageError("--demand", "invalid value %q: must be file or cluster", p.demand)
	}
	b, err := cli.ReadInput(c, name, 4<<20)
	if err != nil {
		return nil, nil, err
	}
	spec, err := planner.Read(bytes.NewReader(b))
	if err != nil {
		return nil, nil, cli.UsageError(name, "%v", err)
	}
	if err := loadCurrentPlacement(ctx, c, spec, name, p.fleet); err != nil {
		return nil, nil, err
	}
	var demands []wan.Demand
	if p.demand == "cluster" {
		if demands, err = fetchDemand(ctx, c); err != nil {
			return nil, nil, err
		}
	}
	var matrix *wan.Matrix
	if p.rtt == "world" {
		matrix, err = atlasMatrix(c, name, spec, demands)
	} else {
		matrix, err = loadRTTMatrix(ctx, c, p.rtt)
	}
	if err != nil {
		return nil, nil, err
	}
	if _, err := spec.Problem(matrix); err != nil && p.rtt == "cluster" {
		return nil, nil, cli.UsageError(name, "%v; for a location without a node, run `tradepost wan import` or `tradepost wan probe --from-here`", err)
	}
	if p.demand == "cluster" {
		err = applyClusterDemand(c, spec, demands, matrix)
	}
	return spec, matrix, err
}

// atlasMatrix returns the built-in round-trip times between the cities of the named spec, and those
// locations of demands that are known cities.
func atlasMatrix(c *cli.Env, name string, spec *planner.Spec, demands []wan.Demand) (*wan.Matrix, error) {
	var places []wan.Place
	add := func(location string) error {
		city, namesakes, err := atlas.Find(location, "")
		if err != nil || slices.ContainsFunc(places, func(p wan.Place) bool { return wan.Key(p.Name) == wan.Key(location) && p.City == city }) {
			return err
		}
		if len(namesakes) > 0 {
			c.Note("%s", atlas.Explain(location, city, namesakes))
		}
		places = append(places, wan.Place{Name: location, City: city})
		return nil
	}
	for _, location := range spec.Cities() {
		if err := add(location); err != nil {
			return nil, cli.UsageError(name, "%v", err)
		}
	}
	for _, d := range demands {
		_ = add(d.Location) // Spec.UseDemand reports the locations that are missing
	}
	return wan.FromAtlas(places), nil
}

// loadRTTMatrix loads round-trip times from the cluster, the sample WAN or a file, and prints
// warnings about implausible values.
func loadRTTMatrix(ctx context.Context, c *cli.Env, source string) (m *wan.Matrix, err error) {
	switch source {
	case "world":
		m = wan.World()
	case "cluster":
		var t wan.Table
		t, err = fetchWANTable(ctx, c)
		m = t.Matrix()
	default:
		m, err = readMatrix(c, source)
	}
	if err != nil {
		return nil, err
	}
	for _, warning := range m.Warnings() {
		c.Note("%s: %s", source, warning)
	}
	return m, nil
}

// maxMatrixBytes is the maximum size of a round-trip time file.
const maxMatrixBytes = 64 << 20

func readMatrix(c *cli.Env, name string) (*wan.Matrix, error) {
	b, err := cli.ReadInput(c, name, maxMatrixBytes)
	if err != nil {
		return nil, err
	}
	m, err := wan.ParseMatrix(bytes.NewReader(b), name)
	if err != nil {
		return nil, cli.UsageError("", "%s", strings.TrimPrefix(err.Error(), "wan: "))
	}
	return m, nil
}

func applyClusterDemand(c *cli.Env, spec *planner.Spec, demands []wan.Demand, matrix *wan.Matrix) error {
	notes, err := spec.UseDemand(demands, matrix)
	if err != nil {
		return cli.UsageError("--demand", "%v", err)
	}
	if demands[0].Seconds < (24 * time.Hour).Seconds() {
		c.Note("Requests were counted for only %s, so offices that were closed during that time are underweighted.", formatSeconds(demands[0].Seconds))
	}
	for _, n := range notes {
		c.Note("%s", n)
	}
	return nil
}
