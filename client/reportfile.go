package client

import (
	"context"
	"io"
	"net/url"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
)

// ReportFile writes a report to w. format is csv or pdf.
func (c *Client) ReportFile(ctx context.Context, saved api.SavedReport, format, language string, w io.Writer) error {
	q := reportParams(saved.Query())
	q.Del("expand")
	for name, text := range map[string]string{"format": format, "title": saved.Name, "language": language} {
		setParam(q, name, text)
	}
	resp, err := c.withoutTimeout().open(ctx, request{method: "GET", path: path("reports", "file"), query: q})
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, err = io.Copy(w, resp.Body)
	return err
}

// reportParams returns the query parameters of a report.
func reportParams(query api.ReportQuery) url.Values {
	q := url.Values{"entity": {query.Entity}}
	optional := map[string]string{
		"group":     query.Group,
		"measure":   query.Measure,
		"filter":    query.Filter,
		"sort":      query.Sort,
		"currency":  query.Currency,
		"rate_date": query.RateDate,
		"period":    query.Period,
		"having":    query.Having,
	}
	for name, text := range optional {
		setParam(q, name, text)
	}
	setLimit(q, query.Limit)
	if query.Top != 0 {
		q.Set("top", strconv.Itoa(query.Top))
	}
	if query.Titles {
		q.Set("expand", "*")
	}
	return q
}
