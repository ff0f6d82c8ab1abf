package replica

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A backup is the masters' file and what they had of the branch.
type backup struct {
	path string
	node store.NodeState
	fork crm.Rev
}

// backup takes one, of masters that have heard of the branch.
func (b *branch) backup(m *scripted) backup {
	b.t.Helper()
	raw, err := os.ReadFile(m.db.Path())
	b.want(err, nil)
	out := backup{filepath.Join(b.t.TempDir(), "backup.db"), *m.states[replicaN], m.head()}
	b.want(os.WriteFile(out.path, raw, 0o600), nil)
	return out
}

// restore brings the masters, which must be cut off, back to the backup, as those
// of the next timeline.
func (b *branch) restore(m *scripted, from backup) {
	b.t.Helper()
	b.want(m.db.Replace(from.path), nil)
	b.want(m.db.Update(func(tx *store.Tx) error {
		of, err := tx.Lineage()
		if err != nil {
			return err
		}
		next, err := crm.Lineage{Timeline: m.timeline, Forks: of.Forks}.Restored(from.fork, m.timeline+1)
		return errors.Join(err, tx.SetLineage(next))
	}), nil)
	m.set(func() { m.states[replicaN], m.timeline = &from.node, m.timeline+1 })
}
