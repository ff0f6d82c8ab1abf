package client

import (
	"context"
	"io"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Documents creates PDFs, letters and faxes.
type Documents struct{ c *Client }

// PDF returns a quote, an order, an invoice or a credit note. An empty language means that of its contact.
func (d Documents) PDF(ctx context.Context, entity, id, language string) ([]byte, error) {
	q := url.Values{}
	setParam(q, "language", language)
	resp, err := d.c.open(ctx, request{method: "GET", path: path(entity, id, "pdf"), query: q})
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(resp.Body)
}

// Warnings lists the details that an invoice or a credit note lacks, or that the invoice for an order would lack.
func (d Documents) Warnings(ctx context.Context, entity, id string) ([]api.DocumentWarning, error) {
	return getItems[api.DocumentWarning](ctx, d.c, request{method: "GET", path: path(entity, id, "warnings")})
}

// CreateLetters runs a mail merge, and logs each letter on its record's timeline.
func (d Documents) CreateLetters(ctx context.Context, in api.MailMergeRequest) (api.MailMerge, error) {
	q := request{method: "POST", path: path("letters"), body: in, idempotent: true}
	return fetch[api.MailMerge](ctx, d.c.withoutTimeout(), q)
}

// PreviewLetters is like CreateLetters, but changes nothing.
func (d Documents) PreviewLetters(ctx context.Context, in api.MailMergeRequest) (api.MailMerge, error) {
	q := request{method: "POST", path: path("letters", "preview"), body: in}
	return fetch[api.MailMerge](ctx, d.c.withoutTimeout(), q)
}

// SendFax queues a fax.
func (d Documents) SendFax(ctx context.Context, in api.FaxRequest) (api.Fax, error) {
	return fetch[api.Fax](ctx, d.c, request{method: "POST", path: path("faxes"), body: in, idempotent: true})
}
