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

func (b *bench) measureIdleTraffic(ctx context.Context) error {
	d := b.idleLink
	result, err := b.inVirtualTime(ctx, virtualJob{Idle: d})
	if err != nil {
		return err
	}
	perDay := float64(result.IdleBytes) * 24 / d.Hours() / 1e6
	r := row{operation: opIdle, ours: fmt.Sprintf("%.2f MB a day, over %s with packet headers and ACKs", perDay, d)}
	b.add(atMost(r, perDay, 4, 1, inUnit("MB a day")))
	return nil
}

// idleTraffic runs three masters and three branches in dir, and returns a branch's bytes in the time d. It must be
// called in a synctest bubble.
func idleTraffic(ctx context.Context, dir string, d time.Duration) (_ int64, err error) {
	o := demo.Options{Dir: dir, Virtual: true, ProbeInterval: probe.DefaultEvery}
	c, err := demo.New(ctx, o, config.Env{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	if err := wait(ctx, min(d, idleWarmUp)); err != nil {
		return 0, err
	}
	return c.MeasureTraffic(ctx, d)
}
