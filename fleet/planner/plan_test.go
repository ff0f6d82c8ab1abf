package planner

import (
	"bytes"
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

func readTestSpec(t *testing.T) *Spec {
	t.Helper()
	f, err := os.Open("testdata/fleet.yaml")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	spec, err := Read(f)
	if err != nil {
		t.Fatal(err)
	}
	return spec
}

func TestMake_StepsReachTargetFleet(t *testing.T) {
	spec := readTestSpec(t)
	p, err := Make(t.Context(), spec, wan.World(), time.Unix(1800000000, 0))
	if err != nil {
		t.Fatal(err)
	}
	if p.Gap != 0 || len(p.Masters) != 3 || p.Roles[0].Mean.After >= *p.Roles[0].Mean.Before {
		t.Errorf("got gap %v, masters %v and mean latency %s; want gap 0, 3 masters and lower latency", p.Gap, p.Masters, p.Roles[0].Mean.Text("%.1f"))
	}
	current := spec.CurrentFleet()
	for _, s := range p.Steps {
		if current, err = current.After(s); err != nil {
			t.Fatal(err)
		}
	}
	for name, roles := range p.Fleet().Sites {
		if len(current.Sites[name]) != len(roles) {
			t.Errorf("%s ends with %v, want %v", name, current.Sites[name], roles)
		}
	}
	text, err := json.Marshal(p)
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := planfile.Load(bytes.NewReader(text))
	if err != nil || loaded.Value != p.Value || len(loaded.Steps) != len(p.Steps) {
		t.Errorf("Load() = %+v, %v; want the saved plan", loaded, err)
	}
	if m := spec.Map(p, wan.World()); strings.Count(m, "+") < 5 {
		t.Errorf("the map has fewer than 5 + markers:\n%s", m)
	}
}

func TestRead_ReportsInvalidSpecs(t *testing.T) {
	for text, want := range map[string]string{
		"sites: [{name: a}, {name: a}]":          "site a is defined twice",
		"sites: [{rent: 3}]":                     "site needs a name",
		"sites: [{name: a, must: [web]}]":        `site a: unknown role "web"`,
		"sites: [{name: a, master: maybe}]":      "master is",
		"clients: [{name: a, demand: {web: 1}}]": `client a: unknown role "web"`,
		"clients: [{name: a, typo: 1}]":          "field typo not found",
		"sites: [{name: a, now: ['*']}]":         "only in must and never",
		"sites: [{name: a, price: {'*': 1}}]":    "only in must and never",
		"clients: [{name: a, demand: {'*': 1}}]": "only in must and never",
		"- a":                                    "cannot unmarshal",
	} {
		if _, err := Read(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
	spec := readTestSpec(t)
	spec.Sites[0].City = "Atlantis"
	if _, err := Make(t.Context(), spec, wan.World(), time.Now()); err == nil || !strings.Contains(err.Error(), "site Amsterdam") {
		t.Errorf("unknown city: got %v, want an error that names the site", err)
	}
}

// documentedSpec returns the example spec from docs/operations/placement.md.
func documentedSpec(t *testing.T) *Spec {
	t.Helper()
	page, err := os.ReadFile("../../docs/operations/placement.md")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(page), "```yaml\n")
	text, _, _ = strings.Cut(text, "```")
	return mustReadSpec(t, text)
}
