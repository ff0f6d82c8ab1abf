package cluster

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/fleet/placement"
	"github.com/tradepost-crm/tradepost/fleet/planner"
)

func TestPlacement_ExplainsPinAndGapWithoutAnotherPlan(t *testing.T) {
	var out bytes.Buffer
	showSiteExplanation(&out, planner.Reason{Selected: true, Pinned: true, Gap: 0.1}, "EUR")
	if text := out.String(); !strings.Contains(text, "pinned") || !strings.Contains(text, "10.00 %") {
		t.Errorf("explanation does not mention the pin and the gap:\n%s", text)
	}
}

func TestPlacement_InterruptDoesNotSuggestLimit(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var out bytes.Buffer
	c := &cli.Env{Process: &cli.Process{Stderr: &out}}
	c.PrintError(nil, planningError(ctx, "fleet.yaml", placement.ErrUndecided))
	if got := out.String(); got != "tradepost: interrupted [timeout]\n" {
		t.Errorf("got %q, want only the interrupted error", got)
	}
}
