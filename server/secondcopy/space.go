package secondcopy

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/platform"
)

const (
	maxHeadroom = 64 << 20  // bytes
	quotaPeriod = time.Hour // how long a limit that a write has revealed is assumed to last
)

// A budget is the space for file content, in bytes.
type budget struct {
	capacity int64 // the free space, and what the files use already
	headroom int64 // what synced files leave free for new work
	logs     int64 // what they also leave free, so that the logs can be rewritten
}

// omit returns the synced files that do not fit. Unsent files come first, unless they would not fit anyway, and then the
// most recently synced ones. A file that is not on the disk needs extra room, so that none is written and removed in turns.
func (b budget) omit(unsent []blob.ID, synced map[blob.ID]time.Time, onDisk func(blob.ID) bool) map[blob.ID]bool {
	left, total := b.capacity, int64(0)
	for _, id := range slices.SortedFunc(slices.Values(unsent), func(x, y blob.ID) int { return cmp.Compare(x.Size, y.Size) }) {
		if id.Size <= left {
			left -= id.Size
		}
	}
	for id := range synced {
		total += id.Size
	}
	extra := b.headroom / 2
	if left -= b.headroom + b.logs; total+extra <= left {
		return nil
	}
	newestFirst := func(x, y blob.ID) int {
		return cmp.Or(synced[y].Compare(synced[x]), slices.Compare(y.Owner[:], x.Owner[:]), slices.Compare(y.Sum[:], x.Sum[:]))
	}
	omitted := map[blob.ID]bool{}
	for _, id := range slices.SortedFunc(maps.Keys(synced), newestFirst) {
		if id.Size+extra <= left || id.Size <= left && onDisk(id) {
			left -= id.Size
		} else {
			omitted[id] = true
		}
	}
	return omitted
}

// A spaceMeter measures the budget of a node's folder.
type spaceMeter struct {
	folder location
	// refused is set when a write finds the disk full. A share with a quota may report free space nevertheless.
	refused *atomic.Bool

	quota      int64
	quotaUntil time.Time
}

// measure returns the budget, given the number of bytes that the files use.
func (m *spaceMeter) measure(used int64) (budget, error) {
	free, total, err := platform.DiskSpace(m.folder.target)
	if err != nil || total == 0 { // the file system does not say
		free, total = math.MaxInt64/2, math.MaxInt64
	}
	b := budget{capacity: free + used, headroom: min(total/4, maxHeadroom)}
	if m.refused.Swap(false) && free > b.headroom {
		m.quota, m.quotaUntil = used, time.Now().Add(quotaPeriod)
	}
	if time.Now().Before(m.quotaUntil) {
		b.capacity = min(b.capacity, m.quota)
	}
	names, err := m.folder.list("*.t??")
	for _, name := range names {
		switch info, err := m.folder.join(name).stat(); {
		case err != nil: // a rewrite has just ended
		case strings.HasSuffix(name, partialSuffix):
			b.logs -= info.Size()
		default:
			b.logs += info.Size()
		}
	}
	b.logs = max(0, b.logs)
	return b, err
}
