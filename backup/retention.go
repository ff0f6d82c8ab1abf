package backup

import (
	"fmt"
	"slices"
	"time"
)

// Retention says which backups stay: any that one of its rules wants. Only periods that have a backup
// count, so neither a long outage nor a clock that jumps ahead empties a target. Periods are of UTC.
type Retention struct {
	Last    int `yaml:"last" json:"last"`       // the newest ones; default 4
	Daily   int `yaml:"daily" json:"daily"`     // the newest of each of so many days; default 7
	Weekly  int `yaml:"weekly" json:"weekly"`   // of ISO weeks; default 4
	Monthly int `yaml:"monthly" json:"monthly"` // of months; default 0
}

func (r Retention) String() string {
	return fmt.Sprintf("the last %d, %d daily, %d weekly, %d monthly", r.Last, r.Daily, r.Weekly, r.Monthly)
}

// expired returns the backups of a list, newest first, that no rule wants.
func (r Retention) expired(list []Manifest) []Manifest {
	kept := map[string]bool{}
	keep := func(n int, period func(Manifest) string) {
		newest := slices.CompactFunc(slices.Clone(list), func(a, b Manifest) bool { return period(a) == period(b) })
		for _, m := range newest[:min(n, len(newest))] {
			kept[m.Name] = true
		}
	}
	keep(r.Last, func(m Manifest) string { return m.Name })
	keep(r.Daily, func(m Manifest) string { return m.Taken.UTC().Format(time.DateOnly) })
	keep(r.Weekly, func(m Manifest) string { return fmt.Sprint(m.Taken.UTC().ISOWeek()) })
	keep(r.Monthly, func(m Manifest) string { return m.Taken.UTC().Format("2006-01") })
	return slices.DeleteFunc(slices.Clone(list), func(m Manifest) bool { return kept[m.Name] || m.Name == latest(list).Name })
}
