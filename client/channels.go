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

// Candidates returns the contacts, accounts or leads that have the address or number from which an activity or a case
// came, if it is not linked to one yet. To choose one, patch the record's link.
func (ch Channels) Candidates(ctx context.Context, entity, id string) ([]api.SearchHit, error) {
	query := map[string][]string{"entity": {entity}, "record": {id}}
	return getItems[api.SearchHit](ctx, ch.c, request{method: "GET", path: path("sender-candidates"), query: query})
}
