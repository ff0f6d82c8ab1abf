package access

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// checkBranchLimits limits the damage from a compromised replica. The masters authenticate the node but
// accept its claim of who the actor is, so anyone who controls a replica can impersonate any user. Edits
// that would extend that control beyond the branch must therefore be made at a master: the changes to
// users and credentials that checkUserChanges refuses, and approving break-glass requests for full access.
func checkBranchLimits(d *decide.Draft) error {
	if err := checkUserChanges(d); err != nil {
		return err
	}
	if d.AtMaster() {
		return nil
	}
	for before, after := range d.Changes() {
		needsMaster := false
		switch e := d.Schema().EntityByID(after.Entity); {
		case e == nil:
		case e.ID == crm.EntityBreakGlass:
			approved := after.Value(crm.BreakGlassApprovedBy)
			approves := !approved.IsNull() && (before == nil || !before.Value(crm.BreakGlassApprovedBy).Equal(approved))
			needsMaster = approves && rolesHaveFullAccess(d, after.Value(crm.BreakGlassRole).Str())
		}
		if needsMaster {
			return d.Refuse(&crm.Error{Code: crm.CodeForbidden, Item: d.Schema().EntityByID(after.Entity).Name,
				Message: "this change cannot be made at a branch; ask head office, or run the command against a master"})
		}
	}
	return nil
}

// rolesHaveFullAccess reports whether the roles together grant full access.
func rolesHaveFullAccess(d *decide.Draft, names ...string) bool {
	return len(names) > 0 && rolesOf(d.Schema(), slices.Sorted(slices.Values(names)), Read).fullAccess
}
