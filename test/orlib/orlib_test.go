package orlib

import (
	"context"
	"math"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
)

// The planner finds the published best values, and proves that nothing is better. `make bench` has the largest too.
func TestSolve_FindsPublishedOptima(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: solves every instance to optimality")
	}
	list, err := Read("../../../shared/data/orlib", 500)
	if err != nil {
		t.Skip("the instances of the OR-Library are not there: ", err)
	}
	for _, i := range list {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		plan, err := placement.Solve(ctx, i.Problem)
		cancel()
		if err != nil {
			t.Fatalf("%s: %v", i.Name, err)
		}
		if math.Abs(plan.Value-i.Best) > 1e-6*i.Best || plan.Gap() > 0 {
			t.Errorf("%s: found %.3f with gap %.3f%%, published is %.3f", i.Name, plan.Value, 100*plan.Gap(), i.Best)
		}
	}
}
