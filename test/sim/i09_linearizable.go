package sim

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// isLinearizable checks I09: a leader read sees at least the latest revision that any client had seen when
// the read started. Because writes are totally ordered and every base is a prefix of that order (I05),
// such reads are linearizable. This relies on the simulated log; package master tests the part that
// depends on Raft.
func isLinearizable(h *History) error {
	return checkEach(h, h.Reads, func(read Read) error { return read.isLinearizable(h) })
}

func isLinearizableLast(h *History) error {
	return checkLast(h.Reads, func(read Read) error { return read.isLinearizable(h) })
}

func (read Read) isLinearizable(h *History) error {
	if read.Code == "" && read.Consistency.Level == crm.Leader && read.Freshness.Rev < read.MinRev {
		return fmt.Errorf("%s %s answered from rev %d, but rev %d was visible before the read started",
			h.diskName(read.Disk), formatTime(read.At), read.Freshness.Rev, read.MinRev)
	}
	return nil
}
