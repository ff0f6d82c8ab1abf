package syncserver

import (
	"context"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// The clone probe detects two disks running with the same node ID. A node has one session at a time: it
// closes or loses the old one before it sends a new Hello. A replaced session is therefore sent one last
// heartbeat. If it replies and the newer session is also active, there are two disks. A single disk with a
// flapping connection is not mistaken for a clone, because one of its two sessions is dead: the older one, or
// the newer one if its Hello was delayed in transit.

const (
	// cloneProbeTimeout is how long to wait for both sessions to show activity. Sessions younger than this are
	// not probed, so that replaced sessions do not pile up on a flapping connection. A session that is sending
	// a Batch is not probed either, because it may hold a catch-up slot.
	cloneProbeTimeout = 5 * time.Second
	// cloneProbeID is the heartbeat ID of the probe. The server's other heartbeats have ID 0.
	cloneProbeID = 1
)

// replace ends the session in favor of a newer one of the same node. Its push and feed loops stop
// immediately. It does not block.
func (sess *session) replace(newer *session) {
	if sess.srv.cfg.Now().Sub(sess.startedAt) < cloneProbeTimeout || sess.sending.Load() {
		sess.end(errReplaced)
		return
	}
	sess.newer.Store(newer)
	sess.stopWork()
	close(sess.replaced)
}

// sendCloneProbe sends the probe, and ends the session if there is no reply in time.
func (sess *session) sendCloneProbe(ctx context.Context) error {
	timeout := time.AfterFunc(cloneProbeTimeout, func() { sess.end(errReplaced) })
	defer timeout.Stop()
	if err := sess.conn.Send(&syncproto.Heartbeat{ID: cloneProbeID, T1: sess.srv.cfg.Now().UnixMilli(), Head: sess.srv.cfg.Head()}); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

// checkCloneProbe handles a frame received after the session was replaced. It ignores everything except
// the probe's reply, because other frames may have been in transit already.
func (sess *session) checkCloneProbe(ctx context.Context, newer *session, f syncproto.Frame) error {
	if b, ok := f.(*syncproto.Heartbeat); !ok || !b.Reply || b.ID != cloneProbeID {
		return nil
	}
	select {
	case <-newer.firstFrameReceived:
	case <-ctx.Done():
		return nil
	}
	reason := &crm.Error{Code: CodeClonedNode, Op: "continue session", Item: fmt.Sprintf("node %d", sess.node),
		Message: "another disk with the same node ID is also connected; stop one of them before both receive edits"}
	sess.srv.cfg.Logger.Error("ALARM: two disks are running with the same node ID", "peer", sess.node, "peer_site", sess.site, "advice", reason.Message)
	return sess.refuse(reason)
}
