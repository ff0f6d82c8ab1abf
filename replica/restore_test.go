package replica

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A backup holds a copy of the masters' file and their state for the branch.
type backup struct {
	path string
	node store.NodeState
	fork crm.Rev
}

// backup backs up the masters. The branch must have connected to them before.
func (b *branch) backup(m *scriptedMaster) backup {
	b.t.Helper()
	raw, err := os.ReadFile(m.db.Path())
	b.want(err, nil)
	out := backup{filepath.Join(b.t.TempDir(), "backup.db"), *m.states[replicaNode], m.head()}
	b.want(os.WriteFile(out.path, raw, 0o600), nil)
	return out
}

// restore restores the masters from the backup, on a new timeline. They must be disconnected.
func (b *branch) restore(m *scriptedMaster, from backup) {
	b.t.Helper()
	b.want(m.db.Replace(from.path), nil)
	b.want(m.db.Update(func(tx *store.Tx) error {
		lineage, err := tx.Lineage()
		if err != nil {
			return err
		}
		next, err := crm.Lineage{Timeline: m.timeline, Forks: lineage.Forks}.Restored(from.fork, m.timeline+1)
		return errors.Join(err, tx.SetLineage(next))
	}), nil)
	m.set(func() { m.states[replicaNode], m.timeline = &from.node, m.timeline+1 })
}
