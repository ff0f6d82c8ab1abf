package planner

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

func mustReadSpec(t *testing.T, text string) *Spec {
	t.Helper()
	spec, err := Read(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return spec
}

// planSummary returns the plan's sites and cost, or the error text.
func planSummary(t *testing.T, spec *Spec) string {
	p, err := Make(t.Context(), spec, wan.World(), time.Time{})
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(p.Fleet().SiteNames(), " ", p.Cost.Text("%g"))
}

const oneMaster = `
worth: 0.6
roles: [{name: web}]
sites: [{name: Amsterdam, rent: 160, master: leads}, {name: London, rent: 100}]
clients: [{name: Amsterdam, demand: {web: 1}}]
`

func TestMake_TheRentOfAMasterThatStaysIsSunk(t *testing.T) {
	for budget, want := range map[float64]string{0: "[Amsterdam] 160 → 160", 160: "[Amsterdam] 160 → 160", 150: "sites that every plan keeps cost 160"} {
		spec := mustReadSpec(t, oneMaster)
		spec.Budget = budget
		if got := planSummary(t, spec); !strings.Contains(got, want) {
			t.Errorf("budget %v: %s, want %s", budget, got, want)
		}
	}
}

func TestMake_HeadOfficesRolesCountInTheBudget(t *testing.T) {
	for budget, want := range map[float64]string{145: "[Amsterdam Tokyo] 125 → 145", 130: "[Amsterdam] 125 → 125", 122: "a budget of 122"} {
		spec := mustReadSpec(t, `
worth: 1
roles: [{name: platform}]
sites: [{name: Amsterdam, rent: 100, price: {platform: 25}}, {name: Tokyo, rent: 20}]
clients: [{name: Tokyo, demand: {platform: 1}}]`)
		spec.Budget = budget
		hq := planfile.Node{Node: 1, Site: "hq", City: "Amsterdam", Master: true, Voter: true, Roles: []string{"platform"}}
		if err := spec.Adopt(planfile.Cluster{Leader: 1, Nodes: []planfile.Node{hq}}); err != nil {
			t.Fatal(err)
		}
		if got := planSummary(t, spec); !strings.Contains(got, want) {
			t.Errorf("budget %v: %s, want %s", budget, got, want)
		}
	}
}

func TestMake_TriesCheaperMastersToFitBudget(t *testing.T) {
	for budget, want := range map[float64]string{
		0:   "[Amsterdam London Paris] 1100",
		700: "[Amsterdam London Madrid] 700",
		300: "[Amsterdam Chicago Madrid] 300",
		299: "a budget of 299",
	} {
		spec := mustReadSpec(t, `
worth: 1
masters: 3
roles: [{name: web}]
sites: [{name: Amsterdam, rent: 100}, {name: London, rent: 499}, {name: Paris, rent: 501}, {name: Madrid, rent: 101}, {name: Chicago, rent: 99}]
clients: [{name: Amsterdam, demand: {web: 9}, edits: 1}]`)
		spec.Budget = budget
		if got := planSummary(t, spec); !strings.Contains(got, want) {
			t.Errorf("budget %v: %s, want %s", budget, got, want)
		}
	}
}

func TestMake_HeadOfficeIsServedWhereThatIsAllowed(t *testing.T) {
	for _, c := range []struct {
		london  string
		drained bool
		want    string
	}{
		{"{name: London, price: {platform: 1}}", false, "London serves platform for head office"},
		{`{name: London, never: ["*"]}`, false, "must serve platform for head office, but the spec forbids that role at every master site (Amsterdam, London)"},
		{"{name: Paris, rent: 9}", true, "forbids that role at every master site (Amsterdam);"},
	} {
		spec := mustReadSpec(t, `
worth: 1
roles: [{name: platform}]
sites: [{name: Amsterdam, never: [platform]}, {name: Tokyo}, `+c.london+`]
clients: [{name: Tokyo, demand: {platform: 1}}]`)
		err := spec.Adopt(planfile.Cluster{Leader: 1, Offices: map[string]planfile.Office{"tokyo": {Territories: []string{"jp"}}}, Nodes: []planfile.Node{
			{Node: 1, Site: "hq", City: "Amsterdam", Master: true, Voter: true, Roles: []string{"platform"}},
			{Node: 2, Site: "hq", City: "London", Master: true, Voter: true, Roles: []string{"platform"}, Drained: c.drained}}})
		if err != nil {
			t.Fatal(err)
		}
		p, err := Make(t.Context(), spec, wan.World(), time.Time{})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(p.Move.Notes, p.Move.To.Sites)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("with %s: %s, want %s", c.london, got, c.want)
		}
	}
}
