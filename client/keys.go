package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Keys returns the status of the node's field encryption keys.
func (c *Client) Keys(ctx context.Context) (out api.KeyringStatus, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("keys")}, &out)
	return out, err
}

// RotateKeys makes a master generate new keys and re-encrypt all values. If replica is not 0, only the
// keys that this replica held are replaced.
func (c *Client) RotateKeys(ctx context.Context, replica crm.NodeID) (out api.KeyringStatus, err error) {
	q := url.Values{}
	if replica != 0 {
		q.Set("node", strconv.FormatUint(uint64(replica), 10))
	}
	_, err = c.do(ctx, request{method: "POST", path: path("keys"), query: q, body: struct{}{}}, &out)
	return out, err
}

// ReplaceLostKeys is like RotateKeys for all keys, but also works on a master that has none. Values under
// the lost keys stay unreadable.
func (c *Client) ReplaceLostKeys(ctx context.Context) (out api.KeyringStatus, err error) {
	_, err = c.do(ctx, request{method: "POST", path: path("keys"), query: url.Values{"keys_lost": {"true"}}, body: struct{}{}}, &out)
	return out, err
}

// ExportKeys returns all keys, encrypted for an age recipient.
func (c *Client) ExportKeys(ctx context.Context, recipient string) (out api.KeyExport, err error) {
	_, err = c.do(ctx, request{method: "POST", path: path("keys", "export"), body: map[string]string{"recipient": recipient}}, &out)
	return out, err
}

// NodeHoldings summarizes the data on a replica's disk.
func (c *Client) NodeHoldings(ctx context.Context, n crm.NodeID) (out api.NodeHoldings, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("nodes", strconv.FormatUint(uint64(n), 10), "holdings")}, &out)
	return out, err
}

// RecoveryKey returns the key that unlocks a node's encrypted disk. id is the id of the node's record, and
// lock is the lock id that the node displays.
func (c *Client) RecoveryKey(ctx context.Context, id, lock, reason string) (out api.RecoveryKey, err error) {
	header := http.Header{}
	header.Set(api.HeaderReason, reason)
	_, err = c.do(ctx, request{method: "POST", path: path("node", id, "recovery"), header: header, body: map[string]string{"lock": lock}}, &out)
	return out, err
}
