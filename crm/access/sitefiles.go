package access

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// Limits of a site's settings for files. A slower transfer would look like a stalled one.
const (
	minFileRateKbps = 2
	maxFileSetting  = 100_000_000
)

// checkFileSettings validates the cache size and the rate limit of the sites that the mutation writes.
func checkFileSettings(d *decide.Draft) error {
	for _, after := range d.Changes() {
		switch cache, rate := after.Value(crm.SiteFileCacheMB).Int(), after.Value(crm.SiteFileRateKbps).Int(); {
		case after.Entity != crm.EntitySite:
		case cache < 0 || cache > maxFileSetting:
			return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: "file_cache_mb",
				Message: fmt.Sprintf("must be 1 to %d, or 0 to prefetch all files", maxFileSetting)})
		case rate != 0 && (rate < minFileRateKbps || rate > maxFileSetting):
			return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: "file_rate_kbps",
				Message: fmt.Sprintf("must be %d to %d, or 0 for no limit", minFileRateKbps, maxFileSetting)})
		}
	}
	return nil
}
