package master

import (
	"context"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// An upstream routes requests to the leader, which may be this master.
type upstream struct{ m *Master }

func (u upstream) Handshake(ctx context.Context, h *syncproto.Hello) (syncproto.Frame, error) {
	to, err := u.leader("connect")
	if err != nil {
		return nil, err
	}
	return to.Handshake(ctx, h)
}

// Submit sends the submission to the leader.
func (u upstream) Submit(ctx context.Context, s syncserver.Submission) (syncserver.Reply, error) {
	to, err := u.leader("submit edits")
	if err != nil {
		return syncserver.Reply{}, err
	}
	r, err := to.Submit(ctx, s)
	if r.Fenced != 0 {
		r.Fenced = max(r.Fenced, u.m.incarnation(s.Node)) // a reply from a remote leader does not include the incarnation
	}
	return r, err
}

// Ask returns this master's contacts, or the leader's revision. For the revision it retries until ctx ends.
func (u upstream) Ask(ctx context.Context, kind syncproto.AskKind) (*syncproto.Answer, error) {
	if kind == syncproto.AskContacts {
		return u.m.Liveness().Answer(), nil
	}
	rev, err := u.m.leaderRev(ctx)
	return &syncproto.Answer{Rev: rev}, err
}

// leader returns the current leader. The error has code no_leader.
func (u upstream) leader(op string) (syncserver.Upstream, error) {
	id, _, self := u.m.raftNode.Leader()
	switch {
	case self:
		return leaderHandler(u), nil
	case id == "":
		return nil, syncserver.NoLeaderError(op)
	}
	return u.m.links.to(raftnode.NodeOf(id)), nil
}

// incarnation returns a node's incarnation according to this master's state.
func (m *Master) incarnation(n crm.NodeID) crm.Incarnation {
	s, err := m.nodeStatus(n)
	if err != nil {
		return 0
	}
	return s.State.Incarnation
}

func newLinks(m *Master) *links { return &links{m: m, byNode: map[crm.NodeID]*syncserver.Link{}} }
