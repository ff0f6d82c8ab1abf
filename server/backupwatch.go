package server

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/store"
)

// followerBackupDelay is how long a follower leaves an unscheduled backup to the leader, which may share its target.
const followerBackupDelay = 10 * time.Minute

// A backupWatch follows the changes that cannot wait for the next scheduled backup, because no branch may resend them.
type backupWatch struct {
	lastJoinOrImport atomic.Pointer[crm.Stamp]
	savedRev         atomic.Uint64 // the last change to a record that is stored with the keys
}

// noteSaved records a change to a record that is stored with the keys. It must not be called concurrently.
func (w *backupWatch) noteSaved(rev crm.Rev) { w.savedRev.Store(max(w.savedRev.Load(), uint64(rev))) }

func (w *backupWatch) requiredRev(isLeader bool, now time.Time) crm.Rev {
	last := w.lastJoinOrImport.Load()
	if last == nil || !isLeader && now.Sub(last.HLC.Time()) < followerBackupDelay {
		return 0
	}
	return last.Rev
}

func (w *backupWatch) run(ctx context.Context, m *master.Master, log *slog.Logger) {
	for {
		if err := w.follow(ctx, m); err != nil {
			log.Debug("failed to check whether a backup is due; will retry", "error", err)
		}
		if !concurrency.Sleep(ctx, time.Second) {
			return
		}
	}
}

// follow returns when its subscription ends.
func (w *backupWatch) follow(ctx context.Context, m *master.Master) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	changes := m.Subscribe(ctx)
	if _, err := m.Read(ctx, app.Local, w.readNodes); err != nil {
		return err
	}
	if _, err := m.Read(ctx, app.Local, w.readSaved); err != nil {
		return err
	}
	for c := range changes {
		switch c.Entity {
		case crm.EntityRevocation, crm.EntityErasureSearch:
			w.noteSaved(c.Rev)
		case crm.EntityNode:
			if _, err := m.Read(ctx, app.Local, w.readNodes); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *backupWatch) readSaved(r *store.Reader) error {
	for _, e := range []crm.EntityID{crm.EntityRevocation, crm.EntityErasureSearch} {
		for rec, err := range r.Scan(r.Schema().EntityByID(e)) {
			if err != nil {
				return err
			}
			w.noteSaved(rec.Stamp.Rev)
		}
	}
	return nil
}

func (w *backupWatch) readNodes(r *store.Reader) error {
	var last crm.Stamp
	for node, err := range r.Scan(r.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return err
		}
		for _, c := range []*crm.Cell{node.Cell(crm.FieldCreatedAt), node.Cell(crm.NodeImportedAt)} {
			if c != nil && c.Stamp.Rev > last.Rev && node.Value(crm.NodeRole).Str() == "replica" {
				last = c.Stamp
			}
		}
	}
	w.lastJoinOrImport.Store(&last)
	return nil
}
