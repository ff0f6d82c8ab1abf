package access

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// MayUnlock reports whether a user may unlock the keys of the named site: as its manager, or as an active user with
// full access who may sign in there.
func MayUnlock(v crm.View, id crm.RecordID, site string) (bool, error) {
	e := v.Schema().Entity("user")
	user, err := v.Record(e.ID, id)
	if user == nil || user.Deleted || err != nil {
		return false, err
	}
	if IsSiteManager(v.Schema(), user, site) {
		return true, nil
	}
	row := e.Row(user)
	roles := slices.Sorted(slices.Values(row.Value(field.Roles).Set()))
	if row.Value(field.Active).Equal(crm.BoolValue(false)) || len(roles) == 0 || !rolesOf(v.Schema(), roles, Read).fullAccess {
		return false, nil
	}
	return crm.MaySignIn(v, user, site)
}
