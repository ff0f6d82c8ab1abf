package app

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// TestCall_While: what takes long ends within a second once the caller may not have it any more,
// and says why.
func TestCall_While(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out error
		ended := &crm.Error{Code: crm.CodeUnauthorized, Message: "signed out"}
		c := Call{Recheck: func() error { return out }}
		time.AfterFunc(10*time.Second, func() { out = ended })
		start := time.Now()
		err := c.While(t.Context(), func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() })
		if took := time.Since(start); err != ended || took < 10*time.Second || took > 11*time.Second {
			t.Errorf("after %s: %v", took, err)
		}
		if err := c.While(t.Context(), func(context.Context) error { return nil }); err != nil {
			t.Errorf("what is quick: %v", err)
		}
	})
}
