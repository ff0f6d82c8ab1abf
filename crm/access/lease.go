package access

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// Limits on how many hours an offline site may rely on its cached permissions.
const (
	MinLeaseHours = 1
	MaxLeaseHours = 60 * 24
)

// checkLeases validates the lease durations of the sites that the mutation writes.
func checkLeases(d *decide.Draft) error {
	for _, after := range d.Changes() {
		hours := after.Value(crm.SiteLeaseHours)
		if after.Entity == crm.EntitySite && !hours.IsNull() && (hours.Int() < MinLeaseHours || hours.Int() > MaxLeaseHours) {
			message := fmt.Sprintf("the offline lease must be %d to %d hours (%d days)",
				MinLeaseHours, MaxLeaseHours, MaxLeaseHours/24)
			return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: "lease_hours", Message: message})
		}
	}
	return nil
}
