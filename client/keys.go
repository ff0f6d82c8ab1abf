package client

import (
	"context"
	"net/url"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Keys manages the field encryption keys.
type Keys struct{ c *Client }

// Status returns the status of the node's field encryption keys.
func (k Keys) Status(ctx context.Context) (api.KeyringStatus, error) {
	return fetch[api.KeyringStatus](ctx, k.c, request{method: "GET", path: path("keys")})
}

// Rotate makes a master generate new keys and re-encrypt all values. If replica is not 0, only the
// keys that this replica held are replaced.
func (k Keys) Rotate(ctx context.Context, replica crm.NodeID) (api.KeyringStatus, error) {
	q := url.Values{}
	if replica != 0 {
		q.Set("node", strconv.FormatUint(uint64(replica), 10))
	}
	return fetch[api.KeyringStatus](ctx, k.c, request{method: "POST", path: path("keys"), query: q, body: struct{}{}})
}

// ReplaceLost is like Rotate for all keys, but also works on a master that has none. Values under
// the lost keys stay unreadable.
func (k Keys) ReplaceLost(ctx context.Context) (api.KeyringStatus, error) {
	q := request{method: "POST", path: path("keys"), query: url.Values{"keys_lost": {"true"}}, body: struct{}{}}
	return fetch[api.KeyringStatus](ctx, k.c, q)
}

// Unlock unlocks the keys of a replica that restarted offline. It needs no token.
func (k Keys) Unlock(ctx context.Context, in api.UnlockRequest) error {
	_, err := k.c.do(ctx, request{method: "POST", path: path("session", "unlock"), body: in}, nil)
	return err
}

// ReplaceRecoveryKey makes a master create the key for future backups. The result is the only copy of its secret.
func (k Keys) ReplaceRecoveryKey(ctx context.Context) (api.ClusterRecoveryKey, error) {
	return fetch[api.ClusterRecoveryKey](ctx, k.c, request{method: "POST", path: path("keys", "recovery")})
}
