package cluster

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// planFlags are the flags shared by the commands that compute a plan.
type planning struct {
	rtt, demand, fleet string
	limit              time.Duration
}

func (p *planning) flags(f *pflag.FlagSet) {
	f.StringVar(&p.rtt, "rtt", "world", "source of round-trip times: cluster (measured by nodes), world (24 cities, July 2020) or a CSV file")
	f.StringVar(&p.demand, "demand", "file", "source of request rates: cluster (counted by nodes) or file")
	f.StringVar(&p.fleet, "fleet", "auto", "source of the current placement: cluster, file, or auto (cluster if you have a token and the file has none)")
	f.DurationVar(&p.limit, "limit", 10*time.Second, "time limit for the search; when it is reached, the best plan so far is returned with its gap")
}

// planningError converts the error from a search for the named spec file into the command's error. It
// returns nil on success. ctx must be the command's context, without the --limit deadline.
func planningError(ctx context.Context, name string, err error) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, placement.ErrUndecided):
		return cli.Usage("--limit", "%v; increase the time limit", err)
	case err != nil:
		return cli.Usage(name, "%v", err)
	}
	return nil
}

// readSpec loads the named placement spec and the round-trip time matrix.
func readWish(ctx context.Context, c *cli.Env, name string, p planning) (*planfile.Wish, *wan.Matrix, error) {
	if p.demand != "file" && p.demand != "cluster" {
		return nil, nil, cli.Usage("--demand", "invalid value %q: must be file or cluster", p.demand)
	}
	b, err := cli.Input(c, name, 4<<20)
	if err != nil {
		return nil, nil, err
	}
	wish, err := planfile.Read(bytes.NewReader(b))
	if err != nil {
		return nil, nil, cli.Usage(name, "%v", err)
	}
	if err := adoptFleet(ctx, c, wish, name, p.fleet); err != nil {
		return nil, nil, err
	}
	matrix, err := roundTrips(ctx, c, p.rtt)
	if err != nil {
		return nil, nil, err
	}
	if _, err := wish.Problem(matrix); err != nil && p.rtt == "cluster" {
		return nil, nil, cli.Usage(name, "%v; for a location without a node, run `tradepost wan import` or `tradepost wan probe --from-here`", err)
	}
	if p.demand == "cluster" {
		err = countedDemand(ctx, c, wish, matrix)
	}
	return wish, matrix, err
}

// roundTrips loads round-trip times from the cluster, the built-in world matrix or a file, and prints
// warnings about implausible values.
func roundTrips(ctx context.Context, c *cli.Env, source string) (m *wan.Matrix, err error) {
	switch source {
	case "world":
		m = wan.World()
	case "cluster":
		var t wan.Table
		t, err = wanTable(ctx, c)
		m = t.Matrix()
	default:
		m, err = readMatrix(c, source)
	}
	if err != nil {
		return nil, err
	}
	for _, doubt := range m.Doubts() {
		c.Note("%s: %s", source, doubt)
	}
	return m, nil
}

// maxMatrix is the maximum size of a round-trip time file, in bytes.
const maxMatrix = 64 << 20

func readMatrix(c *cli.Env, name string) (*wan.Matrix, error) {
	b, err := cli.Input(c, name, maxMatrix)
	if err != nil {
		return nil, err
	}
	m, err := wan.ParseMatrix(bytes.NewReader(b), name)
	if err != nil {
		return nil, cli.Usage("", "%s", strings.TrimPrefix(err.Error(), "wan: "))
	}
	return m, nil
}

func countedDemand(ctx context.Context, c *cli.Env, wish *planfile.Wish, matrix *wan.Matrix) error {
	counted, err := demand(ctx, c)
	if err != nil {
		return err
	}
	notes, err := wish.UseDemand(counted, matrix)
	if err != nil {
		return cli.Usage("--demand", "%v", err)
	}
	if counted[0].Seconds < (24 * time.Hour).Seconds() {
		c.Note("Requests were counted for only %s, so offices that were closed during that time are underweighted.", ago(counted[0].Seconds))
	}
	for _, n := range notes {
		c.Note("%s", n)
	}
	return nil
}
