package replica

import (
	"context"
	"time"
)

// Maintain recovers a corrupt journal where possible, removes purged data from the files' free pages,
// and shrinks a journal that is mostly free space. It compacts immediately after a territory is revoked,
// and otherwise at most once per Config.CompactEvery. The pending work is read from the files each time,
// so it survives a crash.
//
// Run calls Maintain. Without Run, call it after [SessionState.Receive], and again after the returned
// duration unless that is negative. It must not be called concurrently.
func (r *Replica) Maintain(ctx context.Context) (nextRun time.Duration, err error) {
	if err := r.outbox.salvage(ctx); err != nil {
		return r.cfg.CompactEvery, err
	}
	return r.purger.run(ctx)
}

// maintenanceLoop calls Maintain whenever there may be work to do.
func (r *Replica) maintenanceLoop(ctx context.Context) error {
	for ctx.Err() == nil {
		nextRun, err := r.Maintain(ctx)
		if err != nil && ctx.Err() == nil {
			r.cfg.Logger.Error("file maintenance failed; will retry", "error", err)
		}
		if nextRun != 0 {
			r.waitForMaintenance(ctx, nextRun, err != nil)
		}
	}
	return nil
}

// waitForMaintenance waits until there is more to purge or, unless wait is negative, until wait has
// elapsed. After a failure it always waits the full time.
func (r *Replica) waitForMaintenance(ctx context.Context, wait time.Duration, failed bool) {
	var timeout <-chan time.Time
	if wait >= 0 {
		t := time.NewTimer(wait)
		defer t.Stop()
		timeout = t.C
	}
	compactionNeeded := r.wake.maintain
	if failed {
		compactionNeeded = nil
	}
	select {
	case <-ctx.Done():
	case <-compactionNeeded:
	case <-timeout:
	}
}
