package bulk

import (
	"context"
	"errors"
	"time"

	"github.com/tradepost-crm/tradepost/app"
)

var errCanceled = errors.New("canceled")

// cancelTimeout is how long a canceled job may take to finish its batch. It is shorter than the time for which the
// request waits.
const cancelTimeout = app.CommitTimeout * 2 / 3

// cancelRun stops a running job. Imports and their undos count whole batches, so they first finish the one that they
// have begun to write. The caller must hold table.mu.
func (e *jobEntry) cancelRun() {
	switch cancel := e.cancel; {
	case !e.inBatch:
		cancel(errCanceled)
	case e.cancelTimer == nil:
		e.cancelTimer = time.AfterFunc(cancelTimeout, func() { cancel(errCanceled) })
	}
}

// beginBatch defers a cancel until endBatch. It fails if the run was already interrupted.
func (t *table) beginBatch(ctx context.Context, entry *jobEntry) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	entry.inBatch = true
	return ctx.Err()
}

// endBatch returns errCanceled if the job was canceled during the batch. The caller must hold table.mu.
func (e *jobEntry) endBatch() error {
	timer := e.cancelTimer
	e.inBatch, e.cancelTimer = false, nil
	if timer == nil {
		return nil
	}
	timer.Stop()
	return errCanceled
}
