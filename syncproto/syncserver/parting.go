package syncserver

import (
	"context"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A node has one session at a time: it ends the one before, or lost it with its line,
// before it introduces itself again. So a session that is replaced is asked one more
// question. If it is answered, and somebody speaks in the newer session too, these are
// two disks. Of a line that flaps one of the two is dead: the older session, or the newer
// one, if its Hello was held up on the way while the node went on.

const (
	// partingTime is how long both are awaited. A session that is not as old is not
	// asked, so that those of a line that flaps do not pile up, nor is one with a Batch on
	// its way out, which may hold a place of those that catch up.
	partingTime = 5 * time.Second
	// partingBeat is the id of the question; all others have none.
	partingBeat = 1
)

// replace ends the session for a newer one of its node, and at once what it does for
// the replica. It does not wait.
func (k *session) replace(newer *session) {
	if k.srv.cfg.Now().Sub(k.since) < partingTime || k.sending.Load() {
		k.end(errReplaced)
		return
	}
	k.newer.Store(newer)
	k.rest()
	close(k.replaced)
}

// part asks the last question, and ends the session if it is not answered.
func (k *session) part(ctx context.Context) error {
	late := time.AfterFunc(partingTime, func() { k.end(errReplaced) })
	defer late.Stop()
	if err := k.conn.Send(&syncproto.Heartbeat{ID: partingBeat, T1: k.srv.cfg.Now().UnixMilli(), Head: k.srv.cfg.Head()}); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

// parted takes a frame after the session was replaced. All but the answer may have been
// on its way since before, and counts no more.
func (k *session) parted(ctx context.Context, newer *session, f syncproto.Frame) error {
	if b, ok := f.(*syncproto.Heartbeat); !ok || !b.Reply || b.ID != partingBeat {
		return nil
	}
	select {
	case <-newer.spoke:
	case <-ctx.Done():
		return nil
	}
	why := &crm.Error{Code: CodeCopied, Op: "stay in session", Item: fmt.Sprintf("node %d", k.node),
		Message: "another disk that bears the node's number is in session as well; stop one of them before both are edited"}
	k.srv.cfg.Logger.Error("ALARM: two disks of one node run at the same time", "node", k.node, "site", k.site, "advice", why.Message)
	return k.refuse(why)
}
