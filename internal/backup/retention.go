package backup

import (
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/backupset"
)

// expiredBackups returns the backups that the retention policy does not keep. list must be sorted newest
// first.
func expiredBackups(r backupset.Retention, list []backupset.Manifest) []backupset.Manifest {
	retained := map[string]bool{}
	keep := func(n int, period func(backupset.Manifest) string) {
		newest := slices.CompactFunc(slices.Clone(list), func(a, b backupset.Manifest) bool { return period(a) == period(b) })
		for _, m := range newest[:min(n, len(newest))] {
			retained[m.Name] = true
		}
	}
	keep(r.Last, func(m backupset.Manifest) string { return m.Name })
	keep(r.Daily, func(m backupset.Manifest) string { return m.CreatedAt.UTC().Format(time.DateOnly) })
	keep(r.Weekly, func(m backupset.Manifest) string { return fmt.Sprint(m.CreatedAt.UTC().ISOWeek()) })
	keep(r.Monthly, func(m backupset.Manifest) string { return m.CreatedAt.UTC().Format("2006-01") })
	return slices.DeleteFunc(slices.Clone(list), func(m backupset.Manifest) bool { return retained[m.Name] || m.Name == latest(list).Name })
}
