package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
)

// Discover asks the node at BaseURL which nodes serve the role, for a client at the site ("": the
// node's own) with the key ("": the caller's name).
func (c *Client) Discover(ctx context.Context, role discovery.Role, site, key string) (api.Directory, error) {
	var d api.Directory
	_, err := c.do(ctx, discoveryRequest(role, site, key), &d)
	return d, err
}

func discoveryRequest(role discovery.Role, site, key string) request {
	q := url.Values{}
	set(q, "role", string(role))
	set(q, "site", site)
	set(q, "key", key)
	return request{method: "GET", path: path("discovery"), query: q, header: http.Header{}}
}
