package client

import (
	"cmp"
	"context"
	"net/url"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// SavedReports returns the saved reports that the user sees.
func (c *Client) SavedReports(ctx context.Context) ([]api.SavedReport, error) {
	return items[api.SavedReport](ctx, c, request{method: "GET", path: path("reports", "saved")})
}

// SaveReport keeps a report under its name: one of the user's own about the same entity that has it already
// is replaced.
func (c *Client) SaveReport(ctx context.Context, v api.SavedReport, w Wait) (Edited, error) {
	known, err := items[api.SavedReport](ctx, c, request{method: "GET", path: path("reports", "saved"), query: url.Values{"mine": {"true"}}})
	if err != nil {
		return Edited{}, err
	}
	fields := api.Fields{"name": v.Name, "group": v.Group, "measure": v.Measure, "filter": v.Filter, "period": v.Period, "sort": v.Sort, "limit": nil,
		"currency": v.Currency, "rate_date": v.RateDate, "shown": cmp.Or(v.Shown, "table"), "shared": v.Shared, "description": v.Description}
	for name, value := range fields {
		if text, ok := value.(string); ok && strings.TrimSpace(text) == "" {
			fields[name] = nil
		}
	}
	if v.Limit > 0 {
		fields["limit"] = v.Limit
	}
	for _, old := range known {
		if crm.FoldText(old.Name) == crm.FoldText(v.Name) && old.Entity == v.Entity {
			return c.Patch(ctx, "saved_report", old.ID, "", fields, w)
		}
	}
	fields["entity"] = v.Entity
	return c.Create(ctx, "saved_report", fields, w)
}
