package backup

import (
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/backupset"
)

// expiredBackups returns the backups that the retention policy does not keep. list must be sorted newest
// first. every is the interval of the scheduled backups.
func expiredBackups(r backupset.Retention, every time.Duration, list []backupset.Manifest) []backupset.Manifest {
	retained := map[string]bool{}
	keep := func(n int, period func(backupset.Manifest) string) {
		newest := slices.CompactFunc(slices.Clone(list), func(a, b backupset.Manifest) bool { return period(a) == period(b) })
		for _, m := range newest[:min(n, len(newest))] {
			retained[m.Name] = true
		}
	}
	keep(r.Last, func(m backupset.Manifest) string { return m.Name })
	// The first backup of an interval is the scheduled one, which a burst of others must not replace.
	for i, intervals := 0, 0; i < len(list) && intervals < r.Last; i++ {
		if i+1 == len(list) || !list[i+1].CreatedAt.Truncate(every).Equal(list[i].CreatedAt.Truncate(every)) {
			retained[list[i].Name] = true
			intervals++
		}
	}
	keep(r.Daily, func(m backupset.Manifest) string { return m.CreatedAt.UTC().Format(time.DateOnly) })
	keep(r.Weekly, func(m backupset.Manifest) string { return fmt.Sprint(m.CreatedAt.UTC().ISOWeek()) })
	keep(r.Monthly, func(m backupset.Manifest) string { return m.CreatedAt.UTC().Format("2006-01") })
	return slices.DeleteFunc(slices.Clone(list), func(m backupset.Manifest) bool { return retained[m.Name] || m.Name == latest(list).Name })
}
