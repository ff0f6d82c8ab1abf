package fleet

import (
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
)

// Approve grants one request of a replica at a master: for a new URL, or to replace its expired certificate. Approving
// again changes nothing.
func Approve(ctx context.Context, c *app.Call, in Input[api.NodeApproval]) (app.None, error) {
	c.MembershipOperation = true
	switch {
	case !c.App.Env().Master:
		return app.None{}, app.NotSupported("node approve", "a master")
	case in.Body.URL == "":
		return app.None{}, approveEnrollment(ctx, c, in)
	case in.Body.Code != "":
		return app.None{}, app.Invalid("url", "approve either a code or a URL")
	}
	return app.None{}, approveURL(ctx, c, in.Node, in.Body.URL)
}

func approveURL(ctx context.Context, c *app.Call, node Node, url string) error {
	fleet, n, version, err := readNode(ctx, c, node, crm.Consistency{Level: crm.Leader})
	if err != nil || n.URL == url {
		return err
	}
	op, err := fleet.ApproveURLOp(n, version, url)
	if err != nil {
		return err
	}
	err = c.ReadAt(ctx, app.Local, func(rd *app.Reader) error {
		return checkCertifiable(rd, nodeurl.Claim{URL: url, Site: n.Site}, n.Node)
	})
	if err == nil {
		_, err = c.Commit(ctx, crm.Request{Intent: "node.approve", Ops: []crm.Op{op}})
	}
	return err
}
