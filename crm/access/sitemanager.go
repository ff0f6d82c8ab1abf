package access

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// Manager is the role that makes a user a manager of their own site.
const Manager = "manager"

// IsSiteManager reports whether user is an active user who belongs to the named site and has the role [Manager].
// Break-glass roles and other sign-in sites do not count. user may be nil.
func IsSiteManager(s *crm.Schema, user *crm.Record, site string) bool {
	if user == nil || user.Deleted || user.Loading() || site == "" {
		return false
	}
	row := s.Entity("user").Row(user)
	return !row.Value(field.Active).Equal(crm.BoolValue(false)) &&
		crm.FoldCase(row.Text(field.Site)) == crm.FoldCase(site) &&
		slices.Contains(row.Value(field.Roles).Set(), Manager)
}
