package client

import (
	"context"
	"net/url"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/privacy"
)

// FindPerson finds contacts and leads by email address, phone number, name or id.
func (c *Client) FindPerson(ctx context.Context, text string) (out api.PersonList, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("privacy", "find"), query: url.Values{"q": {text}}}, &out)
	return out, err
}

// ExportPerson returns all data that the node has about a person. The person is given as a list of
// contacts and leads, each as "entity:id". selected and excluded are as in an [api.ErasureRequest].
func (c *Client) ExportPerson(ctx context.Context, records, selected, excluded []string) (out privacy.Export, err error) {
	list := func(items []string) []string { return []string{strings.Join(items, ",")} }
	query := url.Values{"records": list(records), "select": list(selected), "exclude": list(excluded)}
	_, err = c.do(ctx, request{method: "GET", path: path("privacy", "export"), query: query}, &out)
	return out, err
}

// ErasePerson erases a person's data, or previews the erasure.
func (c *Client) ErasePerson(ctx context.Context, req api.ErasureRequest) (out api.ErasureResult, err error) {
	_, err = c.do(ctx, request{method: "POST", idempotent: true, path: path("privacy", "erase"), body: req}, &out)
	return out, err
}

// ErasureReceipt returns the receipt for an erasure, which shows its progress.
func (c *Client) ErasureReceipt(ctx context.Context, id string) (out api.ErasureReceipt, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("privacy", "receipt"), query: url.Values{"id": {id}}}, &out)
	return out, err
}

// PreviewRetention returns what the retention rules would do now.
func (c *Client) PreviewRetention(ctx context.Context) (out struct{ Items []api.RetentionRulePreview }, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("privacy", "retention")}, &out)
	return out, err
}
