package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Channels inspects web forms and other inbound channels.
type Channels struct{ c *Client }

// FormEmbed returns the URL and the HTML of a web form at this node.
func (ch Channels) FormEmbed(ctx context.Context, name string) (api.FormEmbed, error) {
	q := request{method: "GET", path: path("web-forms", "embed"), query: map[string][]string{"name": {name}}}
	return fetch[api.FormEmbed](ctx, ch.c, q)
}

// Refusals returns the input that the node's channels have refused, latest first. It is for administrators.
func (ch Channels) Refusals(ctx context.Context) ([]api.ChannelRefusal, error) {
	return getItems[api.ChannelRefusal](ctx, ch.c, request{method: "GET", path: path("channel-refusals")})
}
