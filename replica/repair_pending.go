package replica

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A pendingRepair records that a territory differs from the master's. It is stored in the base file until a
// batch repairs it, so the repair resumes after a disconnect or a restart.
type pendingRepair struct {
	territory        crm.TerritoryID
	detectedAtMillis int64               // when the difference was detected, in Unix milliseconds
	stuck            bool                // all repair attempts have failed, and an error was logged
	buckets          syncproto.BucketSet // buckets known to differ; empty if unknown
}

// pendingRepairSize is the size in bytes of a stored pendingRepair: territory (4), detectedAtMillis (8),
// stuck (1) and buckets (32).
const pendingRepairSize = 4 + 8 + 1 + 32

// readPendingRepairs returns the pending repairs stored in the base, ordered by territory.
func readPendingRepairs(tx *store.Tx) ([]pendingRepair, error) {
	v, err := tx.Meta(metaPendingRepairs)
	var out []pendingRepair
	for ; len(v) >= pendingRepairSize; v = v[pendingRepairSize:] {
		out = append(out, pendingRepair{
			territory:        crm.TerritoryID(binary.BigEndian.Uint32(v)),
			detectedAtMillis: int64(binary.BigEndian.Uint64(v[4:])),
			stuck:            v[12] == 1,
			buckets:          syncproto.BucketSet(v[13:pendingRepairSize]),
		})
	}
	return out, err
}

func setPendingRepairs(tx *store.Tx, list []pendingRepair) error {
	var v []byte
	for _, repair := range list {
		v = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(v, uint32(repair.territory)), uint64(repair.detectedAtMillis))
		stuck := byte(0)
		if repair.stuck {
			stuck = 1
		}
		v = append(append(v, stuck), repair.buckets[:]...)
	}
	if old, err := tx.Meta(metaPendingRepairs); err != nil || bytes.Equal(old, v) {
		return err
	}
	return tx.SetMeta(metaPendingRepairs, v)
}

// buckets maps territories to sets of digest buckets. An empty set means that the buckets are unknown.
type buckets map[crm.TerritoryID]syncproto.BucketSet

// add adds buckets of a territory.
func (b buckets) add(t crm.TerritoryID, set syncproto.BucketSet) { b[t] = b[t].Union(set) }

// repairs returns the buckets as requests, ordered by territory.
func (b buckets) repairs() (list []syncproto.TerritoryRepair) {
	for _, t := range slices.Sorted(maps.Keys(b)) {
		list = append(list, syncproto.TerritoryRepair{Territory: t, Buckets: b[t]})
	}
	return list
}

// addBucket adds one bucket of a territory.
func (b buckets) addBucket(t crm.TerritoryID, bucket byte) {
	var set syncproto.BucketSet
	set.Add(bucket)
	b.add(t, set)
}

// scheduleRepair adds the buckets to the pending repairs, and returns the territories that had no pending
// repair before.
func (rp *repairer) scheduleRepair(found buckets) (newTerritories []crm.TerritoryID, err error) {
	return newTerritories, rp.updatePendingRepairs(func(list []pendingRepair) []pendingRepair {
		newTerritories = nil
		for t, set := range found {
			i := slices.IndexFunc(list, func(repair pendingRepair) bool { return repair.territory == t })
			if i < 0 {
				newTerritories = append(newTerritories, t)
				list = append(list, pendingRepair{territory: t, detectedAtMillis: rp.cfg.Now().UnixMilli()})
				i = len(list) - 1
			}
			list[i].buckets = list[i].buckets.Union(set)
		}
		slices.Sort(newTerritories)
		return list
	})
}

// updatePendingRepairs replaces the pending repairs with the result of edit. The transaction may be
// retried, so edit may run more than once.
func (rp *repairer) updatePendingRepairs(edit func([]pendingRepair) []pendingRepair) error {
	err := rp.files.base.Update(func(tx *store.Tx) error {
		list, err := readPendingRepairs(tx)
		if err != nil {
			return err
		}
		list = edit(list)
		slices.SortFunc(list, func(a, b pendingRepair) int { return cmp.Compare(a.territory, b.territory) })
		return setPendingRepairs(tx, list)
	})
	if err != nil {
		return err
	}
	return rp.loadPendingRepairs()
}

// loadPendingRepairs refreshes the cached pending repairs from the base and wakes the session.
func (rp *repairer) loadPendingRepairs() error {
	rp.loadMu.Lock()
	defer rp.loadMu.Unlock()
	var list []pendingRepair
	err := rp.files.base.View(func(tx *store.Tx) (err error) {
		list, err = readPendingRepairs(tx)
		return err
	})
	if err != nil {
		return err
	}
	rp.mu.Lock()
	rp.pending = list
	rp.mu.Unlock()
	rp.state.changed.fire()
	notify(rp.wake.repair)
	return nil
}

// currentRepairs returns the cached pending repairs, ordered by territory.
func (rp *repairer) currentRepairs() []pendingRepair {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	return rp.pending
}

// hasPendingRepair reports whether the record's bucket already has a pending repair in any territory.
func (rp *repairer) hasPendingRepair(k store.RecordKey) bool {
	return slices.ContainsFunc(rp.currentRepairs(), func(repair pendingRepair) bool { return repair.buckets.Has(k.ID[len(k.ID)-1]) })
}

// locateBucket returns the territory and bucket of a live record by searching the feed keys of all
// territories. ok is false if no row refers to the record.
func locateBucket(tx *store.Tx, k store.RecordKey) (found buckets, ok bool, err error) {
	for t := range tx.Territories() {
		for key, err := range tx.BucketRecords(t, tx.BucketOf(k.ID)) {
			if err != nil {
				return nil, false, err
			}
			if key == k {
				found = buckets{}
				found.addBucket(t, tx.BucketOf(k.ID))
				return found, true, nil
			}
		}
	}
	return nil, false, nil
}
