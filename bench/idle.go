package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/tradepost-crm/tradepost/internal/probe"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/demo"
)

const opIdle = "all idle traffic of a branch, both ways, default settings"

// idleWarmUp leaves out the exchanges that follow a start.
const idleWarmUp = 15 * time.Minute

// measureIdleTraffic runs three masters and three branches in dir, and measures for d. It must be called in a synctest
// bubble.
func measureIdleTraffic(ctx context.Context, dir string, d time.Duration) (_ row, err error) {
	o := demo.Options{Dir: dir, Virtual: true, ProbeInterval: probe.DefaultEvery}
	c, err := demo.New(ctx, o, config.Env{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return row{}, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	if err := wait(ctx, min(d, idleWarmUp)); err != nil {
		return row{}, err
	}
	bytes, err := c.MeasureTraffic(ctx, d)
	perDay := float64(bytes) * 24 / d.Hours() / 1e6
	r := row{operation: opIdle, ours: fmt.Sprintf("%.2f MB a day, over %s with packet headers and ACKs", perDay, d)}
	return atMost(r, perDay, 4, 1, inUnit("MB a day")), err
}
