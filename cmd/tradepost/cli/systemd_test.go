package cli

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// The node has no leader for 20 s, then serves, and hangs from 30 s to 100 s.
func TestKeepNotifying(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Second)
		defer cancel()
		start := time.Now()
		var got []string
		keepNotifying(ctx, 10*time.Second, func(ctx context.Context) (api.Status, error) {
			if time.Since(start) < 20*time.Second {
				return api.Status{Role: "master", Site: "hq", NotReady: "no\nleader"}, nil
			}
			if time.Since(start) > 30*time.Second {
				<-ctx.Done()
			}
			return api.Status{Role: "master", Site: "hq", Ready: true}, nil
		}, func(message string) { got = append(got, fmt.Sprint(time.Since(start), " ", message)) })
		const prefix = " READY=1\nWATCHDOG=1\nSTATUS=master at hq: "
		if want := []string{"15s" + prefix + "no leader", "25s" + prefix + "serving", "1m40s" + prefix + "serving"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
