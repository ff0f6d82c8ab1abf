package client

import (
	"context"
	"net/http"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// ExtensionCode returns a code that extends the lease of an offline replica. The node must be a master,
// which records the reason in its audit log.
func (c *Client) ExtensionCode(ctx context.Context, n crm.NodeID, in api.ExtensionCodeRequest, reason string) (out api.ExtensionCode, err error) {
	header := http.Header{}
	header.Set(api.HeaderReason, reason)
	_, err = c.do(ctx, request{method: "POST", path: path("nodes", strconv.FormatUint(uint64(n), 10), "extension-code"), header: header, body: in}, &out)
	return out, err
}

// ExtendLease enters an extension code at a replica. If the code is refused, the error has code
// extension_code_invalid or extension_code_used.
func (c *Client) ExtendLease(ctx context.Context, code string) (out api.LeaseStatus, err error) {
	_, err = c.do(ctx, request{method: "POST", path: path("status", "lease", "extend"), body: api.ExtendLeaseRequest{Code: code}}, &out)
	return out, err
}
