package planfile

import (
	"bytes"
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

func read(t *testing.T) *Wish {
	t.Helper()
	f, err := os.Open("testdata/fleet.yaml")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	w, err := Read(f)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func TestMake_ThePlanLeadsWhereItSays(t *testing.T) {
	w := read(t)
	p, err := Make(t.Context(), w, wan.World(), time.Unix(1800000000, 0))
	if err != nil {
		t.Fatal(err)
	}
	if p.Gap != 0 || len(p.Masters) != 3 || p.Roles[0].Mean.After >= *p.Roles[0].Mean.Before {
		t.Errorf("gap %v, masters %v, mean wait %s", p.Gap, p.Masters, p.Roles[0].Mean.Text("%.1f"))
	}
	now := w.Now()
	for _, s := range p.Steps {
		if now, err = now.After(s); err != nil {
			t.Fatal(err)
		}
	}
	for name, roles := range p.Fleet().Sites {
		if len(now.Sites[name]) != len(roles) {
			t.Errorf("%s ends with %v, planned is %v", name, now.Sites[name], roles)
		}
	}
	text, err := json.Marshal(p)
	if err != nil {
		t.Fatal(err)
	}
	again, err := Load(bytes.NewReader(text))
	if err != nil || again.Value != p.Value || len(again.Steps) != len(p.Steps) {
		t.Errorf("read back: %+v, %v", again, err)
	}
	if m := w.Map(p, wan.World()); strings.Count(m, "+") < 5 {
		t.Errorf("the map shows\n%s", m)
	}
}

func TestRead_SaysWhatIsWrong(t *testing.T) {
	for text, want := range map[string]string{
		"sites: [{name: a}, {name: a}]":          "site a is there twice",
		"sites: [{rent: 3}]":                     "site needs a name",
		"sites: [{name: a, must: [web]}]":        `site a: there is no role "web"`,
		"sites: [{name: a, master: maybe}]":      "master is",
		"clients: [{name: a, demand: {web: 1}}]": `client a: there is no role "web"`,
		"clients: [{name: a, wish: 1}]":          "field wish not found",
		"sites: [{name: a, now: ['*']}]":         "only in must and never",
		"sites: [{name: a, price: {'*': 1}}]":    "only in must and never",
		"clients: [{name: a, demand: {'*': 1}}]": "only in must and never",
		"- a":                                    "cannot unmarshal",
	} {
		if _, err := Read(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
	w := read(t)
	w.Sites[0].City = "Atlantis"
	if _, err := Make(t.Context(), w, wan.World(), time.Now()); err == nil || !strings.Contains(err.Error(), "site Amsterdam") {
		t.Errorf("a city that nobody knows: %v", err)
	}
}

// documented returns the example of the docs.
func documented(t *testing.T) *Wish {
	t.Helper()
	page, err := os.ReadFile("../../../docs/placement.md")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(page), "```yaml\n")
	text, _, _ = strings.Cut(text, "```")
	return wishOf(t, text)
}
