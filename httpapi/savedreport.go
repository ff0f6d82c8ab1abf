package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// savedReports answers GET /api/v1/reports/saved?mine=.
func (s *Server) savedReports(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, "mine")
	if err != nil {
		return err
	}
	return s.answer(w, r, caller.Actor, "list", func(rd *store.Reader, p *page) (int, error) {
		found, err := reports.Saved(rd, caller.Actor)
		if err != nil {
			return 0, err
		}
		if q.text("mine") == "true" {
			found = slices.DeleteFunc(found, func(v api.SavedReport) bool { return v.By != caller.Actor })
		}
		return len(found), p.marshal(Items[api.SavedReport]{Items: found})
	})
}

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
	fields := Fields{"name": v.Name, "group": v.Group, "measure": v.Measure, "filter": v.Filter, "period": v.Period, "sort": v.Sort, "limit": nil,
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
