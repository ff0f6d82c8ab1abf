package recovery

import (
	"context"
	"errors"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/revocation"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/store"
)

// reapplyRevocations repeats, in the staged files, the revocations of the database that they replace, and then
// those from the target. The first version of a statement counts, so a newer one that gives access back must come first.
func reapplyRevocations(ctx context.Context, s config.Settings, id datadir.Identity, fork fsm.Restored, saved [][]string, env config.Env) error {
	statements, err := readRevocations(s.Path("master.db"), fork)
	if err != nil { // a damaged database is a reason for a restore, so it must not prevent one
		env.Logger.Warn("cannot read all revocations of the previous database; the branches will send theirs", "error", err)
	}
	seen := map[string]bool{}
	statements = slices.DeleteFunc(slices.Concat(statements, slices.Concat(saved...)), func(statement string) bool {
		repeated := seen[statement]
		seen[statement] = true
		return repeated
	})
	if len(statements) == 0 {
		return nil
	}
	return runIsolated(ctx, s, id, s.Path(datadir.StagingDir), env, func(m *master.Master) error {
		a := app.New(app.Config{Node: m, Site: id.Site, Now: env.Now, Rand: env.Rand, Master: true})
		key, err := m.CA().RevocationKey()
		if err != nil {
			return err
		}
		_, err = m.Read(ctx, app.Local, func(r *store.Reader) (err error) {
			statements, err = revocation.Missing(r, statements)
			return err
		})
		for batch := range slices.Chunk(statements, revocation.BatchSize) {
			if req := revocation.Key(key).Request(batch); err == nil && len(req.Ops) > 0 {
				_, err = a.Commit(ctx, app.Caller{Actor: app.ClusterActor, Channel: app.System}, req)
			}
		}
		return err
	})
}

// readRevocations returns the statements after the fork in the database at path, which may be missing.
func readRevocations(path string, fork fsm.Restored) (statements []string, err error) {
	if datadir.Missing(path) {
		return nil, nil
	}
	db, err := store.Open(path, store.Options{ReadOnly: true})
	if err != nil {
		return nil, err
	}
	err = db.View(func(tx *store.Tx) error {
		lineage, err := tx.Lineage()
		if err == nil {
			common := min(fork.Rev, lineage.LastCommonRev(crm.Lineage{Timeline: fork.Parent}))
			statements, err = revocation.StatementsAfter(tx.Scan(crm.EntityRevocation), common)
		}
		return err
	})
	return statements, errors.Join(err, db.Close())
}
