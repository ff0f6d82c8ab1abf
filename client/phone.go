package client

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Phone manages phone lines and starts calls.
type Phone struct{ c *Client }

// Lines returns the lines that the node holds, without their secrets. It is for administrators.
func (p Phone) Lines(ctx context.Context) ([]api.PhoneLine, error) {
	return getItems[api.PhoneLine](ctx, p.c, request{method: "GET", path: path("phone-lines")})
}

// SaveLine creates a line or replaces its settings. It is for administrators at a master.
func (p Phone) SaveLine(ctx context.Context, in api.PhoneLine) (api.PhoneLine, error) {
	return fetch[api.PhoneLine](ctx, p.c, request{method: "POST", path: path("phone-lines"), body: in})
}

// RemoveLine deletes a line and keeps its calls. It is for administrators at a master.
func (p Phone) RemoveLine(ctx context.Context, name string) error {
	_, err := p.c.do(ctx, request{method: "DELETE", path: path("phone-lines", name)}, nil)
	return err
}

// Dial connects the caller, who must be an agent of a line, to a number.
func (p Phone) Dial(ctx context.Context, number string) (api.Call, error) {
	return fetch[api.Call](ctx, p.c, request{method: "POST", path: path("calls"), body: api.NewCall{Number: number}})
}

// NewCallEventRequest returns the request that reports an event to a generic line at a URL such as
// https://crm.example.com/phone/sales. It is valid for five minutes from now.
func NewCallEventRequest(ctx context.Context, url, secret string, now time.Time, ev api.CallEvent) (*http.Request, error) {
	signer, err := standardwebhooks.NewWebhook(secret)
	if err != nil {
		return nil, err
	}
	body, err := json.Marshal(ev)
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, "POST", url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	id := strconv.FormatInt(now.UnixNano(), 36)
	signature, err := signer.Sign(id, now, body)
	r.Header = http.Header{
		"Content-Type":      {"application/json"},
		"Webhook-Id":        {id},
		"Webhook-Timestamp": {strconv.FormatInt(now.Unix(), 10)},
		"Webhook-Signature": {signature},
	}
	return r, err
}
