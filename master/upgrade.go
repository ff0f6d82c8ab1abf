package master

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm/fleet/upgrade"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// HoldFile is the name of the file in a master's directory that keeps upgrades from being finalized unasked. It is
// neither a setting nor an entry of the log, because the earlier program would refuse both.
const HoldFile = "upgrade.hold"

// versionTimeout bounds how long a master may take to say which version it knows.
const versionTimeout = 5 * time.Second

func holds(dir string) (bool, error) {
	_, err := os.Stat(filepath.Join(dir, HoldFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// Upgrade returns which versions the nodes know, but for their Programs. All masters that Raft lists are asked, not
// only voters: each applies the log. None is seen to know more than this one. It works without a leader.
func (m *Master) Upgrade(ctx context.Context) (s upgrade.Status, err error) {
	servers, _, err := m.ledger.servers()
	if err != nil {
		return s, err
	}
	own, err := m.standing(m.node)
	if err != nil {
		return s, err
	}
	s.Nodes = make([]upgrade.Node, len(servers))
	leader, _, _ := m.ledger.leader()
	var asking sync.WaitGroup
	for i, srv := range servers {
		asking.Go(func() {
			n, err := m.versionOf(ctx, srv)
			if err != nil {
				m.log.Debug("a master did not say which version it knows", "master", srv.ID, "error", err)
				n.Knows = 0
			}
			n.Site, n.Leader = own.Roster.Nodes[n.Node].Site, srv.ID == leader
			s.Nodes[i] = n
		})
	}
	asking.Wait()
	for _, id := range sortedKeys(own.Roster.Nodes) {
		if n := own.Roster.Nodes[id]; n.Active && n.Role == auth.RoleReplica {
			s.Nodes = append(s.Nodes, upgrade.Node{Node: id, Site: n.Site, Knows: n.Protocol})
		}
	}
	s.Active, err = m.level()
	return s, err
}

// versionOf goes by what a master says on a connection of now.
func (m *Master) versionOf(ctx context.Context, srv raft.Server) (n upgrade.Node, err error) {
	n = upgrade.Node{Node: nodeOf(srv.ID), Master: true, Knows: m.cfg.Protocol}
	if n.Node == m.node {
		n.Holds, err = holds(m.cfg.Dir)
		return n, err
	}
	ctx, cancel := context.WithTimeout(ctx, versionTimeout)
	defer cancel()
	if n.Knows, err = m.links.to(n.Node).Knows(ctx); err != nil {
		return n, err
	}
	r, err := m.ledger.stream.sendOperation(ctx, string(srv.Address), operation{Op: opHolds})
	n.Holds = r.Holds
	return n, err
}

// Finalize activates the version that all masters know, held or not; there is no way back. It does nothing if that is
// active. Errors: those of Health and of [upgrade.Status.MayFinalize].
func (m *Master) Finalize(ctx context.Context) error {
	s, err := m.Upgrade(ctx) // a leader of the earlier release would see nothing to do
	if err == nil {
		err = s.MayFinalize()
	}
	if err == nil {
		_, err = m.atLeader(ctx, operation{Op: opFinalize})
	}
	return err
}

// finalize returns the raft index of the activation, 0 if none was needed.
func (m *Master) finalize(ctx context.Context) (uint64, error) {
	s, err := m.Upgrade(ctx)
	if err == nil {
		err = s.MayFinalize()
	}
	if err != nil {
		return 0, err
	}
	return m.activateCommon(ctx, s)
}

func (m *Master) activateCommon(ctx context.Context, s upgrade.Status) (uint64, error) {
	if s.Common() <= s.Active {
		return 0, nil
	}
	m.log.Info("every master knows a newer version; it is activated", "version", s.Common(), "was", s.Active)
	_, index, err := m.ledger.propose(ctx, ActivateEntry{Level: uint64(s.Common())})
	return index, err
}
