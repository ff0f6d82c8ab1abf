package server

import (
	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/tradepost-crm/tradepost/store"
)

// columnLimit returns the memory for the columns of lists and reports, in bytes. A node of its own may use an eighth of what
// its machine or container has, because the garbage collector doubles that and the page cache needs the rest.
func columnLimit(hosted bool) int64 {
	if hosted {
		return 64 << 20
	}
	total, err := memlimit.FromSystem()
	if err != nil {
		return store.DefaultColumnBytes
	}
	if limit, err := memlimit.FromCgroup(); err == nil { // an error usually means that there is no limit
		total = min(total, limit)
	}
	return max(store.DefaultColumnBytes, int64(total/8))
}
