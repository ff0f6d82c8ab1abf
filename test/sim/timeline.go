package sim

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"iter"
	"maps"
	"math/bits"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A Timeline holds all decisions made under one timeline ID and every version of each record. The model
// computes it from the log, as a reference for the contents of the nodes.
type Timeline struct {
	ID        uint64
	Lineage   crm.Lineage   // relates revisions of earlier timelines to this one
	At        time.Duration // when it began
	StartRev  crm.Rev       // revision at the start of the run or after the restore
	Decisions []Decision    // one for each revision after StartRev, in order
	States    map[store.RecordKey][]*crm.Record
	keys      map[crm.EntityID][]store.RecordKey // keys of States, in a deterministic order
	parent    *Timeline                          // the timeline that it forked from at StartRev; nil for the first
	digests   map[crm.TerritoryID][]digestAt
	buckets   map[crm.TerritoryID]*[store.DigestBuckets]store.Bucket
}

// A Decision is the first application of a mutation from the log.
type Decision struct {
	At          time.Duration // when a master first applied it
	Index       uint64        // index of its entry in the Raft log
	Rev         crm.Rev
	Node        crm.NodeID
	Incarnation crm.Incarnation
	Seq         crm.Seq
	Chain       crm.ChainHash // the node's chain hash after the mutation
	Edit        EditID        // 0 if it is not a script edit, or a repeat without effect
	Mutation    *crm.Mutation
	Outcome     crm.Outcome
	Writes      []*crm.Record // the resulting records
}

// A digestAt is the digest that a territory has from a revision on, until its next change.
type digestAt struct {
	rev crm.Rev
	sum store.Digest
}

func newTimeline(id uint64, begin crm.Rev, records iter.Seq[*crm.Record]) *Timeline {
	t := &Timeline{
		ID:       id,
		Lineage:  crm.Lineage{Timeline: id},
		StartRev: begin,
		States:   map[store.RecordKey][]*crm.Record{},
		keys:     map[crm.EntityID][]store.RecordKey{},
		digests:  map[crm.TerritoryID][]digestAt{},
		buckets:  map[crm.TerritoryID]*[store.DigestBuckets]store.Bucket{},
	}
	touched := map[crm.TerritoryID]bool{}
	for r := range records {
		t.put(r)
		t.addToDigest(r, touched)
	}
	t.recordDigests(begin, touched)
	return t
}

// Head returns the latest revision.
func (t *Timeline) Head() crm.Rev { return t.StartRev + crm.Rev(len(t.Decisions)) }

// Decision returns the decision at rev, or nil if rev is outside the timeline.
func (t *Timeline) Decision(rev crm.Rev) *Decision {
	if rev <= t.StartRev || rev > t.Head() {
		return nil
	}
	return &t.Decisions[rev-t.StartRev-1]
}

// DecisionFor returns the decision on an edit, or nil.
func (t *Timeline) DecisionFor(e EditID) *Decision {
	i := slices.IndexFunc(t.Decisions, func(d Decision) bool { return d.Edit == e })
	if i < 0 || e == 0 {
		return nil
	}
	return &t.Decisions[i]
}

// State returns the record, or its tombstone, as it was at rev; nil if there was
// neither.
func (t *Timeline) State(k store.RecordKey, rev crm.Rev) *crm.Record {
	if rev < t.StartRev && t.parent != nil {
		return t.parent.State(k, rev)
	}
	states := t.States[k]
	i, _ := slices.BinarySearchFunc(states, rev+1, func(r *crm.Record, rev crm.Rev) int { return cmp.Compare(r.Stamp.Rev, rev) })
	if i == 0 {
		return nil
	}
	return states[i-1]
}

// Keys returns the keys of all records that ever existed, sorted by entity and ID.
func (t *Timeline) Keys() []store.RecordKey {
	out := make([]store.RecordKey, 0, len(t.States))
	for k := range t.States {
		out = append(out, k)
	}
	slices.SortFunc(out, compareKeys)
	return out
}

func compareKeys(a, b store.RecordKey) int {
	return cmp.Or(cmp.Compare(a.Entity, b.Entity), bytes.Compare(a.ID[:], b.ID[:]))
}

// RecordsAt returns the records and tombstones as of rev in the territories for which holds returns true.
func (t *Timeline) RecordsAt(rev crm.Rev, holds func(crm.TerritoryID) bool) map[store.RecordKey]*crm.Record {
	out := map[store.RecordKey]*crm.Record{}
	for k := range t.States {
		if r := t.State(k, rev); r != nil && holds(r.Territory) {
			out[k] = r
		}
	}
	return out
}

// LiveRecordsAt is like RecordsAt but omits tombstones.
func (t *Timeline) LiveRecordsAt(rev crm.Rev, holds func(crm.TerritoryID) bool) map[store.RecordKey]*crm.Record {
	out := t.RecordsAt(rev, holds)
	maps.DeleteFunc(out, func(_ store.RecordKey, r *crm.Record) bool { return r.Deleted })
	return out
}

