package client

import (
	"cmp"
	"context"
	"net/url"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// SavedReports returns the saved reports visible to the user.
func (c *Client) SavedReports(ctx context.Context) ([]api.SavedReport, error) {
	return getItems[api.SavedReport](ctx, c, request{method: "GET", path: path("reports", "saved")})
}

// SaveReport saves a report. It replaces the user's own report with the same name and entity, if there is
// one.
func (c *Client) SaveReport(ctx context.Context, saved api.SavedReport, w Wait) (EditResult, error) {
	ownReports, err := getItems[api.SavedReport](ctx, c, request{method: "GET", path: path("reports", "saved"), query: url.Values{"mine": {"true"}}})
	if err != nil {
		return EditResult{}, err
	}
	fields := api.Fields{
		"name":        saved.Name,
		"group":       saved.Group,
		"measure":     saved.Measure,
		"filter":      saved.Filter,
		"period":      saved.Period,
		"sort":        saved.Sort,
		"limit":       nil,
		"having":      saved.Having,
		"top":         nil,
		"currency":    saved.Currency,
		"rate_date":   saved.RateDate,
		"chart":       cmp.Or(saved.Chart, "table"),
		"shared":      saved.Shared,
		"description": saved.Description,
	}
	for name, value := range fields {
		if text, ok := value.(string); ok && strings.TrimSpace(text) == "" {
			fields[name] = nil
		}
	}
	if saved.Limit > 0 {
		fields["limit"] = saved.Limit
	}
	if saved.Top != 0 {
		fields["top"] = saved.Top
	}
	for _, old := range ownReports {
		if crm.FoldText(old.Name) == crm.FoldText(saved.Name) && old.Entity == saved.Entity {
			return c.Patch(ctx, "saved_report", old.ID, "", fields, w)
		}
	}
	fields["entity"] = saved.Entity
	return c.Create(ctx, "saved_report", fields, w)
}
