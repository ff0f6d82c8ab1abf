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

// retryGap is the least time between a Hello and one that counts as its retry. Hellos
// that a stalled node has held back arrive together.
const retryGap = time.Second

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

// overtaken reports whether h may describe an earlier state of the node's disk, and
// records h if it is the newest. After a thaw it may be of another disk than those
// before, whose clock tells nothing about this one's.
func (g *greetings) overtaken(h *syncproto.Hello, s Standing, now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	was := g.newest[h.Node]
	if !s.Thawed() && h.Sent < was.sent && now.Sub(was.at) < heldUp {
		return true
	}
	if g.newest == nil {
		g.newest = map[crm.NodeID]greeting{}
	}
	g.newest[h.Node] = greeting{h.Sent, now}

	// A new leader has not seen the later Hello, but it knows the time of the node's last
	// edit. A node with a slow clock looks the same, and is told apart by its retry.
	edited := s.State.LastHLC.Time()
	retry := was.at.After(edited) && h.Sent > was.sent && now.Sub(was.at) >= retryGap
	return !s.Thawed() && h.Sent < edited.UnixMilli() && now.Sub(edited).Abs() < heldUp && !retry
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
	late := s.greetings.overtaken(h, st, s.cfg.Now())
	if late && h.Incarnation != 0 && (j.Admit != "" || j.Freeze != "") {
		return st, Judgement{}, &crm.Error{Code: crm.CodeStale, Op: "connect", Item: fmt.Sprintf("node %d", h.Node),
			Message: "the node has connected or made an edit since it sent this request; it retries by itself"}
	}
	return st, j, nil
}
