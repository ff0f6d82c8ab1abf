package access

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// checkBranchLimits limits the damage from a compromised replica. The masters authenticate the node but
// accept its claim of who the actor is, so anyone who controls a replica can impersonate any user. Edits
// that would extend that control beyond the branch must therefore be made at a master: changing a user's
// privileges or email address, changing the credentials of administrators or of users at other sites, and
// approving break-glass requests for full access.
func checkBranchLimits(d *decide.Draft) error {
	if d.AtMaster() {
		return nil
	}
	for before, after := range d.Changes() {
		needsMaster, err := false, error(nil)
		switch e := d.Schema().EntityByID(after.Entity); {
		case e == nil:
		case e.Name == "user":
			needsMaster = grantsPrivileges(e, before, after)
		case e.ID == crm.EntityCredential:
			needsMaster, err = credentialNeedsMaster(d, after)
		case e.ID == crm.EntityBreakGlass:
			approved := after.Value(crm.BreakGlassApprovedBy)
			needsMaster = !approved.IsNull() && (before == nil || !before.Value(crm.BreakGlassApprovedBy).Equal(approved)) && rolesHaveFullAccess(d, after.Value(crm.BreakGlassRole).Str())
		}
		if err != nil {
			return err
		}
		if needsMaster {
			return d.Refuse(&crm.Error{Code: crm.CodeForbidden, Item: d.Schema().EntityByID(after.Entity).Name,
				Message: "this change cannot be made at a branch; ask head office, or run the command against a master"})
		}
	}
	return nil
}

// grantsPrivileges reports whether a change to a user record can grant privileges.
func grantsPrivileges(e *crm.Entity, before, after *crm.Record) bool {
	if before == nil {
		f := e.Field("roles")
		return f != nil && !after.Value(f.ID).IsNull()
	}
	if before.Deleted && !after.Deleted {
		return true
	}
	return slices.ContainsFunc(identityFields, func(name string) bool {
		f := e.Field(name)
		if f == nil {
			return false
		}
		oldValue, newValue := before.Value(f.ID), after.Value(f.ID)
		switch name { // a branch may lock a user out, but not let one back in
		case "signed_out":
			return false // decide.Decide allows this time only to increase, so a sign-out cannot be undone
		case "active":
			return newValue.Bool() && !oldValue.Bool()
		}
		return !oldValue.Equal(newValue)
	})
}

// credentialNeedsMaster reports whether the credential may be changed only at a master, because its user
// is at another site or has full access.
func credentialNeedsMaster(d *decide.Draft, credential *crm.Record) (bool, error) {
	id, err := crm.ParseRecordID(credential.Value(crm.CredentialUser).Str())
	if err != nil {
		return true, nil
	}
	e := d.Schema().Entity("user")
	user, err := d.Record(e.ID, id)
	if user == nil || err != nil {
		return true, err
	}
	value := func(name string) (v crm.Value) {
		if f := e.Field(name); f != nil {
			v = user.Value(f.ID)
		}
		return v
	}
	return crm.FoldText(value("site").Str()) != crm.FoldText(d.Site()) || rolesHaveFullAccess(d, value("roles").Set()...), nil
}

// rolesHaveFullAccess reports whether the roles together grant full access.
func rolesHaveFullAccess(d *decide.Draft, names ...string) bool {
	return len(names) > 0 && rolesOf(d.Schema(), slices.Sorted(slices.Values(names)), Read).fullAccess
}
