package client

import (
	"context"
	"io"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// ReferenceTables returns the reference tables with their match rates.
func (a Analytics) ReferenceTables(ctx context.Context) ([]api.ReferenceTable, crm.Freshness, error) {
	out, freshness, err := analyze[api.Items[api.ReferenceTable]](ctx, a, nil, "reference-tables")
	return out.Items, freshness, err
}

// ImportReferenceTable creates a reference table from a CSV or XLSX file, or replaces its rows. Call it on a master.
// It is safe to repeat.
func (a Analytics) ImportReferenceTable(ctx context.Context, name string, file io.Reader, opts api.ReferenceOptions) (api.ReferenceImport, error) {
	q := url.Values{}
	setParam(q, "key", opts.Key)
	setParam(q, "join", opts.Join)
	setParam(q, "encoding", opts.Encoding)
	setParam(q, "decimals", opts.Decimals)
	if opts.KeepFirst {
		q.Set("keep_first", "true")
	}
	upload := request{method: "PUT", path: path("analytics", "reference-tables", name), query: q, body: file}
	return fetch[api.ReferenceImport](ctx, a.c.withoutTimeout(), upload)
}
