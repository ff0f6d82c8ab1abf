package client

import (
	"context"
	"net/url"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/privacy"
)

// FindPerson returns the contacts and leads with an e-mail address, telephone number, name or id.
func (c *Client) FindPerson(ctx context.Context, text string) (out api.People, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("person", "find"), query: url.Values{"q": {text}}}, &out)
	return out, err
}

// ExportPerson returns all that the node knows of a person, who is some contacts and leads,
// "entity:id" each.
func (c *Client) ExportPerson(ctx context.Context, of []string) (out privacy.Export, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("person", "export"), query: url.Values{"of": {strings.Join(of, ",")}}}, &out)
	return out, err
}

// ErasePerson erases a person, or says what that would do.
func (c *Client) ErasePerson(ctx context.Context, ask api.Forgetting) (out api.Forgotten, err error) {
	_, err = c.do(ctx, request{method: "POST", idempotent: true, path: path("person", "erase"), body: ask}, &out)
	return out, err
}

// PersonReceipt returns how far an erasure is.
func (c *Client) PersonReceipt(ctx context.Context, id string) (out api.PersonReceipt, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("person", "receipt"), query: url.Values{"id": {id}}}, &out)
	return out, err
}

// Retention returns what the retention rules would do now.
func (c *Client) Retention(ctx context.Context) (out struct{ Items []api.RetentionDue }, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("person", "retention")}, &out)
	return out, err
}
