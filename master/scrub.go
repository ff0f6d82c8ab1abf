package master

import (
	"context"
	"errors"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// Scrub runs one step of the background database verification described at [store.DB.Scrub], and returns
// the number of findings. A master cannot repair itself, and decisions based on corrupt records would be
// wrong for every node. So any finding quarantines this master: it stops, keeps its files and must be
// replaced.
func (m *Master) Scrub(ctx context.Context, from []byte, budget int) (next []byte, n int, err error) {
	next, findings, err := m.raftNode.db().Scrub(ctx, from, budget)
	if len(findings) > 0 {
		m.raftNode.quarantine(&crm.Error{Code: crm.CodeCorrupt, Op: "scrub", Item: m.raftNode.db().Path(),
			Message: fmt.Sprintf("%d integrity errors, first: %s", len(findings), findings[0])})
	}
	return next, len(findings), err
}

// checkCorruption returns err, which comes from a database read. If err reports corruption, it quarantines
// this master, as a scrub finding does.
func (m *Master) checkCorruption(err error) error {
	if e, ok := errors.AsType[*crm.Error](err); ok && e.Code == crm.CodeCorrupt && e.Item == m.raftNode.db().Path() {
		m.raftNode.quarantine(err)
	}
	return err
}

// FileStats returns statistics about the master's database file.
func (m *Master) FileStats() store.Stats { return m.raftNode.db().Stats() }

// UsedBytes is [store.DB.UsedBytes] of the master's database.
func (m *Master) UsedBytes() (int64, error) { return m.raftNode.db().UsedBytes() }
