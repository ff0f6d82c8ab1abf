package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// FormEmbed returns the URL and the HTML of a web form at this node.
func (c *Client) FormEmbed(ctx context.Context, name string) (api.FormEmbed, error) {
	return fetch[api.FormEmbed](ctx, c, request{method: "GET", path: path("web-forms", "embed"), query: map[string][]string{"name": {name}}})
}

// ChannelRefusals returns the input that the node's channels have refused, latest first. It is for administrators.
func (c *Client) ChannelRefusals(ctx context.Context) ([]api.ChannelRefusal, error) {
	out, err := fetch[api.Items[api.ChannelRefusal]](ctx, c, request{method: "GET", path: path("channel-refusals")})
	return out.Items, err
}
