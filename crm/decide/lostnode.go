package decide

import "github.com/tradepost-crm/tradepost/crm"

// checkLostNode rejects the new node record r if it and a lost node would have one number, or be active replicas of one
// site. Two joins need no such check, because they create the same record ID.
func checkLostNode(d *decider, e *crm.Entity, r *crm.Record) error {
	isActiveReplica := func(node *crm.Record) bool {
		return node.Value(crm.NodeRole).Str() == "replica" && node.Value(crm.NodeStatus).Str() != "removed"
	}
	for _, f := range []crm.FieldID{crm.NodeNumber, crm.NodeSite} {
		if r.Value(f).IsNull() {
			continue
		}
		for other, err := range d.Having(e, e.FieldByID(f), r.Value(f)) {
			if err != nil {
				return err
			}
			collides := f == crm.NodeNumber || isActiveReplica(r) && isActiveReplica(other)
			if collides && (crm.IsLostNode(r) || crm.IsLostNode(other)) {
				return rejectExisting(e, other.ID)
			}
		}
	}
	return nil
}
