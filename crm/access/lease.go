package access

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// Bounds of the hours for which a site that is cut off may rely on the rights it has.
const (
	MinLeaseHours = 1
	MaxLeaseHours = 72
)

// checkLeases judges what the Mutation says of how long sites may rely on their rights.
func checkLeases(d *decide.Draft) error {
	for _, now := range d.Changes() {
		hours := now.Value(crm.SiteLeaseHours)
		if now.Entity == crm.EntitySite && !hours.IsNull() && (hours.Int() < MinLeaseHours || hours.Int() > MaxLeaseHours) {
			return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: "lease_hours", Message: fmt.Sprintf("a site that is cut off may rely on its rights for %d to %d hours", MinLeaseHours, MaxLeaseHours)})
		}
	}
	return nil
}
