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

// A planning is what the commands that plan have in common.
type planning struct {
	rtt, demand, fleet string
	limit              time.Duration
}

func (p *planning) flags(f *pflag.FlagSet) {
	f.StringVar(&p.rtt, "rtt", "world", "round trips: cluster for what the nodes know, world for 24 cities in July 2020, or a CSV file")
	f.StringVar(&p.demand, "demand", "file", "requests: cluster for what the nodes have counted, or file")
	f.StringVar(&p.fleet, "fleet", "auto", "what stands now: cluster, file, or auto for the cluster if there is a token and the file does not say")
	f.DurationVar(&p.limit, "limit", 10*time.Second, "stop after so long with the best plan found, and say how far from the best it may be")
}

// planningError returns what a command ends with after a search for the named file, nil if its result is good.
// ctx is the command's own, without --limit.
func planningError(ctx context.Context, name string, err error) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, placement.ErrUndecided):
		return cli.Usage("--limit", "%v: give it more time", err)
	case err != nil:
		return cli.Usage(name, "%v", err)
	}
	return nil
}

// readWish returns what is wanted and the round trips.
func readWish(ctx context.Context, c *cli.Env, name string, p planning) (*planfile.Wish, *wan.Matrix, error) {
	if p.demand != "file" && p.demand != "cluster" {
		return nil, nil, cli.Usage("--demand", "%q is not file or cluster", p.demand)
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
		return nil, nil, cli.Usage(name, "%v; a place without a node needs `tradepost wan import` or `tradepost wan probe --from-here`", err)
	}
	if p.demand == "cluster" {
		err = countedDemand(ctx, c, wish, matrix)
	}
	return wish, matrix, err
}

// roundTrips returns those of the cluster, of the world, or of a file, and says what is doubtful about them.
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

// maxMatrix bounds a file of round trips, in bytes.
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
		c.Note("requests were counted for %s only; offices that were closed meanwhile weigh too little", ago(counted[0].Seconds))
	}
	for _, n := range notes {
		c.Note("%s", n)
	}
	return nil
}
