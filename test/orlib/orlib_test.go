package orlib

import (
	"context"
	"math"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/placement"
)

// TestSolve_FindsPublishedOptima checks that the planner finds the published values and proves them
// optimal. `make bench` also covers the largest instances.
func TestSolve_FindsPublishedOptima(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: solves every instance to optimality")
	}
	list, err := Read("../../../shared/data/orlib", 500)
	if err != nil {
		t.Skip("cannot read the OR-Library instances: ", err)
	}
	for _, i := range list {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		plan, err := placement.Solve(ctx, i.Problem)
		cancel()
		if err != nil {
			t.Fatalf("%s: %v", i.Name, err)
		}
		if math.Abs(plan.Value-i.Optimum) > 1e-6*i.Optimum || plan.Gap() > 0 {
			t.Errorf("%s: found %.3f with gap %.3f%%, published is %.3f", i.Name, plan.Value, 100*plan.Gap(), i.Optimum)
		}
	}
}
