package replica

import "errors"

// markOverlayStale records that the overlay was not updated after a base change. The changed keys are not
// kept, so the next rebase is a full one.
func (f *files) markOverlayStale() {
	f.overlayStale.Store(true)
}

func (f *files) isOverlayStale() bool { return f.overlayStale.Load() }

// withStaleOverlayFlag clears overlayStale and calls fn with its previous value, which says whether a full
// rebase is required. If fn fails with an error other than errNothingToWrite, the flag is restored.
func (f *files) withStaleOverlayFlag(fn func(fullRebase bool) error) error {
	fullRebase := f.overlayStale.Swap(false)
	err := fn(fullRebase)
	if fullRebase && err != nil && !errors.Is(err, errNothingToWrite) {
		f.markOverlayStale()
	}
	return err
}
