package decide

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// checkSystemRecordOp checks whether an op on a system record is allowed. A replica may report its own
// purges and its own status. A review item is evidence, so users may only close it.
func (d *decider) checkSystemRecordOp(e *crm.Entity, op *crm.Op) error {
	switch {
	case !e.System: // package access authorizes these
		return nil
	case e.ID == crm.EntityCredential:
		return d.checkCredentialOp(e, op)
	case e.ID == crm.EntityReview:
		isClosingField := func(c crm.Input) bool { return c.Field == crm.ReviewStatus || c.Field == crm.ReviewResolution }
		if op.Kind == crm.OpPatch && !slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return !isClosingField(c) }) || d.isNodeAlert(op) {
			return nil
		}
		return reject(crm.CodeForbidden, e.Name, "only the status and resolution of a review item can change")
	case e.ID == crm.EntityErasure:
		return d.checkErasureOp(e, op)
	case d.env.AtMaster, e.ID == crm.EntityBreakGlass: // package access authorizes break-glass grants
		return nil
	case e.ID.Properties().CreatableAtBranch && op.Kind == crm.OpCreate:
		return nil
	case e.ID == crm.EntityPurge:
		namesOtherNode := func(c crm.Input) bool {
			return c.Field == crm.PurgeNode && !c.Value.Equal(crm.IntegerValue(int64(d.m.Node))) ||
				c.Field == crm.PurgeSite && d.env.Site != "" && crm.FoldCase(c.Value.Str()) != crm.FoldCase(d.env.Site)
		}
		if op.Kind == crm.OpCreate && !slices.ContainsFunc(op.Cells, namesOtherNode) {
			return nil
		}
		return reject(crm.CodeForbidden, e.Name, "a node can only create purge receipts for itself, and cannot change them")
	case e.ID == crm.EntityNode:
		isOwn, err := d.isSelfReport(op)
		if isOwn || err != nil {
			return err
		}
	}
	return reject(crm.CodeForbidden, e.Name, "system records can only be changed at a master: run the command against a master")
}

// isSelfReport reports whether the op patches the record of the author's own node, and sets only its
// addresses, audit log head, protocol version, or response to a drain or restart.
func (d *decider) isSelfReport(op *crm.Op) (bool, error) {
	isOtherField := func(c crm.Input) bool {
		isAddress := c.Field == crm.NodeSyncAddr || c.Field == crm.NodeHTTPAddr
		return !isAddress && c.Field != crm.NodeAuditHead && c.Field != crm.NodeProtocol && !isDrainOrRestartField(c.Field)
	}
	if op.Kind != crm.OpPatch || slices.ContainsFunc(op.Cells, isOtherField) {
		return false, nil
	}
	r, err := d.record(op.Entity, op.Record)
	if err != nil || r == nil {
		return false, err
	}
	return r.Value(crm.NodeNumber).Equal(crm.IntegerValue(int64(d.m.Node))), nil
}

// checkWritable returns a rejection unless the author's site holds the territory. There are two exceptions. Every
// site may write purge receipts, which are stored in the head office territory. Credentials are exempt too,
// because package access authorizes their edits based on the credential's user.
func (d *decider) checkWritable(e *crm.Entity, t crm.TerritoryID) error {
	if e.ID == crm.EntityPurge || e.ID == crm.EntityCredential {
		return nil
	}
	return d.checkHeld(e, t)
}

// checkHeld is like checkWritable, but makes no exception for any entity.
func (d *decider) checkHeld(e *crm.Entity, t crm.TerritoryID) error {
	if d.env.Writable == nil || d.env.Writable(t) {
		return nil
	}
	return reject(crm.CodeTerritory, e.Name, "the site does not hold the record's territory (%d)", t)
}

// isDrainOrRestartField reports whether f is a field in which a node responds to a drain or restart.
func isDrainOrRestartField(f crm.FieldID) bool {
	return f == crm.NodeDrainedRev || f == crm.NodeRestartedRev || f == crm.NodeRestartRefusal || f == crm.NodeBinaryVersion
}
