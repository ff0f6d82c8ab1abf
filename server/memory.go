package server

import (
	"math"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/tradepost-crm/tradepost/store"
)

// totalMemory returns the bytes of memory that the machine or container has, or 0 if the system does not say.
func totalMemory() int64 {
	total, err := memlimit.FromSystem()
	if err != nil {
		return 0
	}
	if limit, err := memlimit.FromCgroup(); err == nil { // an error usually means that there is no limit
		total = min(total, limit)
	}
	return int64(total)
}

// LimitHeap makes the garbage collector run more often once the process uses three quarters of the memory of its machine
// or container. Otherwise the heap grows to twice its live data, and a burst of requests can get the process killed.
// It keeps a limit that is already set, such as GOMEMLIMIT. The limit applies to the whole process.
func LimitHeap() {
	if total := totalMemory(); total > 0 && debug.SetMemoryLimit(-1) == math.MaxInt64 {
		debug.SetMemoryLimit(total / 4 * 3)
	}
}

// columnLimit returns the memory for the columns of lists and reports, in bytes. A node that is not hosted may use an eighth
// of the memory of its machine or container, because the garbage collector doubles that and the page cache needs the rest.
func columnLimit(hosted bool) int64 {
	if hosted {
		return 64 << 20
	}
	return max(store.DefaultColumnBytes, totalMemory()/8)
}
