package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
)

// Discover asks the node at BaseURL which nodes serve a role. site is the client's location and defaults
// to the node's site. key identifies the client (see [Failover.Key]) and defaults to the caller's name.
func (c *Client) Discover(ctx context.Context, role discovery.Role, site, key string) (api.DiscoveryResponse, error) {
	var d api.DiscoveryResponse
	_, err := c.do(ctx, discoveryRequest(role, site, key), &d)
	return d, err
}

func discoveryRequest(role discovery.Role, site, key string) request {
	q := url.Values{}
	setParam(q, "role", string(role))
	setParam(q, "site", site)
	setParam(q, "key", key)
	return request{method: "GET", path: path("discovery"), query: q, header: http.Header{}}
}
