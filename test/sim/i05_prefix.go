package sim

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// isPrefix checks I05: after each batch, a replica has the model's digests at its cursor for exactly the
// territories granted to its site. Each snapshot must also contain exactly the model's records, byte for
// byte.
func isPrefix(h *History) error {
	if err := checkEach(h, h.Positions, func(p Position) error { return p.checkDigests(h) }); err != nil {
		return err
	}
	return checkEach(h, h.Snapshots, func(s *Snapshot) error {
		return h.unless(exemptCorruptBase.when(s.BaseCorrupt), s.isPrefix(h))
	})
}

func isPrefixLast(h *History) error {
	return checkLast(h.Positions, func(p Position) error { return p.checkDigests(h) })
}

// emptyDigest is the digest of a territory without records.
var emptyDigest = store.DigestOf(&[store.DigestBuckets]store.Bucket{})

func (p Position) checkDigests(h *History) error {
	return h.unless(exemptCorruptBase.when(p.Corrupt), p.compareDigests(h))
}

func (p Position) compareDigests(h *History) error {
	if p.Digests == nil || p.Rev == 0 {
		return nil
	}
	t := h.TimelineAt(p.Timeline, p.Rev)
	if t == nil || p.Rev > t.Head() {
		return fmt.Errorf("%s is at rev %d of timeline %d, which does not exist", h.diskName(p.Disk), p.Rev, p.Timeline)
	}
	g := t.grants(h.Nodes[p.Disk.Node].Site, p.Rev)
	for _, territory := range slices.Sorted(maps.Keys(p.Digests)) {
		want := emptyDigest
		if g.holds(territory) {
			want = t.Digest(territory, p.Rev)
		}
		if p.Digests[territory] != want {
			return fmt.Errorf("%s %s does not hold territory %d as of rev %d (granted: %v)",
				h.diskName(p.Disk), formatTime(p.At), territory, p.Rev, g.holds(territory))
		}
	}
	for _, territory := range append(g.granted, crm.Shared) {
		if _, held := p.Digests[territory]; !held && t.Digest(territory, p.Rev) != emptyDigest {
			return fmt.Errorf("%s %s holds nothing of territory %d at rev %d", h.diskName(p.Disk), formatTime(p.At), territory, p.Rev)
		}
	}
	return nil
}

func (s *Snapshot) isPrefix(h *History) error {
	if s.BaseErr != nil {
		return fmt.Errorf("%s %s cannot read its base: %w", h.diskName(s.Disk), formatTime(s.At), s.BaseErr)
	}
	t := h.TimelineAt(s.Timeline, s.Rev)
	if t == nil {
		return fmt.Errorf("%s follows timeline %d, which does not exist", h.diskName(s.Disk), s.Timeline)
	}
	if s.Rev == 0 {
		return nil
	}
	holds := func(crm.TerritoryID) bool { return true }
	if s.Role == "replica" {
		holds = t.grants(h.Nodes[s.Disk.Node].Site, s.Rev).holds
	}
	want := t.LiveRecordsAt(s.Rev, holds)
	for _, r := range s.Base {
		wantRecord := want[keyOf(r)]
		delete(want, keyOf(r))
		if wantRecord == nil {
			return fmt.Errorf("%s at rev %d holds %s, which it should not have", h.diskName(s.Disk), s.Rev, keyOf(r))
		}
		if !bytes.Equal(crm.AppendRecord(nil, r), crm.AppendRecord(nil, wantRecord)) {
			return fmt.Errorf("%s at rev %d holds %s as of rev %d, which differs from the version committed at rev %d",
				h.diskName(s.Disk), s.Rev, keyOf(r), r.Stamp.Rev, wantRecord.Stamp.Rev)
		}
	}
	if len(want) > 0 {
		k := slices.SortedFunc(maps.Keys(want), compareKeys)[0]
		return fmt.Errorf("%s at rev %d lacks %d records, first %s of rev %d", h.diskName(s.Disk), s.Rev, len(want), k, want[k].Stamp.Rev)
	}
	return s.checkTombstones(h, t)
}

// checkTombstones checks that each tombstone matches the committed one. A replica may lack tombstones.
func (s *Snapshot) checkTombstones(h *History, t *Timeline) error {
	for _, r := range s.Tombstones {
		wantRecord := t.State(keyOf(r), s.Rev)
		if wantRecord == nil || !wantRecord.Deleted || !bytes.Equal(crm.AppendRecord(nil, r), crm.AppendRecord(nil, wantRecord)) {
			return fmt.Errorf("%s at rev %d has a tombstone of %s that differs from the committed one", h.diskName(s.Disk), s.Rev, keyOf(r))
		}
	}
	return nil
}
