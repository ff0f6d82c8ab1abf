package httpapi

import (
	"io"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

func TestConcurrency_HostedNodeLimitsLargeEdits(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		hosted    bool
		bodyBytes int
		want      bool
	}{{true, 200, false}, {true, 20_000, true}, {false, 20_000, false}} {
		client := strings.NewReader(strings.Repeat("x", c.bodyBytes))
		r := httptest.NewRequest("POST", "/", io.NopCloser(client)) // without a length
		limits, err := newConcurrencyLimits(c.hosted, api.OrgQuota{RequestsPerSecond: 100}).forRequest(&route{handler: handler{input: new(binder)}}, r)
		if got := len(limits) == 1 && limits[0].perNode && limits[0].processors.Budget != nil; got != c.want || err != nil {
			t.Errorf("hosted %t, body of %d bytes: limited %t (%v), want %t", c.hosted, c.bodyBytes, got, err, c.want)
		}
		if c.want && client.Len() > 0 {
			t.Error("the request would hold a slot while it waits for the client")
		}
		if body, _ := io.ReadAll(r.Body); len(body) != c.bodyBytes {
			t.Errorf("the handler gets %d of %d bytes", len(body), c.bodyBytes)
		}
	}
}

func TestConcurrency_HostedNodeChargesReports(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		limiter, err := newRateLimiter(0, prometheus.NewRegistry())
		if err != nil {
			t.Fatal(err)
		}
		s, limits := &Server{limiter: limiter}, newConcurrencyLimits(true, api.OrgQuota{RequestsPerSecond: 10})
		for i, want := range []crm.Code{"", "", api.CodeConcurrencyLimit} {
			start := time.Now()
			err := s.runWithin(t.Context(), []*concurrencyLimit{limits.reports}, new(app.Call), func(func()) error {
				<-time.After(time.Second)
				return nil
			})
			if (err == nil) != (want == "") || err != nil && crm.CodeOf(err) != want || time.Since(start) > queueTimeout {
				t.Errorf("report %d: got %v after %s, want code %q within %s", i, err, time.Since(start), want, queueTimeout)
			}
		}
	})
}
