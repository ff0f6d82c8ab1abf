package client

import (
	"context"
	"errors"
	"io"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Orgs manages the organizations of a host. The client must have the host's own address and token.
type Orgs struct{ c *Client }

// List returns all organizations, sorted by name.
func (o Orgs) List(ctx context.Context) ([]api.Org, error) {
	list, err := callOrgs[api.Items[api.Org]](ctx, o, orgRequest("GET", nil))
	return list.Items, err
}

// Get returns an organization, or an error with [api.CodeOrgNotFound].
func (o Orgs) Get(ctx context.Context, name string) (api.Org, error) {
	return callOrgs[api.Org](ctx, o, orgRequest("GET", nil, name))
}

// Create creates an organization.
func (o Orgs) Create(ctx context.Context, in api.NewOrg) (api.OrgInvitation, error) {
	return callOrgs[api.OrgInvitation](ctx, o, orgRequest("POST", in))
}

// Invite returns a link that sets the password of the admin with an email address. "" stands for the first admin.
func (o Orgs) Invite(ctx context.Context, name, email string) (api.OrgInvitation, error) {
	q := orgRequest("POST", nil, name, "invite")
	q.query = url.Values{"admin": {email}}
	return callOrgs[api.OrgInvitation](ctx, o, q)
}

// Edit changes an organization's settings, and restarts it.
func (o Orgs) Edit(ctx context.Context, name string, change api.OrgChange) (api.Org, error) {
	return callOrgs[api.Org](ctx, o, orgRequest("PATCH", change, name))
}

// Suspend stops serving an organization, and keeps its data.
func (o Orgs) Suspend(ctx context.Context, name string) (api.Org, error) {
	return callOrgs[api.Org](ctx, o, orgRequest("POST", nil, name, "suspend"))
}

// Resume opens a suspended or failed organization, or cancels an unfinished move.
func (o Orgs) Resume(ctx context.Context, name string) (api.Org, error) {
	return callOrgs[api.Org](ctx, o, orgRequest("POST", nil, name, "resume"))
}

// Delete deletes an organization that is not active, and returns its last state.
func (o Orgs) Delete(ctx context.Context, name string) (api.Org, error) {
	return callOrgs[api.Org](ctx, o, orgRequest("DELETE", nil, name))
}

// Replicate adds a master of an organization at another host, with the same name and quotas, and waits until it votes.
func (o Orgs) Replicate(ctx context.Context, name string, to Orgs) (api.Org, error) {
	join, err := callOrgs[api.NewOrg](ctx, o, orgRequest("POST", nil, name, "join-token"))
	if err != nil {
		return api.Org{}, err
	}
	created, err := to.Create(ctx, join)
	return created.Org, err
}

// Export returns a tar.gz archive with a snapshot of an organization, its keys and its audit log. The caller must close it.
func (o Orgs) Export(ctx context.Context, name string) (io.ReadCloser, error) {
	return o.download(ctx, orgRequest("POST", nil, name, "export"))
}

// BeginMove stops an organization and returns a tar.gz archive of its data directory. The caller must close it, and
// must not start the copy until [Orgs.CommitMove] has succeeded.
func (o Orgs) BeginMove(ctx context.Context, name string, m api.OrgMove) (io.ReadCloser, error) {
	return o.download(ctx, orgRequest("POST", m, name, "begin-move"))
}

// CommitMove makes the move with m's ID final. The error has [api.CodeOrgState] if it was canceled or replaced.
func (o Orgs) CommitMove(ctx context.Context, name string, m api.OrgMove) (api.Org, error) {
	return callOrgs[api.Org](ctx, o, orgRequest("POST", m, name, "commit-move"))
}

// MoveIn creates an organization from a tar.gz archive of a master's data directory. That master must never run again.
func (o Orgs) MoveIn(ctx context.Context, name, moveID string, archive io.Reader) (api.Org, error) {
	return callOrgs[api.Org](ctx, o, orgRequest("PUT", archive, name, "moves", moveID))
}

func (o Orgs) download(ctx context.Context, q request) (io.ReadCloser, error) {
	resp, err := o.c.open(ctx, q)
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

func orgRequest(method string, body any, parts ...string) request {
	q := request{method: method, path: "/host/v1/orgs", body: body}
	for _, p := range parts {
		q.path += "/" + url.PathEscape(p)
	}
	return q
}

func callOrgs[T any](ctx context.Context, o Orgs, q request) (out T, err error) {
	_, err = o.c.do(ctx, q, &out)
	if e, ok := errors.AsType[*crm.Error](err); ok && e.Code == crm.CodeNotFound && e.Item == q.path {
		const message = "this is a node or an organization, not a host; use the host's own address and token"
		err = &crm.Error{Code: crm.CodeNotFound, Item: o.c.BaseURL, Message: message}
	}
	return out, err
}
