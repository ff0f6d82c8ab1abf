package sim

import (
	"fmt"
	"time"
)

// Bounds on a run.
const (
	convergeTimeout = 10 * time.Minute // virtual time after the last fault
	maxFrames       = 10_000           // in flight or buffered at once, on all links
	maxBytes        = 64 << 20         // size of one node's files
)

// converges checks I25: within convergeTimeout of the last fault, every node that was not refused is at
// the latest revision of the latest timeline and has nothing pending. Frames in flight and disk usage must
// stay within their bounds.
func converges(h *History) error {
	switch {
	case h.ConvergedAt == 0:
		return fmt.Errorf("%v after the last fault, %s, nodes still differ: %s", convergeTimeout, formatTime(h.FaultsClearedAt), h.Divergence)
	case h.ConvergedAt-h.FaultsClearedAt > convergeTimeout:
		return fmt.Errorf("convergence took %v", h.ConvergedAt-h.FaultsClearedAt)
	case h.PeakUsage.Frames > maxFrames:
		return fmt.Errorf("%d frames were in flight at once", h.PeakUsage.Frames)
	case h.PeakUsage.Bytes > maxBytes:
		return fmt.Errorf("the files of a node took %d bytes", h.PeakUsage.Bytes)
	}
	if err := checkEach(h, h.CatchUps, func(c InterruptedCatchUp) error { return c.checkStaged(h) }); err != nil {
		return err
	}
	t := h.NewestTimeline()
	return checkEach(h, h.Snapshots, func(s *Snapshot) error {
		if s.Final && (s.Timeline != t.ID || s.Rev != t.Head() || len(s.Pending) > 0) {
			return fmt.Errorf("%s ends at rev %d of timeline %d with %d edits pending; the masters are at rev %d of %d",
				h.diskName(s.Disk), s.Rev, s.Timeline, len(s.Pending), t.Head(), t.ID)
		}
		return nil
	})
}

// checkStaged checks that the branch stored the parts that it received. Otherwise, on a link that keeps breaking, the
// catch-up would never finish.
func (c InterruptedCatchUp) checkStaged(h *History) error {
	if c.StagedRev >= c.ReceivedRev {
		return nil
	}
	return h.unless(c.Exemption, fmt.Errorf("%s received a catch-up as far as rev %d, but stored it only up to rev %d",
		h.diskName(c.Disk), c.ReceivedRev, c.StagedRev))
}
