package syncserver

import (
	"fmt"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// heldUp is how long a Hello is taken for one that was held up on its way, if a
// later one of its node was judged before it. A node whose clock was set back,
// and its disk too, waits for so long.
const heldUp = 5 * time.Minute

// Greetings are the newest Hello of each node that was judged here. The zero
// value is ready; any goroutine may use it.
type greetings struct {
	mu     sync.Mutex // protects newest
	newest map[crm.NodeID]greeting
}

type greeting struct {
	sent int64 // by the node's clock, Unix milliseconds
	at   time.Time
}

// overtaken reports whether a Hello that the node has sent later was judged
// already. Else this one is the newest. After a thaw it may be of another disk than
// those before, whose clock tells nothing about this one's.
func (g *greetings) overtaken(h *syncproto.Hello, thawed bool, now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if was := g.newest[h.Node]; !thawed && h.Sent < was.sent && now.Sub(was.at) < heldUp {
		return true
	}
	if g.newest == nil {
		g.newest = map[crm.NodeID]greeting{}
	}
	g.newest[h.Node] = greeting{h.Sent, now}
	return false
}

// editedSince reports whether the node's last decided edit is recent and was made after
// the Hello was sent. Unlike greetings, that is known to every master, so it holds across
// a leader change. It misses a Hello if the node's clock is ahead by more than the time
// between the two.
func (s Standing) editedSince(h *syncproto.Hello, now time.Time) bool {
	edited := s.State.LastHLC.Millis()
	return !s.Thawed() && h.Sent < edited && now.Sub(time.UnixMilli(edited)).Abs() < heldUp
}

// Judge judges a Hello by what this node has decided, which must be the newest
// state: see [Standing.Judge]. A Hello that a later one or an edit has overtaken says how
// the disk was when it was sent. By that it would pass for an old copy, and the admission of
// another disk would fence the node; so nothing is done about it, and the error
// has code stale. A disk that was never admitted cannot be mistaken so.
func (s *Server) Judge(h *syncproto.Hello) (Standing, Judgement, error) {
	st, err := s.StandingOf(h)
	if err != nil {
		return st, Judgement{}, err
	}
	j := st.Judge(h)
	now := s.cfg.Now()
	late := s.greetings.overtaken(h, st.Thawed(), now) || st.editedSince(h, now)
	if late && h.Incarnation != 0 && (j.Admit != "" || j.Freeze != "") {
		return st, Judgement{}, &crm.Error{Code: crm.CodeStale, Op: "connect", Item: fmt.Sprintf("node %d", h.Node),
			Message: "the node has connected or made an edit since it sent this request; it retries by itself"}
	}
	return st, j, nil
}
