package client

import (
	"context"
	"io"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Plugins manages and calls plug-ins. To change them, the client must be an administrator's, at a master.
type Plugins struct{ c *Client }

// List returns the plug-ins, sorted by name.
func (p Plugins) List(ctx context.Context) ([]api.Plugin, error) {
	return getItems[api.Plugin](ctx, p.c, request{method: "GET", path: path("plugins")})
}

// Install installs a package, or upgrades the plug-in with the same name. With dryRun it only validates the package.
func (p Plugins) Install(ctx context.Context, pkg io.Reader, dryRun bool) (api.Plugin, error) {
	q := request{method: "POST", path: path("plugins"), body: pkg}
	if dryRun {
		q.query = map[string][]string{"dry_run": {"true"}}
	}
	return fetch[api.Plugin](ctx, p.c.withoutTimeout(), q)
}

// SetEnabled enables or disables a plug-in.
func (p Plugins) SetEnabled(ctx context.Context, name string, enabled bool) (api.Plugin, error) {
	q := request{method: "PATCH", path: path("plugins", name), body: api.PluginChange{Enabled: &enabled}}
	return fetch[api.Plugin](ctx, p.c, q)
}

// Remove removes a plug-in. Its entities, fields and records are kept.
func (p Plugins) Remove(ctx context.Context, name string) error {
	return p.c.Do(ctx, "DELETE", path("plugins", name), nil, nil)
}

// RunAction runs a record action and commits its changes.
func (p Plugins) RunAction(ctx context.Context, name, action, entity, id string, w Wait) (EditResult, error) {
	q := request{method: "POST", path: path("plugins", name, "actions", action, entity, id), query: w.query()}
	return p.c.edit(ctx, q)
}

// Panel returns the rows of a panel for a record.
func (p Plugins) Panel(ctx context.Context, name, panel, entity, id string) ([]api.PanelRow, error) {
	return getItems[api.PanelRow](ctx, p.c, request{method: "GET", path: path("plugins", name, "panels", panel, entity, id)})
}
