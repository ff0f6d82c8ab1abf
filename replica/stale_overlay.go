package replica

import "errors"

// markOverlayStale records that the overlay was not updated after a base change. The changed keys are not
// kept, so the next rebase is a full one.
func (r *Replica) markOverlayStale() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.overlayStale = true
}

func (r *Replica) isOverlayStale() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.overlayStale
}

// withStaleOverlayFlag clears overlayStale and calls fn with its previous value, which says whether a full
// rebase is required. If fn fails with an error other than errNothingToWrite, the flag is restored.
func (r *Replica) withStaleOverlayFlag(fn func(fullRebase bool) error) error {
	r.mu.Lock()
	fullRebase := r.overlayStale
	r.overlayStale = false
	r.mu.Unlock()
	err := fn(fullRebase)
	if fullRebase && err != nil && !errors.Is(err, errNothingToWrite) {
		r.markOverlayStale()
	}
	return err
}
