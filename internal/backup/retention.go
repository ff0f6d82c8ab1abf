package backup

import (
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/backupset"
)

// A retentionRule keeps the newest backup of each of the last count periods.
type retentionRule struct {
	count  int
	period func(backupset.Manifest) string
}

func rulesOf(r backupset.Retention) []retentionRule {
	return []retentionRule{
		{r.Last, func(m backupset.Manifest) string { return m.Name }},
		{r.Daily, func(m backupset.Manifest) string { return m.CreatedAt.UTC().Format(time.DateOnly) }},
		{r.Weekly, func(m backupset.Manifest) string { return fmt.Sprint(m.CreatedAt.UTC().ISOWeek()) }},
		{r.Monthly, func(m backupset.Manifest) string { return m.CreatedAt.UTC().Format("2006-01") }},
	}
}

// newestPerPeriod returns the newest backup of each period. list must be sorted newest first.
func (r retentionRule) newestPerPeriod(list []backupset.Manifest) []backupset.Manifest {
	return slices.CompactFunc(slices.Clone(list), func(a, b backupset.Manifest) bool { return r.period(a) == r.period(b) })
}

// expiredBackups returns the backups that the retention policy does not keep. list must be sorted newest
// first. every is the interval of the scheduled backups.
func expiredBackups(r backupset.Retention, every time.Duration, list []backupset.Manifest) []backupset.Manifest {
	retained := map[string]bool{}
	for _, rule := range rulesOf(r) {
		newest := rule.newestPerPeriod(list)
		for _, m := range newest[:min(rule.count, len(newest))] {
			retained[m.Name] = true
		}
	}
	// The first backup of an interval is the scheduled one, which a burst of others must not replace.
	for i, intervals := 0, 0; i < len(list) && intervals < r.Last; i++ {
		if i+1 == len(list) || !list[i+1].CreatedAt.Truncate(every).Equal(list[i].CreatedAt.Truncate(every)) {
			retained[list[i].Name] = true
			intervals++
		}
	}
	return slices.DeleteFunc(slices.Clone(list), func(m backupset.Manifest) bool { return retained[m.Name] || m.Name == latest(list).Name })
}

// withoutRestoreSources returns expired without the backups that the masters were restored from, so that a recovery can
// be repeated. They expire once the current timeline's backups in list, newest first, fill every period of the policy.
func withoutRestoreSources(expired, list []backupset.Manifest, s Settings, lineage crm.Lineage) []backupset.Manifest {
	current := slices.DeleteFunc(slices.Clone(list), func(m backupset.Manifest) bool { return m.Timeline != lineage.Timeline })
	scheduled := retentionRule{s.Keep.Last, func(m backupset.Manifest) string { return m.CreatedAt.UTC().Truncate(s.Every).String() }}
	hasRoom := func(r retentionRule) bool { return len(r.newestPerPeriod(current)) < r.count }
	if !slices.ContainsFunc(append(rulesOf(s.Keep), scheduled), hasRoom) {
		return expired
	}
	return slices.DeleteFunc(expired, func(m backupset.Manifest) bool {
		return slices.Contains(lineage.Forks, crm.Fork{Timeline: m.Timeline, Rev: m.Rev})
	})
}
