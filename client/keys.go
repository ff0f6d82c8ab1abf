package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Keys returns which keys of sealed fields the node has.
func (c *Client) Keys(ctx context.Context) (out api.KeysText, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("keys")}, &out)
	return out, err
}

// RotateKeys has a master make new keys; all values are sealed anew under them. With the number of a
// replica, not 0, only the keys that it held are replaced.
func (c *Client) RotateKeys(ctx context.Context, held crm.NodeID) (out api.KeysText, err error) {
	q := url.Values{}
	if held != 0 {
		q.Set("node", strconv.FormatUint(uint64(held), 10))
	}
	_, err = c.do(ctx, request{method: "POST", path: path("keys"), query: q, body: struct{}{}}, &out)
	return out, err
}

// ExportKeys returns all keys, encrypted for an age recipient.
func (c *Client) ExportKeys(ctx context.Context, recipient string) (out api.Escrow, err error) {
	_, err = c.do(ctx, request{method: "POST", path: path("keys", "export"), body: map[string]string{"recipient": recipient}}, &out)
	return out, err
}

// Held returns what lies on the disk of a replica.
func (c *Client) Held(ctx context.Context, n crm.NodeID) (out api.Held, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("nodes", strconv.FormatUint(uint64(n), 10), "held")}, &out)
	return out, err
}

// RecoveryKey returns what opens the vault of the node whose record has the id, for the lock that
// it shows.
func (c *Client) RecoveryKey(ctx context.Context, id, lock, reason string) (out api.Recovery, err error) {
	header := http.Header{}
	header.Set(api.HeaderReason, reason)
	_, err = c.do(ctx, request{method: "POST", path: path("node", id, "recovery"), header: header, body: map[string]string{"lock": lock}}, &out)
	return out, err
}
