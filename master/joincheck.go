package master

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/reach"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// runningTimeout is how long another master has to show that it runs.
const runningTimeout = 5 * time.Second

func (s *joinServer) serveCheck(ctx context.Context, conn *syncproto.Conn, req *syncproto.Join) {
	if checked, err := s.check(ctx, req); err != nil {
		s.cfg.Metrics.joins.WithLabelValues(string(crm.CodeOf(err))).Inc()
		s.sendRefusal(conn, err)
	} else if err := conn.Send(checked); err != nil {
		s.log.Debug("failed to send the result of a join check", "error", err)
	}
}

// check connects to the ports of a master that is about to join. It changes nothing. Only a valid master token makes
// this master connect anywhere.
func (s *joinServer) check(ctx context.Context, req *syncproto.Join) (*syncproto.JoinChecked, error) {
	leaderCtx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	if err := s.reader.awaitLeaderRev(leaderCtx); err != nil {
		return nil, err
	}
	plan, err := s.planJoin(req)
	if err != nil {
		return nil, err
	}
	if plan.role != auth.RoleMaster {
		return nil, &crm.Error{Code: CodeJoinRole, Op: "join", Message: "only a master's ports are checked; join without the check"}
	}
	checkPort := func(port, addr string) error {
		path := reach.Path{From: fmt.Sprintf("master %d", s.node), To: reach.Joiner, Port: port, Addr: addr}
		return path.Check(ctx, s.cfg.Dial, auth.JoinerClientTLS(s.cfg.CA.Cert, req.CSR, port))
	}
	var wg sync.WaitGroup
	var syncErr, raftErr error
	wg.Go(func() { syncErr = checkPort(reach.Sync, req.Sync) })
	wg.Go(func() { raftErr = checkPort(reach.Raft, req.Raft) })
	others, err := s.otherRunningMasters(ctx)
	wg.Wait()
	self := syncproto.MasterPorts{Node: s.node, Sync: s.cfg.SyncAddress, Raft: s.cfg.RaftAddress}
	return &syncproto.JoinChecked{Masters: slices.Insert(others, 0, self)}, cmp.Or(err, syncErr, raftErr)
}

// otherRunningMasters returns the masters that this one can reach. A master that has failed, or that has joined but
// not started, must not prevent a join.
func (s *joinServer) otherRunningMasters(ctx context.Context) (running []syncproto.MasterPorts, err error) {
	status, err := s.nodeStatus(s.node)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, runningTimeout)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex
	for _, n := range status.Membership.Nodes {
		if !n.Active || n.Role != auth.RoleMaster || n.Node == s.node {
			continue
		}
		wg.Go(func() {
			config := auth.MasterPortTLS(auth.Pin(s.cfg.CA.Cert), s.now, uint32(n.Node), auth.ALPNJoin)
			if (reach.Path{Addr: n.SyncAddr}).Check(ctx, s.cfg.Dial, config) == nil {
				mu.Lock()
				defer mu.Unlock()
				running = append(running, syncproto.MasterPorts{Node: n.Node, Sync: n.SyncAddr, Raft: n.RaftAddr})
			}
		})
	}
	wg.Wait()
	slices.SortFunc(running, func(a, b syncproto.MasterPorts) int { return cmp.Compare(a.Node, b.Node) })
	return running, nil
}
