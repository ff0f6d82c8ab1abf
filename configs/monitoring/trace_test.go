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

// A collector takes OTLP/HTTP JSON.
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

// tree draws the spans of a trace below a parent, by name. The caller holds mu.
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

// testTrace: the id that the browser is told leads to the disk of the other branch.
func (l *live) testTrace(t *testing.T) {
	const want = `
POST /api/v1/{entity} at madrid
  save at madrid
    apply at madrid
    apply at warsaw
    decide at head-office
    decide at head-office
    decide at head-office
    push at madrid`
	// A session that breaks before the master's answer leaves no span of the push, so each try
	// makes an edit, and one whole trace is enough.
	var traces []string
	eventually(t, func() (err error) {
		traces = append(traces, l.edit(t))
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

// edit makes an account that both branches hold, and returns the trace id of the answer.
func (l *live) edit(t *testing.T) string {
	api := clientOf(t, l.Branches()[0])
	req, err := http.NewRequestWithContext(t.Context(), "POST", api.BaseURL+"/api/v1/account", strings.NewReader(`{"name":"Traced","territory":"`+demo.KeyAccounts+`"}`))
	must(t, err)
	req.Header = http.Header{"Authorization": {"Bearer " + api.Token}, "Content-Type": {"application/json"}}
	resp, err := http.DefaultClient.Do(req)
	must(t, err)
	defer resp.Body.Close()
	m := regexp.MustCompile(`traceparent;desc="00-(\w{32})-\w{16}-01"`).FindStringSubmatch(strings.Join(resp.Header.Values("Server-Timing"), ","))
	if m == nil || resp.StatusCode != http.StatusCreated {
		t.Fatalf("%s %v", resp.Status, resp.Header)
	}
	return m[1]
}
