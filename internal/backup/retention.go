package backup

import (
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm/fleet/backupset"
)

// expired returns the backups of a list, newest first, that no rule wants.
func expired(r backupset.Retention, list []backupset.Manifest) []backupset.Manifest {
	kept := map[string]bool{}
	keep := func(n int, period func(backupset.Manifest) string) {
		newest := slices.CompactFunc(slices.Clone(list), func(a, b backupset.Manifest) bool { return period(a) == period(b) })
		for _, m := range newest[:min(n, len(newest))] {
			kept[m.Name] = true
		}
	}
	keep(r.Last, func(m backupset.Manifest) string { return m.Name })
	keep(r.Daily, func(m backupset.Manifest) string { return m.Taken.UTC().Format(time.DateOnly) })
	keep(r.Weekly, func(m backupset.Manifest) string { return fmt.Sprint(m.Taken.UTC().ISOWeek()) })
	keep(r.Monthly, func(m backupset.Manifest) string { return m.Taken.UTC().Format("2006-01") })
	return slices.DeleteFunc(slices.Clone(list), func(m backupset.Manifest) bool { return kept[m.Name] || m.Name == latest(list).Name })
}
