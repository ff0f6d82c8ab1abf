package backup

import (
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/backupset"
)

// format is the version of manifest and archive.
const format = 1

// The endings of a target's objects.
const (
	archiveExt  = ".tar.zst.age"
	manifestExt = ".manifest.json"
	drillExt    = ".drill.json"
)

const nameTime = "20060102T150405.000Z"

// nameOf returns a name that sorts by time within a cluster, and that no other master gives.
func nameOf(cluster string, at time.Time, node crm.NodeID) string {
	return fmt.Sprintf("%s_%s_n%d", cluster, at.UTC().Format(nameTime), node)
}

// An Inventory is what a target holds.
type Inventory struct {
	Backups    []backupset.Manifest       // newest first
	Unreadable []string                   // names of backups whose manifest is damaged or of a newer format, or whose archive is gone
	Drills     map[string]backupset.Drill // by cluster
	orphans    []string                   // objects of uploads that have no manifest, or none yet
}

// Find returns the backup of that name. For "" it returns the latest, unless that takes a guess: the
// error is of code invalid if the target holds several clusters or rival timelines, and corrupt if a
// newer backup cannot be read. Otherwise it is of code not_found.
func (inv Inventory) Find(name string) (backupset.Manifest, error) {
	refuse := func(code crm.Code, item, why string) (backupset.Manifest, error) {
		return backupset.Manifest{}, &crm.Error{Code: code, Op: "find backup", Item: item, Message: why + "; `tradepost backup list` shows which can be named"}
	}
	if i := slices.IndexFunc(inv.Backups, func(m backupset.Manifest) bool { return m.Name == name }); i >= 0 {
		return inv.Backups[i], nil
	}
	if name != "" || len(inv.Backups) == 0 {
		return refuse(crm.CodeNotFound, name, "the target holds no such backup")
	}
	best := latest(inv.Backups)
	if slices.ContainsFunc(inv.Backups, func(m backupset.Manifest) bool { return m.Cluster != best.Cluster }) {
		return refuse(crm.CodeInvalid, "", "the target holds backups of several clusters")
	}
	if len(withoutRivals(inv.Backups, best.Timeline)) < len(inv.Backups) {
		return refuse(crm.CodeInvalid, "", "masters of several timelines have backed up side by side; take the one that `tradepost status` shows at the branches")
	}
	if len(inv.Unreadable) > 0 && slices.Max(inv.Unreadable) > best.Name {
		return refuse(crm.CodeCorrupt, slices.Max(inv.Unreadable), "the newest backup is damaged, or of a newer tradepost")
	}
	return best, nil
}

// latest returns the backup that holds most, of a list that is newest first and not empty. Within a
// timeline the Rev tells that better than the clocks of several masters.
func latest(list []backupset.Manifest) backupset.Manifest {
	best := list[0]
	for _, m := range list {
		if m.Timeline == best.Timeline && m.Rev > best.Rev {
			best = m
		}
	}
	return best
}

// withoutRivals returns a list, newest first, without the backups that other timelines have made since
// the oldest of this one. Those are not its past: masters that a restore has left behind went on, or a
// copy was restored beside the cluster.
func withoutRivals(list []backupset.Manifest, timeline uint64) (out []backupset.Manifest) {
	begun := false
	for _, m := range slices.Backward(list) {
		own := m.Timeline == timeline
		if begun = begun || own; own || !begun {
			out = append(out, m)
		}
	}
	slices.Reverse(out)
	return out
}

// clockSkew is how far the clocks of masters may differ.
const clockSkew = 5 * time.Minute

// of returns a cluster's backups, but for those of rival timelines and those from the future: they
// must neither put off the next one nor take the place of good ones.
func (inv Inventory) of(cluster string, timeline uint64, now time.Time) []backupset.Manifest {
	list := slices.DeleteFunc(slices.Clone(inv.Backups), func(m backupset.Manifest) bool { return m.Cluster != cluster || m.Taken.After(now.Add(clockSkew)) })
	return withoutRivals(list, timeline)
}
