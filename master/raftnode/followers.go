package raftnode

import (
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/master/autopilot"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// followers tracks how the other masters respond to Raft RPCs. Raft contacts each follower several times a
// second but does not expose the results. Observing those RPCs adds no traffic and works with masters of
// any version. Times use the monotonic clock, as Raft's do.
type followers struct {
	mu   sync.Mutex // protects the rest
	term uint64     // the last term in which this master was the leader
	byID map[raft.ServerID]follower
}

type follower struct {
	autopilot.Contact
	confirmedAt time.Time // when the follower last acknowledged log entries, or when it was first contacted
}

// AppendEntries sends entries or a heartbeat, and records the result.
func (t *transport) AppendEntries(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	start := time.Now()
	err := t.NetworkTransport.AppendEntries(id, to, req, resp)
	t.followers.record(id, req, start, err == nil, err == nil && resp.Success)
	if err == nil && len(req.Entries) > 0 && t.onResponse != nil {
		t.onResponse(id, time.Since(start))
	}
	return err
}

func (fs *followers) record(id raft.ServerID, req *raft.AppendEntriesRequest, start time.Time, answered, accepted bool) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if req.Term < fs.term {
		return
	}
	if req.Term > fs.term || fs.byID == nil {
		fs.term, fs.byID = req.Term, map[raft.ServerID]follower{}
	}
	f, known := fs.byID[id]
	if !known {
		f.confirmedAt = start
	}
	switch n := len(req.Entries); {
	case !accepted:
	case n > 0:
		f.confirmedAt, f.Index, f.Term = time.Now(), req.Entries[n-1].Index, req.Entries[n-1].Term
	case req.PrevLogEntry > 0:
		f.confirmedAt, f.Index, f.Term = time.Now(), req.PrevLogEntry, req.PrevLogTerm
	// A heartbeat does not wait for the disk, so it measures network latency but proves nothing about the log.
	case f.RoundTrip == 0:
		f.RoundTrip = time.Since(start)
	default:
		f.RoundTrip += (time.Since(start) - f.RoundTrip) / 8 // smoothed as in TCP (RFC 6298)
	}
	f.Reachable = answered
	fs.byID[id] = f
}

// contact returns what the leader observed of a master in the given term.
func (fs *followers) contact(id raft.ServerID, term uint64) autopilot.Contact {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f, known := fs.byID[id]
	if !known || fs.term != term {
		return autopilot.Contact{}
	}
	f.LastContact = time.Since(f.confirmedAt)
	return f.Contact
}

func (rn *Node) contacts(term uint64, membership *syncserver.Membership) (map[raft.ServerID]autopilot.Contact, error) {
	servers, _, err := rn.Servers()
	if err != nil {
		return nil, err
	}
	lastTerm, err := strconv.ParseUint(rn.Stats()["last_log_term"], 10, 64)
	if err != nil {
		return nil, err
	}
	out := map[raft.ServerID]autopilot.Contact{}
	for _, s := range servers {
		n, c := NodeOf(s.ID), rn.transport.followers.contact(s.ID, term)
		if n == NodeOf(rn.cfg.ID) {
			c = autopilot.Contact{IsLeader: true, Reachable: true, Index: rn.LastIndex(), Term: lastTerm}
		}
		c.Node, c.Site = n, membership.Nodes[n].Site
		out[s.ID] = c
	}
	return out, nil
}

// Assess returns the health of the masters, from their responses to this master as the leader of the given term.
func (rn *Node) Assess(
	ctx context.Context, term uint64, policy api.AutopilotPolicy, membership *syncserver.Membership,
) (api.AutopilotState, error) {
	contacts, err := rn.contacts(term, membership)
	if err != nil {
		return api.AutopilotState{}, err
	}
	return autopilot.Assess(ctx, rn.raft, policy, contacts)
}
