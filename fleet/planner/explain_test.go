package planner

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/wan"
)

func TestExplain_AgreesWithMake(t *testing.T) {
	includesSite := func(spec *Spec, site int, rent, factor float64, clients []string) bool {
		modified := *spec
		modified.Sites, modified.Clients = slices.Clone(spec.Sites), slices.Clone(spec.Clients)
		modified.Sites[site].Rent = rent
		modified.scaleDemand(clients, factor)
		p, err := Make(t.Context(), &modified, wan.World(), time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		return p.Fleet().HasNode(spec.Sites[site].Name)
	}
	unlimited := documentedSpec(t)
	unlimited.Budget, unlimited.Masters = 0, 0
	var breakEvenSites []string
	for _, spec := range []*Spec{documentedSpec(t), unlimited} {
		for j, s := range spec.Sites {
			reason, err := Explain(t.Context(), spec, wan.World(), j)
			if err != nil || reason.Selected != includesSite(spec, j, s.Rent, 1, nil) {
				t.Fatalf("got %+v, %v; want Selected to agree with Make", reason, err)
			}
			if reason.BreakEvenRent == nil {
				continue
			}
			breakEvenSites = append(breakEvenSites, s.Name)
			if rent := *reason.BreakEvenRent; !includesSite(spec, j, rent-0.01, 1, nil) || includesSite(spec, j, rent+0.01, 1, nil) {
				t.Errorf("the choice for %s does not flip at a rent of %v", s.Name, rent)
			}
			if s.Cloud { // no demand adds it, only a lower rent
				continue
			}
			above, below := reason.DemandFactor*1.02, reason.DemandFactor/1.02
			if !includesSite(spec, j, s.Rent, above, reason.Serves) || includesSite(spec, j, s.Rent, below, reason.Serves) {
				t.Errorf("the choice for %s does not flip at %v times the demand", s.Name, reason.DemandFactor)
			}
		}
	}
	if got, want := strings.Join(breakEvenSites, " "), "Chicago Madrid Frankfurt Chicago"; got != want {
		t.Errorf("got break-even rents for %s, want %s", got, want)
	}
}
