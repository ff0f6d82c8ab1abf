package client

import (
	"context"
	"io"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// ReportFile writes a report into w as a file: csv or pdf.
func (c *Client) ReportFile(ctx context.Context, v api.SavedReport, format, language string, w io.Writer) error {
	q := summaryQuery(v.Summary())
	q.Del("expand")
	for name, text := range map[string]string{"format": format, "title": v.Name, "language": language} {
		set(q, name, text)
	}
	resp, err := c.patient().open(ctx, request{method: "GET", path: path("reports", "file"), query: q})
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, err = io.Copy(w, resp.Body)
	return err
}

// summaryQuery returns the parameters of a report.
func summaryQuery(s api.Summary) url.Values {
	q := url.Values{"entity": {s.Entity}}
	for name, text := range map[string]string{"group": s.Group, "measure": s.Measure, "filter": s.Filter, "sort": s.Sort, "currency": s.Currency, "rate_date": s.RateDate, "period": s.Period} {
		set(q, name, text)
	}
	setLimit(q, s.Limit)
	if s.Titles {
		q.Set("expand", "*")
	}
	return q
}
