package client

import (
	"context"
	"net/url"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/privacy/disclosure"
)

// Privacy finds, exports and erases personal data.
type Privacy struct{ c *Client }

// Find finds contacts and leads by email address, phone number, name or id.
func (p Privacy) Find(ctx context.Context, text string) (api.PersonList, error) {
	call := request{method: "GET", path: path("privacy", "find"), query: url.Values{"q": {text}}}
	return fetch[api.PersonList](ctx, p.c, call)
}

// Export returns all data that the node has about a person. The person is given as a list of
// contacts and leads, each as "entity:id". selected and excluded are as in an [api.ErasureRequest].
func (p Privacy) Export(ctx context.Context, records, selected, excluded []string) (disclosure.Export, error) {
	list := func(items []string) []string { return []string{strings.Join(items, ",")} }
	query := url.Values{"records": list(records), "select": list(selected), "exclude": list(excluded)}
	return fetch[disclosure.Export](ctx, p.c, request{method: "GET", path: path("privacy", "export"), query: query})
}

// Erase erases a person's data, or previews the erasure.
func (p Privacy) Erase(ctx context.Context, req api.ErasureRequest) (api.ErasureResult, error) {
	q := request{method: "POST", idempotent: true, path: path("privacy", "erase"), body: req}
	return fetch[api.ErasureResult](ctx, p.c, q)
}

// Receipt returns the receipt for an erasure, which shows its progress.
func (p Privacy) Receipt(ctx context.Context, id string) (api.ErasureReceipt, error) {
	q := request{method: "GET", path: path("privacy", "receipt"), query: url.Values{"id": {id}}}
	return fetch[api.ErasureReceipt](ctx, p.c, q)
}

// PreviewRetention returns what the retention rules would do now.
func (p Privacy) PreviewRetention(ctx context.Context) (out struct{ Items []api.RetentionRulePreview }, err error) {
	_, err = p.c.do(ctx, request{method: "GET", path: path("privacy", "retention")}, &out)
	return out, err
}
