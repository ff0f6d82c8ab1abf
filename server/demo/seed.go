package demo

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/server/demo/sample"
	"github.com/tradepost-crm/tradepost/store"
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
	if err := c.setCurrency(ctx, sample.BaseCurrency); err != nil {
		return err
	}
	for _, req := range company.Shared() {
		if err := c.commit(ctx, req); err != nil {
			return err
		}
	}
	return c.seedAccounts(ctx, company)
}

// setCurrency sets the organization's currency, to which dashboards convert amounts.
func (c *Cluster) setCurrency(ctx context.Context, currency string) error {
	var spec schemadiff.Spec
	specJSON := fmt.Appendf(nil,
		`{"entities": [{"name": "exchange_rate", "fields": [{"name": "base", "default": %q}]}]}`, currency)
	if err := json.Unmarshal(specJSON, &spec); err != nil {
		return err
	}
	leader, err := c.Leader(ctx)
	if err != nil {
		return err
	}
	node, err := leader.API()
	if err != nil {
		return err
	}
	var ops []crm.Op
	_, err = node.Read(ctx, app.Local, func(rd *store.Reader) error {
		plan, err := schemadiff.New(rd.Schema(), spec)
		if err != nil {
			return err
		}
		for _, op := range slices.Concat(plan.Steps...) {
			op.BaseVersion = crm.Version{Rev: rd.Schema().Version}
			ops = append(ops, op)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return c.commitOps(ctx, "sample.currency", ops...)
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
