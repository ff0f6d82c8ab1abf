package sim

import (
	"fmt"
	"slices"
	"time"
)

// integrityHolds checks I11: a node's integrity check finds nothing. That check recomputes digests, index
// rows, counters and checksums from the records, and on a replica also the outbox chain and the overlay.
// It runs on every node at the end.
//
// By the end, all corruption in a replica's base must be repaired, and never silently: the node's status
// must raise an alarm first, or report that a record it replaced was corrupt.
// The same applies to the journal, and an unreadable edit still gets an outcome (I04).
//
// There must be no alarm without corruption and no alarm about failing repairs. A replica may request only
// bucket sums and as many buckets as are corrupt.
func integrityHolds(h *History) error {
	for _, s := range h.Snapshots {
		if len(s.Findings) > 0 {
			return fmt.Errorf("%s %s: %d findings, first %s", h.diskName(s.Disk), formatTime(s.At), len(s.Findings), s.Findings[0])
		}
	}
	if err := checkEach(h, h.Corruptions, func(c *Corruption) error { return c.checkRepaired(h) }); err != nil {
		return err
	}
	if err := checkEach(h, h.JournalCorruptions, func(c *JournalCorruption) error { return c.checkRepaired(h) }); err != nil {
		return err
	}
	if err := checkEach(h, h.Alarms, func(a *Alarm) error { return a.checkCause(h) }); err != nil {
		return err
	}
	return checkEach(h, h.RepairRequests, func(a RepairRequest) error { return a.checkSize(h) })
}

func (c *Corruption) checkRepaired(h *History) error {
	atEnd := slices.ContainsFunc(h.Snapshots, func(s *Snapshot) bool { return s.Final && s.Disk == c.Disk })
	switch {
	case c.RepairedAt == 0 && atEnd:
		return fmt.Errorf("%s was damaged on %s %s, and was not repaired", c.Record, h.diskName(c.Disk), formatTime(c.At))
	case c.RepairedAt == 0:
		return nil
	}
	if !slices.ContainsFunc(h.Alarms, func(a *Alarm) bool { return a.covers(c) }) {
		return h.unless(c.Exemption, fmt.Errorf("%s was damaged on %s %s and repaired %s without an alarm",
			c.Record, h.diskName(c.Disk), formatTime(c.At), formatTime(c.RepairedAt)))
	}
	return nil
}

func (a *Alarm) checkCause(h *History) error {
	switch {
	case a.Unrepairable != "":
		return fmt.Errorf("%s %s reports damage that a bucket repair cannot fix: %s", h.diskName(a.Disk), formatTime(a.At), a.Unrepairable)
	case a.Journal != "" || a.Abandoned > 0:
		if h.journalCorruptionsAt(a.Disk, a.At) == 0 {
			return fmt.Errorf("%s %s reports journal damage that does not exist: %s", h.diskName(a.Disk), formatTime(a.At), a.Journal)
		}
	case len(h.corruptBuckets(a.Disk, a.At)) == 0 && (a.ReplacedCorrupt == 0 || h.journalCorruptionsAt(a.Disk, a.At) == 0):
		return fmt.Errorf("%s %s shows an alarm about territories %v, and nothing is damaged", h.diskName(a.Disk), formatTime(a.At), a.Diverged)
	}
	return nil
}

func (a RepairRequest) checkSize(h *History) error {
	if n := len(h.corruptBuckets(a.Disk, a.At)); a.Buckets > n {
		return fmt.Errorf("%s %s asks for %d buckets of territory %d, and %d are damaged", h.diskName(a.Disk), formatTime(a.At), a.Buckets, a.Territory, n)
	}
	return nil
}

// corruptBuckets returns the buckets of a disk that are corrupt at the given time. A record's bucket is
// the last byte of its ID.
func (h *History) corruptBuckets(disk DiskID, at time.Duration) map[byte]bool {
	out := map[byte]bool{}
	for _, c := range h.Corruptions {
		if c.Disk == disk && c.At <= at && (c.RepairedAt == 0 || at <= c.RepairedAt) {
			out[c.Record.ID[len(c.Record.ID)-1]] = true
		}
	}
	return out
}
