package host

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/time/rate"

	"github.com/tradepost-crm/tradepost/client/api"
)

func TestAwaitTurn_SpacesRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &org{reads: rate.NewLimiter(1, 0), refusals: rate.NewLimiter(refusalsPerSecond, 1)}
		start, delays := time.Now(), make([]time.Duration, 1000)
		var clients sync.WaitGroup
		for i := range delays {
			clients.Go(func() {
				wantCode(t, o.awaitTurn(t.Context(), o.reads), api.CodeRateLimited)
				delays[i] = time.Since(start).Round(time.Millisecond)
			})
		}
		clients.Wait()
		slices.Sort(delays)
		for i, got := range delays {
			if want := min(time.Second+time.Duration(i)*40*time.Millisecond, 11*time.Second); got != want {
				t.Fatalf("refusal %d came after %v, want %v", i, got, want)
			}
		}
	})
}
