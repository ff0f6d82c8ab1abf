package demo

import (
	"context"
	"fmt"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/demo/sample"
)

// sampleModels has a model of each kind.
var sampleModels = []api.ModelDefinition{
	{Name: "rfm", Kind: "rfm"},
	{Name: "customer-types", Kind: "clusters"},
	{Name: "customer-value", Kind: "customer-value"},
	{Name: "suggestions", Kind: "suggestions", Settings: map[string]string{"test_days": "90"}},
	{Name: "lead-score", Kind: "score", Settings: map[string]string{"entity": "lead", "fields": "lead_source,number_of_employees"}},
	{Name: "deal-score", Kind: "score", Settings: map[string]string{"entity": "opportunity", "fields": "lead_source,amount"}},
	{Name: "revenue", Kind: "forecast"},
}

// setUpInsights imports a reference table, saves the sample models and waits for their fits, unless the company is
// too small for them. A fit that fails does not stop the demo: the model shows the reason.
func (c *Cluster) setUpInsights(ctx context.Context) error {
	if c.opts.Accounts < DefaultAccounts {
		return nil
	}
	return c.withLeaderClient(ctx, func(ctx context.Context, cl *client.Client) error {
		opts := api.ReferenceOptions{Join: "account.billing_address.country"}
		if _, err := cl.Analytics().ImportReferenceTable(ctx, "market", strings.NewReader(sample.Markets()), opts); err != nil {
			return fmt.Errorf("import the sample reference table: %w", err)
		}
		var group errgroup.Group
		for _, def := range sampleModels {
			group.Go(func() error {
				_, err := cl.Models().Save(ctx, def)
				if err == nil {
					_, err = cl.Models().Await(ctx, def.Name)
				}
				if err != nil {
					return fmt.Errorf("fit the sample model %s: %w", def.Name, err)
				}
				return nil
			})
		}
		return group.Wait()
	})
}
