package demo

import (
	"context"
	"fmt"
	"io"

	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
)

// Backup writes a backup of the leader to path and announces it to the cluster.
func (c *Cluster) Backup(ctx context.Context, path string) (master.BackupInfo, error) {
	leader, err := c.Leader(ctx)
	if err != nil {
		return master.BackupInfo{}, err
	}
	n, err := leader.Node()
	if err != nil {
		return master.BackupInfo{}, err
	}
	b, err := server.SaveBackup(ctx, path, func(w io.Writer) error { return n.WriteSnapshot(ctx, w) })
	if err != nil {
		return b, err
	}
	return b, n.Master().AnnounceBackup(ctx, b)
}

// Restore restores the backup at path on the stopped master m, and starts it.
func (c *Cluster) Restore(ctx context.Context, m *Member, path string) (datadir.Restored, error) {
	return c.recoverMaster(ctx, m, func(s config.Settings, env config.Env) (datadir.Restored, error) {
		return recovery.Restore(ctx, s, path, env)
	})
}

// Promote makes the stopped master m the only master of the cluster, using its own data, and starts it.
func (c *Cluster) Promote(ctx context.Context, m *Member) (datadir.Restored, error) {
	return c.recoverMaster(ctx, m, func(s config.Settings, env config.Env) (datadir.Restored, error) {
		return recovery.Promote(ctx, s, env)
	})
}

func (c *Cluster) recoverMaster(
	ctx context.Context, m *Member, recoverFiles func(config.Settings, config.Env) (datadir.Restored, error),
) (datadir.Restored, error) {
	m.mu.Lock()
	s, h := m.settings, m.host
	m.mu.Unlock()
	result, err := recoverFiles(s, m.env(h))
	if err != nil {
		return result, err
	}
	m.setNonvoter(false)
	return result, c.startAndAwaitReady(ctx, m)
}

// AddMaster joins another master in the city of the first one, and waits until it is a voter.
func (c *Cluster) AddMaster(ctx context.Context) (*Member, error) {
	all := c.Masters()
	m := c.addMember(fmt.Sprintf("m%d", len(all)+1), auth.RoleMaster, headOfficeSite, all[0].Location)
	if err := c.enrollAndAwaitReady(ctx, m); err != nil {
		return m, err
	}
	voters := 0
	for _, m := range c.Masters() {
		if m.Up() && !m.IsNonvoter() {
			voters++
		}
	}
	return m, c.await(ctx, m.Name+" to become a voter", func() error { return c.checkVoters(ctx, voters) })
}
