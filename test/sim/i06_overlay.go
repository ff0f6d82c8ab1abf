package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// overlayMatches checks I06: in each snapshot, a replica's overlay equals the result of applying its
// pending mutations to its base in order.
func overlayMatches(h *History) error {
	return checkEach(h, h.Snapshots, func(s *Snapshot) error {
		return h.unless(exemptCorruptOverlay.when(s.BaseCorrupt || s.JournalCorrupt), s.overlayMatches(h))
	})
}

func (s *Snapshot) overlayMatches(h *History) error {
	if err := cmp.Or(s.JournalErr, s.BaseErr); err != nil {
		return fmt.Errorf("%s %s cannot read its files: %w", h.diskName(s.Disk), formatTime(s.At), err)
	}
	if s.Role != "replica" || s.Rev == 0 || len(s.Pending) == 0 && len(s.Overlay) == 0 {
		return nil
	}
	base := memViewOf(func(yield func(*crm.Record) bool) {
		for _, r := range slices.Concat(s.Base, s.Tombstones) {
			if !yield(r) {
				return
			}
		}
	})
	want, err := base.rebase(h.Nodes[s.Disk.Node].Site, s.Lineage, s.Pending)
	if err != nil {
		return err
	}
	for _, r := range s.Overlay {
		wantRecord := want[keyOf(r)]
		delete(want, keyOf(r))
		if wantRecord == nil {
			return fmt.Errorf("%s %s has %s in its overlay, but no pending edit changes it", h.diskName(s.Disk), formatTime(s.At), keyOf(r))
		}
		if !bytes.Equal(crm.AppendRecord(nil, r), crm.AppendRecord(nil, wantRecord)) {
			return fmt.Errorf("%s %s has an overlay of %s that does not match its %d pending edits",
				h.diskName(s.Disk), formatTime(s.At), keyOf(r), len(s.Pending))
		}
	}
	for k := range want {
		return fmt.Errorf("%s %s has no overlay for the pending edits of %s", h.diskName(s.Disk), formatTime(s.At), k)
	}
	return nil
}
