package httpapi

import (
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/internal/audit"
)

// Bounds of what strangers leave in the log of the witness in a minute.
const (
	maxSingle    = 100 // entries of one request each
	maxAddresses = 100 // that are told apart behind these
)

// strangers counts requests of which nobody knows the actor, so that a flood of them
// does not fill the disk.
type strangers struct {
	mu     sync.Mutex
	minute time.Time
	all    int
	from   map[string]int // by address, "" for those that are too many
}

// admit reports whether e, a refusal of somebody at addr, is to be put on record. After
// the first hundred in a minute, an address has an entry whenever its count has doubled,
// with the count as its rows: so no count has to be written later.
func (s *strangers) admit(e *audit.Entry, addr string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := e.Time.Truncate(time.Minute); !now.Equal(s.minute) {
		s.minute, s.all, s.from = now, 0, map[string]int{}
	}
	if _, known := s.from[addr]; !known && len(s.from) >= maxAddresses {
		addr = ""
	}
	s.all++
	s.from[addr]++
	e.Reason = "from " + addr
	if addr == "" {
		e.Reason = "from many addresses"
	}
	if s.all <= maxSingle {
		return true
	}
	e.Rows = s.from[addr]
	return e.Rows&(e.Rows-1) == 0
}