// grants returns a site's grants at rev.
func (t *Timeline) grants(site string, rev crm.Rev) siteGrants {
	return grantsOf(site, func(e crm.EntityID) (out []*crm.Record) {
		for _, k := range t.keys[e] {
			if r := t.State(k, rev); r != nil && !r.Deleted {
				out = append(out, r)
			}
		}
		slices.SortFunc(out, func(a, b *crm.Record) int { return compareIDs(a.ID, b.ID) })
		return out
	})
}

// Digest returns the digest of a territory's live records at rev.
func (t *Timeline) Digest(territory crm.TerritoryID, rev crm.Rev) store.Digest {
	if rev < t.StartRev && t.parent != nil {
		return t.parent.Digest(territory, rev)
	}
	list := t.digests[territory]
	i, _ := slices.BinarySearchFunc(list, rev+1, func(d digestAt, rev crm.Rev) int { return cmp.Compare(d.rev, rev) })
	if i == 0 {
		return store.DigestOf(&[store.DigestBuckets]store.Bucket{})
	}
	return list[i-1].sum
}

// addDecision appends a decision and updates the record versions and digests.
func (t *Timeline) addDecision(d Decision) {
	touched := map[crm.TerritoryID]bool{}
	for _, r := range d.Writes {
		k := keyOf(r)
		if states := t.States[k]; len(states) > 0 {
			t.subtractFromDigest(states[len(states)-1], touched)
		}
		t.put(r)
		t.addToDigest(r, touched)
	}
	t.Decisions = append(t.Decisions, d)
	t.recordDigests(d.Rev, touched)
}

// put appends a new version of a record.
func (t *Timeline) put(r *crm.Record) {
	k := keyOf(r)
	if t.States[k] == nil {
		t.keys[r.Entity] = append(t.keys[r.Entity], k)
	}
	t.States[k] = append(t.States[k], r)
}

// fork returns a timeline that continues from rev under a new ID, as after a restore of the masters from a
// backup.
func (t *Timeline) fork(id uint64, at time.Duration, rev crm.Rev) *Timeline {
	return newTimeline(id, rev, func(yield func(*crm.Record) bool) {
		for _, k := range t.Keys() {
			if r := t.State(k, rev); r != nil && !yield(r) {
				return
			}
		}
	}).withParent(t, at)
}

func (t *Timeline) withParent(parent *Timeline, at time.Duration) *Timeline {
	var err error
	if t.Lineage, err = parent.Lineage.Restored(t.StartRev, t.ID); err != nil {
		panic("sim: invalid timeline ID: " + err.Error())
	}
	t.At, t.parent = at, parent
	return t
}

func (t *Timeline) recordDigests(rev crm.Rev, touched map[crm.TerritoryID]bool) {
	for territory := range touched {
		t.digests[territory] = append(t.digests[territory], digestAt{rev, store.DigestOf(t.buckets[territory])})
	}
}

func (t *Timeline) addToDigest(r *crm.Record, touched map[crm.TerritoryID]bool) {
	if b := t.bucket(r, touched); b != nil {
		h, c := hashRecord(r), uint64(0)
		for i := range b.Sum {
			b.Sum[i], c = bits.Add64(b.Sum[i], h[i], c)
		}
		b.Count++
	}
}

func (t *Timeline) subtractFromDigest(r *crm.Record, touched map[crm.TerritoryID]bool) {
	if b := t.bucket(r, touched); b != nil {
		h, c := hashRecord(r), uint64(0)
		for i := range b.Sum {
			b.Sum[i], c = bits.Sub64(b.Sum[i], h[i], c)
		}
		b.Count--
	}
}

// bucket returns the digest bucket of r and adds its territory to touched. It returns nil for a tombstone.
func (t *Timeline) bucket(r *crm.Record, touched map[crm.TerritoryID]bool) *store.Bucket {
	if r.Deleted {
		return nil
	}
	if t.buckets[r.Territory] == nil {
		t.buckets[r.Territory] = new([store.DigestBuckets]store.Bucket)
	}
	touched[r.Territory] = true
	return &t.buckets[r.Territory][r.ID[len(r.ID)-1]]
}

// hashRecord returns a record's contribution to its bucket sum, as specified in docs/internals/storage-format.md: the
// SHA-256 of entity, ID and encoding, as a little-endian number.
func hashRecord(r *crm.Record) (h [4]uint64) {
	b := binary.BigEndian.AppendUint16(nil, uint16(r.Entity))
	sum := sha256.Sum256(crm.AppendRecord(append(b, r.ID[:]...), r))
	for i := range h {
		h[i] = binary.LittleEndian.Uint64(sum[8*i:])
	}
	return h
}
