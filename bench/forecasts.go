package main

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

const (
	opForecastMonths = "monthly revenue forecast with its back-test at a branch, over HTTP"
	opForecastWeeks  = "weekly revenue forecast with its back-test at a branch, over HTTP"
	opTrends         = "revenue trends by region at a branch, over HTTP"
)

var forecasts = section{
	name:       "forecasts",
	title:      "Forecasts and trends",
	operations: []string{opForecastMonths, opForecastWeeks, opTrends},
	measure:    (*bench).measureForecasts,
}

func (b *bench) measureForecasts(ctx context.Context) (err error) {
	c, asOf := &cluster{dir: filepath.Join(b.dir, "forecasts"), serveHTTP: true}, formatDate(dataSpanSeconds)
	defer func() { err = errors.Join(err, c.close()) }()
	branch, err := c.startBranchWithOrders(ctx, makeData(42, b.scale, 0))
	if err != nil {
		return err
	}
	forecast := func(period string) engine {
		return engine{ours, func(ctx context.Context, _ int) error {
			_, _, err := branch.Analytics().Forecast(ctx, api.ForecastQuery{Period: period, AsOf: asOf})
			return err
		}}
	}
	trends := engine{ours, func(ctx context.Context, _ int) error {
		_, _, err := branch.Analytics().Trends(ctx, api.TrendsQuery{By: "region", AsOf: asOf})
		return err
	}}
	return errors.Join(
		trends.run(ctx, 0), // loads the columns
		b.compareAndReport(ctx, opForecastMonths, 1, p50Budget(100*time.Millisecond), forecast("month")),
		b.compareAndReport(ctx, opForecastWeeks, 1, p50Budget(time.Second), forecast("week")),
		b.compareAndReport(ctx, opTrends, 1, p50Budget(25*time.Millisecond), trends))
}
