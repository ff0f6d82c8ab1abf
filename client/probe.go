package client

import (
	"context"
	"io"
	"net/url"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// WanMatrix returns the round trips between all locations.
func (c *Client) WanMatrix(ctx context.Context) (out api.WanMatrix, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("wan", "matrix")}, &out)
	return out, err
}

// WanLinks returns the last probe of each line.
func (c *Client) WanLinks(ctx context.Context) (out api.WanItems[wan.Link], err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("wan", "links")}, &out)
	return out, err
}

// WanDemand returns what clients have asked of the nodes in the last week.
func (c *Client) WanDemand(ctx context.Context) (out api.WanItems[wan.Demand], err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("wan", "demand")}, &out)
	return out, err
}

// WanHistory returns the probes of the last while between two sites or cities, the oldest first. "" is any.
func (c *Client) WanHistory(ctx context.Context, from, to string, last time.Duration) ([]wan.Link, error) {
	return items[wan.Link](ctx, c, request{method: "GET", path: path("wan", "history"), query: url.Values{"from": {from}, "to": {to}, "last": {last.String()}}})
}

// ProbeWan has the node measure its lines now, and returns them.
func (c *Client) ProbeWan(ctx context.Context, throughput bool) ([]wan.Link, error) {
	return items[wan.Link](ctx, c, request{method: "POST", path: path("wan", "probe"), body: map[string]bool{"throughput": throughput}})
}

// RecordWan tells a master what was measured from a site or city to nodes.
func (c *Client) RecordWan(ctx context.Context, from string, trains []wan.Train) error {
	_, err := c.do(ctx, request{method: "POST", path: path("wan", "links"), body: api.Measurement{From: from, Trains: trains}}, nil)
	return err
}

// ImportWan replaces the imported round trips, at a master, by a file as [wan.ParseMatrix] reads it.
func (c *Client) ImportWan(ctx context.Context, csv io.Reader) error {
	_, err := c.do(ctx, request{method: "POST", path: path("wan", "import"), body: csv}, nil)
	return err
}

// ClearWan has the masters forget the imported round trips.
func (c *Client) ClearWan(ctx context.Context) error {
	_, err := c.do(ctx, request{method: "DELETE", path: path("wan", "import")}, nil)
	return err
}

// Echo returns the round trips of [probe.Echoes] requests, one after the other, that cost the node nothing; with an
// error, those before it. One more goes ahead to open the connection.
func (c *Client) Echo(ctx context.Context) (rtts []time.Duration, err error) {
	for i := range wan.Echoes + 1 {
		began := time.Now()
		if _, err := c.do(ctx, request{method: "GET", path: "/livez"}, nil); err != nil {
			return rtts, err
		}
		if i > 0 {
			rtts = append(rtts, time.Since(began))
		}
	}
	return rtts, nil
}
