package client

import (
	"context"
	"io"
	"net/url"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// WanMatrix returns the round-trip times between all locations.
func (c *Client) WanMatrix(ctx context.Context) (out api.WanMatrix, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("wan", "matrix")}, &out)
	return out, err
}

// WanLinks returns the latest probe of each link.
func (c *Client) WanLinks(ctx context.Context) (out api.WanItems[wan.Link], err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("wan", "links")}, &out)
	return out, err
}

// WanDemand returns the client traffic at the nodes over the last week.
func (c *Client) WanDemand(ctx context.Context) (out api.WanItems[wan.Demand], err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("wan", "demand")}, &out)
	return out, err
}

// WanHistory returns the probes between two sites or cities that are no older than period, oldest first.
// An empty name matches any location.
func (c *Client) WanHistory(ctx context.Context, from, to string, period time.Duration) ([]wan.Link, error) {
	params := url.Values{"from": {from}, "to": {to}, "last": {period.String()}}
	return getItems[wan.Link](ctx, c, request{method: "GET", path: path("wan", "history"), query: params})
}

// ProbeWan makes the node measure its links now, and returns the results.
func (c *Client) ProbeWan(ctx context.Context, throughput bool) ([]wan.Link, error) {
	return getItems[wan.Link](ctx, c, request{method: "POST", path: path("wan", "probe"), body: map[string]bool{"throughput": throughput}})
}

// SubmitWanMeasurements sends a master the round-trip times that were measured from a site or city to
// nodes.
func (c *Client) SubmitWanMeasurements(ctx context.Context, from string, trains []wan.Train) error {
	_, err := c.do(ctx, request{method: "POST", path: path("wan", "links"), body: api.WanMeasurement{From: from, Trains: trains}}, nil)
	return err
}

// ImportWan replaces the imported round-trip times with a file in the format of [wan.ParseMatrix]. Call it
// on a master.
func (c *Client) ImportWan(ctx context.Context, csv io.Reader) error {
	_, err := c.do(ctx, request{method: "POST", path: path("wan", "import"), body: csv}, nil)
	return err
}

// ClearImportedWan deletes the imported round-trip times from the masters.
func (c *Client) ClearImportedWan(ctx context.Context) error {
	_, err := c.do(ctx, request{method: "DELETE", path: path("wan", "import")}, nil)
	return err
}

// Echo measures the round-trip times of [wan.EchoesPerProbe] sequential no-op requests, after one extra request
// that opens the connection. On error, it returns the times measured so far.
func (c *Client) Echo(ctx context.Context) (rtts []time.Duration, err error) {
	for i := range wan.EchoesPerProbe + 1 {
		start := time.Now()
		if _, err := c.do(ctx, request{method: "GET", path: "/livez"}, nil); err != nil {
			return rtts, err
		}
		if i > 0 {
			rtts = append(rtts, time.Since(start))
		}
	}
	return rtts, nil
}
