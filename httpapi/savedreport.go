package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A SavedReport is a report as somebody wants to see it again. The texts are those of a report.
type SavedReport struct {
	ID          string `json:"id,omitempty"`
	Name        string `json:"name"`
	Entity      string `json:"entity"`
	Group       string `json:"group,omitempty"`
	Measure     string `json:"measure,omitempty"`
	Filter      string `json:"filter,omitempty"`
	Period      string `json:"period,omitempty"`
	Sort        string `json:"sort,omitempty"`
	Limit       int    `json:"limit,omitempty"`
	Currency    string `json:"currency,omitempty"`
	RateDate    string `json:"rate_date,omitempty"`
	Shown       string `json:"shown,omitempty"` // table, pivot, bars, line, funnel, map or number
	Shared      bool   `json:"shared,omitempty"`
	Description string `json:"description,omitempty"`
	By          string `json:"by,omitempty"` // whose report it is
}

func savedReport(e *crm.Entity, r *crm.Record) SavedReport {
	text := func(name string) string { return r.Value(e.Field(name).ID).Str() }
	return SavedReport{ID: r.ID.String(), Name: text("name"), Entity: text("entity"), Group: text("group"), Measure: text("measure"), Filter: text("filter"), Period: text("period"),
		Sort: text("sort"), Limit: int(r.Value(e.Field("limit").ID).Int()), Currency: text("currency"), RateDate: text("rate_date"), Shown: text("shown"),
		Shared: r.Value(e.Field("shared").ID).Bool(), Description: text("description"), By: r.Value(crm.FieldCreatedBy).Str()}
}

// Summary is what the report computes, with titles.
func (v SavedReport) Summary() Summary {
	return Summary{Entity: v.Entity, Group: v.Group, Measure: v.Measure, Filter: v.Filter, Period: v.Period, Sort: v.Sort, Limit: v.Limit, Currency: v.Currency, RateDate: v.RateDate, Titles: true}
}

// saving returns the entity of saved reports, or of dashboards: nil if the cluster, which is of an earlier
// release, has none.
func saving(schema *crm.Schema, name string) *crm.Entity {
	if e := schema.Entity(name); e != nil && e.Field("shared") != nil {
		return e
	}
	return nil
}

// checkReports judges the reports that ops leave, so that none fails later.
func (s *Server) checkReports(rd *store.Reader, actor string, ops []crm.Op) error {
	e := saving(rd.Schema(), "saved_report")
	if e == nil {
		return nil
	}
	for r, err := range left(rd, e, ops) {
		if err != nil {
			return err
		}
		v := savedReport(e, r)
		if v.Limit < 0 || v.Limit > maxReportRows {
			return invalid("limit", "a report has 1 to %d rows", maxReportRows)
		}
		if _, _, err := s.parse(rd, actor, v.Summary()); err != nil {
			return err
		}
	}
	return nil
}

// reportsOf returns the reports that the user sees, by name.
func reportsOf(rd *store.Reader, actor string) ([]SavedReport, error) {
	out := []SavedReport{}
	e := saving(rd.Schema(), "saved_report")
	if e == nil {
		return out, nil
	}
	for r, err := range rd.Scan(e) {
		if err != nil {
			return nil, err
		}
		if v := savedReport(e, r); v.Shared || v.By == actor {
			out = append(out, v)
		}
	}
	slices.SortFunc(out, func(a, b SavedReport) int {
		return cmp.Or(cmp.Compare(crm.FoldText(a.Name), crm.FoldText(b.Name)), cmp.Compare(a.ID, b.ID))
	})
	return out, nil
}

// savedReports answers GET /api/v1/reports/saved?mine=.
func (s *Server) savedReports(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, "mine")
	if err != nil {
		return err
	}
	return s.answer(w, r, caller.Actor, "list", func(rd *store.Reader, p *page) (int, error) {
		found, err := reportsOf(rd, caller.Actor)
		if err != nil {
			return 0, err
		}
		if q.text("mine") == "true" {
			found = slices.DeleteFunc(found, func(v SavedReport) bool { return v.By != caller.Actor })
		}
		return len(found), p.marshal(Items[SavedReport]{Items: found})
	})
}

// SavedReports returns the saved reports that the user sees.
func (c *Client) SavedReports(ctx context.Context) ([]SavedReport, error) {
	return items[SavedReport](ctx, c, request{method: "GET", path: path("reports", "saved")})
}

// SaveReport keeps a report under its name: one of the user's own about the same entity that has it already
// is replaced.
func (c *Client) SaveReport(ctx context.Context, v SavedReport, w Wait) (Edited, error) {
	known, err := items[SavedReport](ctx, c, request{method: "GET", path: path("reports", "saved"), query: url.Values{"mine": {"true"}}})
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
