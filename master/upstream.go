package master

import (
	"context"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// An upstream routes requests to the leader, which may be this master.
type upstream struct {
	*base
	leaderHandler *leaderHandler
	links         *links
	liveness      *liveness
	reader        *reader
}

func (u *upstream) Handshake(ctx context.Context, h *syncproto.Hello) (syncproto.Frame, error) {
	to, err := u.leader("connect")
	if err != nil {
		return nil, err
	}
	return to.Handshake(ctx, h)
}

// Submit sends the submission to the leader.
func (u *upstream) Submit(ctx context.Context, s syncserver.Submission) (syncserver.Reply, error) {
	to, err := u.leader("submit edits")
	if err != nil {
		return syncserver.Reply{}, err
	}
	r, err := to.Submit(ctx, s)
	if r.Fenced != 0 {
		r.Fenced = max(r.Fenced, u.incarnation(s.Node)) // a reply from a remote leader does not include the incarnation
	}
	return r, err
}

// Ask returns this master's contacts, or the leader's revision. For the revision it retries until ctx ends.
func (u *upstream) Ask(ctx context.Context, kind syncproto.AskKind) (*syncproto.Answer, error) {
	if kind == syncproto.AskContacts {
		return u.liveness.Liveness().Answer(), nil
	}
	rev, err := u.reader.leaderRev(ctx)
	return &syncproto.Answer{Rev: rev}, err
}

// leader returns the current leader. The error has code no_leader.
func (u *upstream) leader(op string) (syncserver.Upstream, error) {
	id, _, self := u.raftNode.Leader()
	switch {
	case self:
		return u.leaderHandler, nil
	case id == "":
		return nil, syncserver.NoLeaderError(op)
	}
	return u.links.to(raftnode.NodeOf(id)), nil
}

// incarnation returns a node's incarnation according to this master's state.
func (u *upstream) incarnation(n crm.NodeID) crm.Incarnation {
	s, err := u.nodeStatus(n)
	if err != nil {
		return 0
	}
	return s.State.Incarnation
}
