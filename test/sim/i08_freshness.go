package sim

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// readsAreFresh checks I08. A successful session read sees at least the revision in its session token and,
// at the node that issued the token, the edit that the token names. A bounded read sees at least the
// revision that all masters had reached MaxStale before the read. No more is required, because a replica
// cannot know how far its own master lags.
func readsAreFresh(h *History) error {
	return checkEach(h, h.Reads, func(read Read) error { return read.checkFreshness(h) })
}

func readsAreFreshLast(h *History) error {
	return checkLast(h.Reads, func(read Read) error { return read.checkFreshness(h) })
}

func (read Read) checkFreshness(h *History) error {
	if read.Code != "" {
		return nil
	}
	switch token := read.Consistency.Session; read.Consistency.Level {
	case crm.Session:
		switch {
		case token.Timeline != 0 && token.Timeline != read.Freshness.Timeline:
			return fmt.Errorf("%s %s answered a session of timeline %d from timeline %d",
				h.diskName(read.Disk), formatTime(read.At), token.Timeline, read.Freshness.Timeline)
		case read.Freshness.Rev < token.Rev:
			return fmt.Errorf("%s %s answered a session that has seen rev %d from rev %d",
				h.diskName(read.Disk), formatTime(read.At), token.Rev, read.Freshness.Rev)
		case token.Node == read.Disk.Node && read.Freshness.Seq < max(token.Seq, read.RenumberedSeq):
			return fmt.Errorf("%s %s answered a session that has written %d without it", h.diskName(read.Disk), formatTime(read.At), token.Seq)
		}
	case crm.Bounded:
		if read.Freshness.Rev < read.LowestMasterRev {
			err := fmt.Errorf("%s %s answered from rev %d, but %v earlier every master was at rev %d",
				h.diskName(read.Disk), formatTime(read.At), read.Freshness.Rev, read.Consistency.MaxStale, read.LowestMasterRev)
			return h.unless(exemptClockChange.when(read.ClockChanged), err)
		}
	}
	return nil
}
