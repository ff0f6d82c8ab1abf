package decide

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A systemOpCheck decides which ops a node may make on system records.
type systemOpCheck struct{ *workspace }

// checkSystemRecordOp checks whether an op on a system record is allowed. A replica may report its own
// purges and its own status. A review item is evidence, so users may only close it.
func (sc *systemOpCheck) checkSystemRecordOp(e *crm.Entity, op *crm.Op) error {
	switch {
	case !e.System: // package access authorizes these
		return nil
	case e.ID == crm.EntityCredential:
		return sc.checkCredentialOp(e, op)
	case e.ID == crm.EntityRevocation:
		return reject(crm.CodeForbidden, e.Name, "a revocation cannot be edited; change the access that it is about")
	case e.ID == crm.EntityReview:
		isClosingField := func(c crm.Input) bool {
			return c.Field == crm.ReviewStatus || c.Field == crm.ReviewResolution || c.Field == crm.ReviewDecision
		}
		if op.Kind == crm.OpPatch && !slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return !isClosingField(c) }) || sc.isNodeAlert(op) {
			return nil
		}
		return reject(crm.CodeForbidden, e.Name, "only the status and resolution of a review item can change")
	case e.ID == crm.EntityErasure:
		return sc.checkErasureOp(e, op)
	case sc.env.AtMaster, e.ID == crm.EntityBreakGlass: // package access authorizes break-glass grants
		return nil
	case e.ID.Properties().CreatableAtBranch && op.Kind == crm.OpCreate:
		return nil
	case e.ID == crm.EntityPurge:
		namesOtherNode := func(c crm.Input) bool {
			return c.Field == crm.PurgeNode && !c.Value.Equal(crm.IntegerValue(int64(sc.m.Node))) ||
				c.Field == crm.PurgeSite && sc.env.Site != "" && crm.FoldCase(c.Value.Str()) != crm.FoldCase(sc.env.Site)
		}
		if op.Kind == crm.OpCreate && !slices.ContainsFunc(op.Cells, namesOtherNode) {
			return nil
		}
		return reject(crm.CodeForbidden, e.Name, "a node can only create purge receipts for itself, and cannot change them")
	case e.ID == crm.EntityNode:
		isOwn, err := sc.isSelfReport(op)
		if isOwn || err != nil {
			return err
		}
	}
	return reject(crm.CodeForbidden, e.Name, "system records can only be changed at a master: run the command against a master")
}

// isSelfReport reports whether the op patches the record of the author's own node, and sets only its
// addresses, audit log head, protocol version, or response to a drain or restart.
func (sc *systemOpCheck) isSelfReport(op *crm.Op) (bool, error) {
	isOtherField := func(c crm.Input) bool {
		isAddress := c.Field == crm.NodeSyncAddr || c.Field == crm.NodeRequestedURL
		return !isAddress && c.Field != crm.NodeAuditHead && c.Field != crm.NodeProtocol && !isDrainOrRestartField(c.Field)
	}
	if op.Kind != crm.OpPatch || slices.ContainsFunc(op.Cells, isOtherField) {
		return false, nil
	}
	r, err := sc.record(op.Entity, op.Record)
	if err != nil || r == nil {
		return false, err
	}
	return r.Value(crm.NodeNumber).Equal(crm.IntegerValue(int64(sc.m.Node))), nil
}

// checkWritable returns a rejection unless the author's site holds the territory. There are two exceptions. Every
// site may write purge receipts, which are stored in the head office territory. Credentials are exempt too,
// because package access authorizes their edits based on the credential's user.
func (ws *workspace) checkWritable(e *crm.Entity, t crm.TerritoryID) error {
	if e.ID == crm.EntityPurge || e.ID == crm.EntityCredential {
		return nil
	}
	return ws.checkHeld(e, t)
}

// checkHeld is like checkWritable, but makes no exception for any entity.
func (ws *workspace) checkHeld(e *crm.Entity, t crm.TerritoryID) error {
	if ws.env.Writable == nil || ws.env.Writable(t) {
		return nil
	}
	return reject(crm.CodeTerritory, e.Name, "the site does not hold the record's territory (%d)", t)
}

// isDrainOrRestartField reports whether f is a field in which a node responds to a drain or restart.
func isDrainOrRestartField(f crm.FieldID) bool {
	return f == crm.NodeDrainedRev || f == crm.NodeRestartedRev || f == crm.NodeRestartRefusal || f == crm.NodeBinaryVersion
}

// isNodeAlert reports whether the op creates an alert or notice whose node field is the node that made the
// mutation.
func (sc *systemOpCheck) isNodeAlert(op *crm.Op) bool {
	if op.Kind != crm.OpCreate {
		return false
	}
	draft := op.Draft()
	kind := draft.Value(crm.ReviewKind).Str()
	return (kind == crm.KindAlert || kind == crm.KindNotice) && draft.Value(crm.ReviewNode).Equal(crm.IntegerValue(int64(sc.m.Node)))
}

// checkCredentialOp rejects any op on a copy of a credential, except the use of a recovery code.
// At a branch, it allows only creating and deleting credentials, which package access authorizes based on the changed
// records. Other ops change nothing, because all fields are immutable, but they could create a review item in the
// territory of another site's credential.
func (sc *systemOpCheck) checkCredentialOp(e *crm.Entity, op *crm.Op) error {
	r, err := sc.record(e.ID, op.Record)
	switch {
	case r == nil, op.Kind == crm.OpDelete && crm.UsesRecoveryCode(sc.m.Intent, r):
	case crm.IsCredentialCopy(r):
		return reject(crm.CodeForbidden, e.Name, "a user's sign-in methods can be changed only at the user's own site or at a master")
	case op.Kind != crm.OpDelete && !sc.env.AtMaster:
		return reject(crm.CodeForbidden, e.Name, "a sign-in method cannot be edited, and a removed one cannot be restored; add a new one")
	}
	return err
}

// checkErasureOp keeps erasure records trustworthy as evidence. Only a master may create one. After that, each node
// adds its own acknowledgment, and the masters record the results of their searches. No user can do either.
func (sc *systemOpCheck) checkErasureOp(e *crm.Entity, op *crm.Op) error {
	isAck := func(c crm.Input) bool { return c.Field == crm.ErasureAcknowledged }
	isFixed := func(c crm.Input) bool {
		return !slices.Contains([]crm.FieldID{crm.ErasureFindings, crm.ErasureDue, crm.ErasureSearching, crm.ErasureSearchedAt,
			crm.ErasureKeptUntil, crm.ErasureSearchedRev}, c.Field)
	}
	expectedAck := crm.ErasureAckRequest(sc.m.Node, []crm.RecordID{op.Record})
	isOwnAck := func(c crm.Input) bool { return isAck(c) && c.Value.Equal(expectedAck.Ops[0].Cells[0].Value) }
	switch {
	case op.Kind == crm.OpCreate && sc.env.AtMaster && !slices.ContainsFunc(op.Cells, isAck):
		return nil
	case op.Kind == crm.OpPatch && sc.byCluster() && !slices.ContainsFunc(op.Cells, isFixed):
		return nil
	case op.Kind == crm.OpSetAdd && sc.m.Actor == expectedAck.Actor && len(op.Cells) == 1 && isOwnAck(op.Cells[0]):
		return nil
	}
	return reject(crm.CodeForbidden, e.Name, "an erasure is evidence and cannot be edited: "+
		"an authorized user creates it at a master, and each node adds only its own acknowledgment")
}
