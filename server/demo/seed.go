package demo

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
	"github.com/tradepost-crm/tradepost/server/demo/sample"
)

// seedConcurrency is how many sample accounts are loaded concurrently. The masters commit concurrent
// requests in one batch, which saves Raft round trips.
const seedConcurrency = 64

// seed loads the sample company, with a branch at each location.
func (c *Cluster) seed(ctx context.Context, locations []wan.Site) error {
	if c.opts.Accounts == 0 {
		return nil
	}
	var sites []sample.Site
	for _, location := range locations {
		sites = append(sites, sample.Site{Name: siteName(location.City), City: location.City, Country: location.Country, Territory: siteName(location.City)})
	}
	company, err := sample.NewCompany(c.opts.Seed, c.opts.Accounts, sites, headOfficeSite, c.now())
	if err != nil {
		return err
	}
	for _, req := range company.Shared() {
		if err := c.commit(ctx, req); err != nil {
			return err
		}
	}
	return c.seedAccounts(ctx, company)
}

func (c *Cluster) seedAccounts(ctx context.Context, company *sample.Company) error {
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(seedConcurrency)
	var loaded atomic.Int64
	for requests := range company.Accounts() {
		if groupCtx.Err() != nil {
			break
		}
		group.Go(func() error {
			for _, req := range requests {
				if err := c.commit(groupCtx, req); err != nil {
					return err
				}
			}
			if n := loaded.Add(1); c.opts.Progress != nil {
				c.opts.Progress(int(n))
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}
