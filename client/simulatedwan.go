package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// SimulatedWAN controls the simulated network of a development cluster.
type SimulatedWAN struct{ c *Client }

// Links returns the links of the simulated WAN.
func (s SimulatedWAN) Links(ctx context.Context) ([]api.SimulatedLink, error) {
	return getItems[api.SimulatedLink](ctx, s.c, request{method: "GET", path: path("wan")})
}

// Cut disconnects a site from the simulated WAN.
func (s SimulatedWAN) Cut(ctx context.Context, site string) error { return s.change(ctx, "cut", site) }

// Satellite puts a site of the simulated WAN on a slow link that resets often.
func (s SimulatedWAN) Satellite(ctx context.Context, site string) error {
	return s.change(ctx, "satellite", site)
}

// Heal restores the links of a site, or all links if site is "".
func (s SimulatedWAN) Heal(ctx context.Context, site string) error {
	return s.change(ctx, "heal", site)
}

func (s SimulatedWAN) change(ctx context.Context, action, site string) error {
	q := request{method: "POST", path: path("wan"), body: map[string]string{"action": action, "site": site}}
	_, err := s.c.do(ctx, q, nil)
	return err
}
