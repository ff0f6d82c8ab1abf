package client

import (
	"context"
	"io"
	"net/url"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// WAN measures the network between sites.
type WAN struct{ c *Client }

// Matrix returns the round-trip times between all locations.
func (wn WAN) Matrix(ctx context.Context) (api.WanMatrix, error) {
	return fetch[api.WanMatrix](ctx, wn.c, request{method: "GET", path: path("wan", "matrix")})
}

// Links returns the latest probe of each link.
func (wn WAN) Links(ctx context.Context) (api.WanItems[wan.Link], error) {
	return fetch[api.WanItems[wan.Link]](ctx, wn.c, request{method: "GET", path: path("wan", "links")})
}

// Demand returns the client traffic at the nodes over the last week.
func (wn WAN) Demand(ctx context.Context) (api.WanItems[wan.Demand], error) {
	return fetch[api.WanItems[wan.Demand]](ctx, wn.c, request{method: "GET", path: path("wan", "demand")})
}

// History returns the probes between two sites or cities that are no older than period, oldest first.
// An empty name matches any location.
func (wn WAN) History(ctx context.Context, from, to string, period time.Duration) ([]wan.Link, error) {
	params := url.Values{"from": {from}, "to": {to}, "last": {period.String()}}
	return getItems[wan.Link](ctx, wn.c, request{method: "GET", path: path("wan", "history"), query: params})
}

// Probe makes the node measure its links now, and returns the results.
func (wn WAN) Probe(ctx context.Context, throughput bool) ([]wan.Link, error) {
	q := request{method: "POST", path: path("wan", "probe"), body: map[string]bool{"throughput": throughput}}
	return getItems[wan.Link](ctx, wn.c, q)
}

// Submit sends a master the round-trip times that were measured from a site or city to
// nodes.
func (wn WAN) Submit(ctx context.Context, from string, trains []wan.Train) error {
	q := request{method: "POST", path: path("wan", "links"), body: api.WanMeasurement{From: from, Trains: trains}}
	_, err := wn.c.do(ctx, q, nil)
	return err
}

// Import replaces the imported round-trip times with a file in the format of [wan.ParseMatrix]. Call it
// on a master.
func (wn WAN) Import(ctx context.Context, csv io.Reader) error {
	_, err := wn.c.do(ctx, request{method: "POST", path: path("wan", "import"), body: csv}, nil)
	return err
}

// ClearImported deletes the imported round-trip times from the masters.
func (wn WAN) ClearImported(ctx context.Context) error {
	_, err := wn.c.do(ctx, request{method: "DELETE", path: path("wan", "import")}, nil)
	return err
}

// Echo measures the round-trip times of [wan.EchoesPerProbe] sequential no-op requests, after one extra request
// that opens the connection. On error, it returns the times measured so far.
func (wn WAN) Echo(ctx context.Context) (rtts []time.Duration, err error) {
	for i := range wan.EchoesPerProbe + 1 {
		start := time.Now()
		if _, err := wn.c.do(ctx, request{method: "GET", path: "/livez"}, nil); err != nil {
			return rtts, err
		}
		if i > 0 {
			rtts = append(rtts, time.Since(start))
		}
	}
	return rtts, nil
}
