package secondcopy

import (
	"cmp"
	"context"
	"fmt"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// node returns the record of the node that wrote the copy, or nil.
func (run *importRun) node(rd *store.Reader) (*crm.Record, error) {
	nodes := rd.Schema().EntityByID(crm.EntityNode)
	return rd.RecordByKey(nodes, nodes.FieldByID(crm.NodeNumber), crm.IntegerValue(int64(run.report.Node)))
}

// identifyNode describes the node in the report. Unless that is a preview, it first records an unknown node as removed.
// Such a node joined after a restored backup. The masters cannot tell whether it was later stolen, so it gets no access.
func (run *importRun) identifyNode(ctx context.Context) error {
	r := &run.report
	if err := run.read(ctx, run.describeNode); err != nil || !r.Unknown || r.Preview {
		return err
	}
	if err := run.commit(ctx, crm.LostNodeOp(r.Node, r.Site, "removed")); err != nil {
		return err
	}
	r.Unknown = false
	return run.read(ctx, run.describeNode)
}

func (run *importRun) describeUnknownNode(rd *store.Reader) error {
	r := &run.report
	if site, err := crm.SiteByName(rd, r.Site); site == nil {
		message := fmt.Sprintf("the restored backup has no site %s; add it again with its territories and users", r.Site)
		return cmp.Or[error](err, &crm.Error{Code: crm.CodeNotFound, Message: message})
	}
	r.Unknown, r.RemovedAt, r.Preview = true, run.App.Now().UTC(), run.until.IsZero()
	return nil
}

func (run *importRun) commit(ctx context.Context, op crm.Op) error {
	req := crm.Request{Intent: "node.copy", Ops: []crm.Op{op}}
	_, err := run.App.Commit(ctx, app.Caller{Actor: app.ClusterActor, Channel: app.System}, req)
	return err
}
