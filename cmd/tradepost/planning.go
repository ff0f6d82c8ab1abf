package main

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/spf13/pflag"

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
		return usage("--limit", "%v: give it more time", err)
	case err != nil:
		return usage(name, "%v", err)
	}
	return nil
}

// readWish returns what is wanted and the round trips.
func (c *cli) readWish(ctx context.Context, name string, p planning) (*planfile.Wish, *wan.Matrix, error) {
	if p.demand != "file" && p.demand != "cluster" {
		return nil, nil, usage("--demand", "%q is not file or cluster", p.demand)
	}
	b, err := c.input(name, 4<<20)
	if err != nil {
		return nil, nil, err
	}
	wish, err := planfile.Read(bytes.NewReader(b))
	if err != nil {
		return nil, nil, usage(name, "%v", err)
	}
	if err := c.adoptFleet(ctx, wish, name, p.fleet); err != nil {
		return nil, nil, err
	}
	matrix, err := c.roundTrips(ctx, p.rtt)
	if err != nil {
		return nil, nil, err
	}
	if _, err := wish.Problem(matrix); err != nil && p.rtt == "cluster" {
		return nil, nil, usage(name, "%v; a place without a node needs `tradepost wan import` or `tradepost wan probe --from-here`", err)
	}
	if p.demand == "cluster" {
		err = c.countedDemand(ctx, wish, matrix)
	}
	return wish, matrix, err
}

// roundTrips returns those of the cluster, of the world, or of a file, and says what is doubtful about them.
func (c *cli) roundTrips(ctx context.Context, source string) (m *wan.Matrix, err error) {
	switch source {
	case "world":
		m = wan.World()
	case "cluster":
		var t wan.Table
		t, err = c.wanTable(ctx)
		m = t.Matrix()
	default:
		m, err = c.readMatrix(source)
	}
	if err != nil {
		return nil, err
	}
	for _, doubt := range m.Doubts() {
		c.note("%s: %s", source, doubt)
	}
	return m, nil
}

// maxMatrix bounds a file of round trips, in bytes.
const maxMatrix = 64 << 20

func (c *cli) readMatrix(name string) (*wan.Matrix, error) {
	b, err := c.input(name, maxMatrix)
	if err != nil {
		return nil, err
	}
	m, err := wan.ParseMatrix(bytes.NewReader(b), name)
	if err != nil {
		return nil, usage("", "%s", strings.TrimPrefix(err.Error(), "wan: "))
	}
	return m, nil
}

func (c *cli) countedDemand(ctx context.Context, wish *planfile.Wish, matrix *wan.Matrix) error {
	counted, err := c.demand(ctx)
	if err != nil {
		return err
	}
	notes, err := wish.UseDemand(counted, matrix)
	if err != nil {
		return usage("--demand", "%v", err)
	}
	if counted[0].Seconds < (24 * time.Hour).Seconds() {
		c.note("requests were counted for %s only; offices that were closed meanwhile weigh too little", ago(counted[0].Seconds))
	}
	for _, n := range notes {
		c.note("%s", n)
	}
	return nil
}
