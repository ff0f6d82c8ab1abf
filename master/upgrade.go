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

	"github.com/tradepost-crm/tradepost/fleet/upgrade"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// versionTimeout limits how long a master may take to report its supported version.
const versionTimeout = 5 * time.Second

func hasHoldFile(dir string) (bool, error) {
	_, err := os.Stat(filepath.Join(dir, upgrade.HoldFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// UpgradeStatus returns the highest protocol version that each node supports, without the nodes' binary
// versions. It asks every master in the Raft configuration, including nonvoters, because each one applies
// the log. Reported versions are capped at this master's own. It works without a leader.
func (m *Master) UpgradeStatus(ctx context.Context) (s upgrade.Status, err error) {
	servers, _, err := m.raftNode.Servers()
	if err != nil {
		return s, err
	}
	status, err := m.nodeStatus(m.node)
	if err != nil {
		return s, err
	}
	s.Nodes = make([]upgrade.Node, len(servers))
	leader, _, _ := m.raftNode.Leader()
	var wg sync.WaitGroup
	for i, srv := range servers {
		wg.Go(func() {
			n, err := m.versionOf(ctx, srv)
			if err != nil {
				m.log.Debug("failed to get a master's supported version", "master", srv.ID, "error", err)
				n.MaxProtocol = 0
			}
			n.Site, n.Leader = status.Membership.Nodes[n.Node].Site, srv.ID == leader
			s.Nodes[i] = n
		})
	}
	wg.Wait()
	for _, id := range sortedKeys(status.Membership.Nodes) {
		if n := status.Membership.Nodes[id]; n.Active && n.Role == auth.RoleReplica {
			s.Nodes = append(s.Nodes, upgrade.Node{Node: id, Site: n.Site, MaxProtocol: n.MaxProtocol})
		}
	}
	s.Active, err = m.clusterVersion()
	return s, err
}

// versionOf asks a master, over a live connection, which version it supports.
func (m *Master) versionOf(ctx context.Context, srv raft.Server) (n upgrade.Node, err error) {
	n = upgrade.Node{Node: raftnode.NodeOf(srv.ID), Master: true, MaxProtocol: m.cfg.Protocol}
	if n.Node == m.node {
		n.ManualFinalize, err = hasHoldFile(m.cfg.Dir)
		return n, err
	}
	ctx, cancel := context.WithTimeout(ctx, versionTimeout)
	defer cancel()
	if n.MaxProtocol, err = m.links.to(n.Node).CommonVersion(ctx); err != nil {
		return n, err
	}
	r, err := m.sendOperation(ctx, string(srv.Address), operation{Op: opManualFinalize})
	n.ManualFinalize = r.ManualFinalize
	return n, err
}

// Finalize activates the highest version that all masters support, even if a hold file exists. This cannot
// be undone. It does nothing if that version is already active. It returns the errors of Health and
// [upgrade.Status.CheckFinalize].
func (m *Master) Finalize(ctx context.Context) error {
	s, err := m.UpgradeStatus(ctx) // check locally first: a leader on the older release would find nothing to do
	if err == nil {
		err = s.CheckFinalize()
	}
	if err == nil {
		_, err = m.runOnLeader(ctx, operation{Op: opFinalize})
	}
	return err
}

// finalize is the part of Finalize that runs on the leader. It returns the Raft index of the entry that
// activates the new version, or 0 if that version was already active.
func (m *Master) finalize(ctx context.Context) (uint64, error) {
	s, err := m.UpgradeStatus(ctx)
	if err == nil {
		err = s.CheckFinalize()
	}
	if err != nil {
		return 0, err
	}
	return m.activateCommonVersion(ctx, s)
}

func (m *Master) activateCommonVersion(ctx context.Context, s upgrade.Status) (uint64, error) {
	if s.CommonVersion() <= s.Active {
		return 0, nil
	}
	m.log.Info("activating a new cluster version that all masters support", "version", s.CommonVersion(), "previous", s.Active)
	_, index, err := m.raftNode.Propose(ctx, fsm.ActivateEntry{Version: uint64(s.CommonVersion())})
	return index, err
}

// clusterVersion returns the active cluster version.
func (m *Master) clusterVersion() (clusterVersion uint16, err error) {
	err = m.raftNode.DB().View(func(tx *store.Tx) (err error) {
		clusterVersion, err = syncserver.ReadClusterVersion(tx)
		return err
	})
	return clusterVersion, err
}

// reconcileClusterVersion activates the highest version that every master supports, unless one of them
// requires manual finalization.
func (m *Master) reconcileClusterVersion(ctx context.Context) error {
	clusterVersion, err := m.clusterVersion()
	if err != nil || clusterVersion >= m.cfg.Protocol {
		return err
	}
	s, err := m.UpgradeStatus(ctx)
	if err != nil || s.RequiresManualFinalize() {
		return err
	}
	_, err = m.activateCommonVersion(ctx, s)
	return err
}
