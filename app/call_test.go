package app

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// Slow work is canceled within a second after the caller loses access, and the error gives the reason.
func TestCall_WhileAuthorized(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var recheckErr error
		errSignedOut := &crm.Error{Code: crm.CodeUnauthorized, Message: "signed out"}
		c := Call{Recheck: func() error { return recheckErr }}
		time.AfterFunc(10*time.Second, func() { recheckErr = errSignedOut })
		start := time.Now()
		err := c.WhileAuthorized(t.Context(), func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() })
		if elapsed := time.Since(start); err != errSignedOut || elapsed < 10*time.Second || elapsed > 11*time.Second {
			t.Errorf("returned after %s with %v, want the recheck error after 10 to 11s", elapsed, err)
		}
		if err := c.WhileAuthorized(t.Context(), func(context.Context) error { return nil }); err != nil {
			t.Errorf("fast work: got %v, want nil", err)
		}
	})
}
