package httpapi

import (
	"net/http"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
)

func TestConcurrency_HostedNodeLimitsLargeEdits(t *testing.T) {
	for _, c := range []struct {
		hosted    bool
		bodyBytes int64
		want      bool
	}{{true, 200, false}, {true, 20_000, true}, {true, -1, true}, {false, 20_000, false}} {
		limits := newConcurrencyLimits(c.hosted, api.OrgQuota{RequestsPerSecond: 100}).forRequest(&route{}, &http.Request{ContentLength: c.bodyBytes})
		if got := len(limits) == 1 && limits[0].perNode && limits[0].Budget != nil; got != c.want {
			t.Errorf("hosted %t, body of %d bytes: limited %t, want %t", c.hosted, c.bodyBytes, got, c.want)
		}
	}
}
