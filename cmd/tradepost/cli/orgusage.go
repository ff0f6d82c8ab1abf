package cli

import (
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
)

// FormatOrgUsage formats what an organization uses of its quotas, such as "3 of 25".
func FormatOrgUsage(u api.OrgUsage, q api.OrgQuota) (users, storage string) {
	users, storage = strconv.Itoa(u.Users), FormatBytes(u.StorageBytes)
	if q.Users > 0 {
		users += " of " + strconv.Itoa(q.Users)
	}
	if q.StorageMB > 0 {
		storage += " of " + FormatBytes(q.StorageBytes())
	}
	return users, storage
}
