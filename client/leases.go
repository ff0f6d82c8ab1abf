package client

import (
	"context"
	"net/http"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Leases extends the leases of offline replicas.
type Leases struct{ c *Client }

// ExtensionCode returns a code that extends the lease of an offline replica. The node must be a master,
// which records the reason in its audit log.
func (l Leases) ExtensionCode(ctx context.Context, n crm.NodeID, in api.ExtensionCodeRequest, reason string) (api.ExtensionCode, error) {
	header := http.Header{}
	header.Set(api.HeaderReason, reason)
	q := request{method: "POST", path: path("nodes", strconv.FormatUint(uint64(n), 10), "extension-code"), header: header, body: in}
	return fetch[api.ExtensionCode](ctx, l.c, q)
}

// Extend enters an extension code at a replica. If the code is refused, the error has code
// extension_code_invalid or extension_code_used.
func (l Leases) Extend(ctx context.Context, code string) (api.LeaseStatus, error) {
	q := request{method: "POST", path: path("status", "lease", "extend"), body: api.ExtendLeaseRequest{Code: code}}
	return fetch[api.LeaseStatus](ctx, l.c, q)
}
