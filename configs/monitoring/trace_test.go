//go:build e2e

package monitoring

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/tradepost-crm/tradepost/server/demo"
)

// A collector receives spans as OTLP/HTTP JSON.
type collector struct {
	mu    sync.Mutex
	spans []span
}

type span struct {
	TraceID, SpanID, ParentSpanID, Name string

	site string
}

func (c *collector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var export struct {
		ResourceSpans [1]struct {
			Resource struct {
				Attributes []struct {
					Key   string
					Value struct{ StringValue string }
				}
			}
			ScopeSpans [1]struct{ Spans []span }
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&export); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range export.ResourceSpans[0].ScopeSpans[0].Spans {
		for _, a := range export.ResourceSpans[0].Resource.Attributes {
			if a.Key == "tradepost.site" {
				s.site = a.Value.StringValue
			}
		}
		c.spans = append(c.spans, s)
	}
}

// tree renders the spans of a trace below a parent, sorted by name. The caller must hold mu.
func (c *collector) tree(trace, parent, indent string) string {
	var children []string
	for _, s := range c.spans {
		if s.TraceID == trace && s.ParentSpanID == parent {
			children = append(children, "\n"+indent+s.Name+" at "+s.site+c.tree(trace, s.SpanID, indent+"  "))
		}
	}
	slices.Sort(children)
	return strings.Join(children, "")
}

// testTrace checks that the trace whose ID is returned to the browser follows an edit from the request
// until the other branch applies it.
func (l *liveCluster) testTrace(t *testing.T) {
	const want = `
POST /api/v1/{entity} at madrid
  save at madrid
    apply at madrid
    apply at warsaw
    decide at head-office
    decide at head-office
    decide at head-office
    push at madrid`
	// If a sync session breaks before the master responds, the push span is missing. Each attempt therefore
	// makes a new edit, and one complete trace is enough.
	var traces []string
	eventually(t, func() (err error) {
		traces = append(traces, l.createTracedAccount(t))
		l.collector.mu.Lock()
		defer l.collector.mu.Unlock()
		for _, id := range slices.Backward(traces) {
			got := l.collector.tree(id, "", "")
			if got == want {
				t.Log("trace ", id, got)
				return nil
			}
			err = fmt.Errorf("got %s\nwant %s", got, want)
		}
		return err
	})
}

// createTracedAccount creates an account that both branches hold, and returns the trace ID from the
// response.
func (l *liveCluster) createTracedAccount(t *testing.T) string {
	cl := clientOf(t, l.Branches()[0])
	account := strings.NewReader(`{"name":"Traced","territory":"` + demo.KeyAccountsTerritory + `"}`)
	req, err := http.NewRequestWithContext(t.Context(), "POST", cl.BaseURL+"/api/v1/account", account)
	must(t, err)
	req.Header = http.Header{"Authorization": {"Bearer " + cl.Token}, "Content-Type": {"application/json"}}
	resp, err := http.DefaultClient.Do(req)
	must(t, err)
	defer resp.Body.Close()
	m := regexp.MustCompile(`traceparent;desc="00-(\w{32})-\w{16}-01"`).FindStringSubmatch(strings.Join(resp.Header.Values("Server-Timing"), ","))
	if m == nil || resp.StatusCode != http.StatusCreated {
		t.Fatalf("got status %s and headers %v, want 201 with a traceparent in Server-Timing", resp.Status, resp.Header)
	}
	return m[1]
}
