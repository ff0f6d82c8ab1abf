package client

import (
	"context"
	"io"
	"maps"
	"net/http"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Exports downloads records as files.
type Exports struct{ c *Client }

// An Export specifies the records and the format of an export.
type Export struct {
	Query
	Format string // csv, xlsx, parquet, jsonl, vcard, vcard3 or ical; "" is csv
	Raw    bool   // CSV only: do not escape text that a spreadsheet would treat as a formula
	Reason string // the reason for including encrypted fields; "" omits them

	// OnLeftOut, if not nil, receives a sentence if the file lacks records that the caller may read but not export.
	OnLeftOut func(note string)
}

// ArchiveOptions select the content of a complete archive.
type ArchiveOptions struct {
	Territory string // a code; "" for all
	Reason    string // the reason for including encrypted fields; "" omits them
}

// Records streams records of an entity to w.
func (e Exports) Records(ctx context.Context, entity string, x Export, w io.Writer) error {
	if entity == "" {
		return &crm.Error{Code: crm.CodeInvalid, Op: "export", Message: "name the entity to export"}
	}
	q := x.query()
	setParam(q, "entity", entity)
	setParam(q, "filter", x.Filter)
	setParam(q, "sort", x.Sort)
	setParam(q, "format", x.Format)
	if x.Raw {
		q.Set("raw", "true")
	}
	header, err := e.export(ctx, request{anyNode: true, query: q, header: x.header()}, x.Reason, w)
	if note := header.Get(api.HeaderLeftOut); note != "" && x.OnLeftOut != nil {
		x.OnLeftOut(note)
	}
	if n := header.Get(api.HeaderUnreadable); n != "" {
		message := "the file is complete, but " + n + " encrypted values could not be decrypted " +
			"and appear as " + api.UnreadableCell + "; enter them again"
		return &crm.Error{Code: api.CodeUnreadable, Op: "export", Item: entity, Message: message}
	}
	return err
}

// Archive streams the complete archive, a ZIP file, to w. It needs an administrator and a master. It returns sentences
// that say what the archive lacks.
func (e Exports) Archive(ctx context.Context, o ArchiveOptions, w io.Writer) (leftOut []string, err error) {
	q := url.Values{}
	setParam(q, "territory", o.Territory)
	header, err := e.export(ctx, request{query: q}, o.Reason, w)
	return header.Values(api.HeaderLeftOut), err
}

// export copies a download to w, and returns its headers together with its trailers.
func (e Exports) export(ctx context.Context, q request, reason string, w io.Writer) (http.Header, error) {
	if q.method, q.path = "GET", path("export"); reason != "" {
		q.query.Set("reveal", "true")
		if q.header = q.header.Clone(); q.header == nil {
			q.header = http.Header{}
		}
		q.header.Set(api.HeaderReason, reason)
	}
	resp, err := e.c.withoutTimeout().open(ctx, q)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if _, err := io.Copy(w, resp.Body); err != nil {
		code := crm.CodeUnavailable
		if _, schemaErr := e.c.Schema().Get(ctx); crm.CodeOf(schemaErr) == crm.CodeUnauthorized || crm.CodeOf(schemaErr) == crm.CodeForbidden {
			code, err = crm.CodeOf(schemaErr), schemaErr // a second request shows that the caller lost access during the export
		}
		return nil, &crm.Error{Code: code, Op: "export", Item: e.c.BaseURL, Message: "the download was interrupted, so the file is incomplete", Err: err}
	}
	maps.Copy(resp.Header, resp.Trailer)
	return resp.Header, nil
}
