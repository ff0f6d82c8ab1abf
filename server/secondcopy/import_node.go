package secondcopy

import (
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// node returns the record of the node that wrote the copy, or nil.
func (run *importRun) node(rd *store.Reader) (*crm.Record, error) {
	nodes := rd.Schema().EntityByID(crm.EntityNode)
	return rd.RecordByKey(nodes, nodes.FieldByID(crm.NodeNumber), crm.IntegerValue(int64(run.report.Node)))
}

// recordImport sets [crm.NodeImportedAt], which makes a backup and the searches for erased persons due.
func (run *importRun) recordImport(ctx context.Context) error {
	return run.editNode(ctx, func(rd *store.Reader, node *crm.Record) crm.Op {
		cells := []crm.Input{{Field: crm.NodeImportedAt, Value: crm.InstantValue(run.App.Now())}}
		if last := node.Value(crm.NodeImportedAt); last.Equal(cells[0].Value) { // an equal value would keep its revision
			cells[0].Value = crm.InstantMillis(last.Time().UnixMilli() + 1)
		}
		return crm.Op{Kind: crm.OpPatch, Entity: node.Entity, Record: node.ID, BaseVersion: rd.Version(node), Cells: cells}
	})
}

func (run *importRun) editNode(ctx context.Context, build func(*store.Reader, *crm.Record) crm.Op) error {
	req := crm.Request{Intent: "node.import_copy"}
	err := run.read(ctx, func(rd *store.Reader) error {
		node, err := run.node(rd)
		if err == nil {
			req.Ops = []crm.Op{build(rd, node)}
		}
		return err
	})
	if err == nil {
		_, err = run.App.Commit(ctx, app.Caller{Actor: app.ClusterActor, Channel: app.System}, req)
	}
	return err
}
