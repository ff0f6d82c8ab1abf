package client

import (
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Models manages saved analyses. To change one, the client must be an administrator's, at a master.
type Models struct{ c *Client }

// List returns the models whose inputs the caller may read, and the kinds of models.
func (m Models) List(ctx context.Context) (api.ModelList, error) {
	return fetch[api.ModelList](ctx, m.c, request{method: "GET", path: path("analytics", "models")})
}

// Get returns a model with its parameters.
func (m Models) Get(ctx context.Context, name string) (api.Model, error) {
	return fetch[api.Model](ctx, m.c, request{method: "GET", path: path("analytics", "models", name, "details")})
}

// Save creates a model or replaces its definition. New settings discard the parameters and request a fit.
func (m Models) Save(ctx context.Context, in api.ModelDefinition) (api.Model, error) {
	return fetch[api.Model](ctx, m.c, request{method: "POST", path: path("analytics", "models"), body: in})
}

// Refit requests a fit, and does not wait for it.
func (m Models) Refit(ctx context.Context, name string) (api.Model, error) {
	return fetch[api.Model](ctx, m.c, request{method: "POST", path: path("analytics", "models", name, "refit")})
}

// Await polls a model until no requested fit is pending. If the fit failed, the model's Error says why.
func (m Models) Await(ctx context.Context, name string) (api.Model, error) {
	for {
		model, err := m.Get(ctx, name)
		if err != nil || !model.Pending {
			return model, err
		}
		select {
		case <-ctx.Done(): // the next request reports it
		case <-time.After(250 * time.Millisecond):
		}
	}
}

// Remove deletes a model.
func (m Models) Remove(ctx context.Context, name string) error {
	_, err := m.c.do(ctx, request{method: "DELETE", path: path("analytics", "models", name)}, nil)
	return err
}
