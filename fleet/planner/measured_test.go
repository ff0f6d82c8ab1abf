package planner

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/wan"
)

func threeCitySpec(t *testing.T, extraYAML string) *Spec {
	t.Helper()
	spec, err := Read(strings.NewReader(extraYAML + `
worth: 1
roles: [{name: application, within: 100}]
sites: [{name: Paris, rent: 100, now: [application], master: leads}, {name: London, rent: 100}, {name: Tokyo, rent: 100, master: allowed}]
clients: [{name: Paris, demand: {application: 1}}, {name: Tokyo, demand: {application: 1}}]`))
	if err != nil {
		t.Fatal(err)
	}
	return spec
}

func TestUseDemand_ReplacesAddsAndLeavesOut(t *testing.T) {
	spec := threeCitySpec(t, "")
	requests := map[string]float64{"application": 5, "platform": 2}
	demand := []wan.Demand{
		{Location: "paris", Requests: requests, Edits: 3},
		{Location: "Madrid", Requests: requests},
		{Location: "Atlantis", Requests: requests},
	}
	notes, err := spec.UseDemand(demand, wan.World())
	if err != nil || len(notes) != 1 || !strings.Contains(notes[0], "Atlantis") {
		t.Fatalf("got notes %q and error %v, want one note about Atlantis", notes, err)
	}
	if c := spec.Clients; len(c) != 3 || c[0].Demand["application"] != 5 || c[0].Edits != 3 || c[1].Demand["application"] != 1 || c[2].Name != "Madrid" {
		t.Errorf("got clients %+v, want Paris updated, Tokyo unchanged and Madrid added", c)
	}
}

func TestMake_CountsAllRentAndLatency(t *testing.T) {
	p, err := Make(t.Context(), threeCitySpec(t, "masters: 3"), wan.World(), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if before := *p.Roles[0].P95.Before; p.Cost.After != 300 || before < 200 {
		t.Errorf("got cost %v and a previous p95 of %v ms, want 300 and at least 200 ms", p.Cost.After, before)
	}
	_, err = Make(t.Context(), threeCitySpec(t, "masters: 3\nbudget: 250"), wan.World(), time.Now())
	if err == nil || !strings.Contains(err.Error(), "3 masters") || !strings.Contains(err.Error(), "a budget of 250") {
		t.Errorf("three masters with a budget for two: got %v, want a budget error", err)
	}
}

func TestMake_InterruptedAtOnceStillHasAGap(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	p, err := Make(ctx, threeCitySpec(t, ""), wan.World(), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := json.Marshal(p); err != nil || p.Bound != 100 || p.Gap < 0.5 { // only the master's rent is certain
		t.Errorf("got gap %v and encoding error %v, want a gap of at least 0.5 and a bound of 100", p.Gap, err)
	}
}

func TestMake_MastersRespectAllClientZones(t *testing.T) {
	spec := threeCitySpec(t, "masters: 1")
	spec.Sites[2].Zone, spec.Clients[0].Zones, spec.Clients[1].Edits = "jp", []string{"eu"}, 100
	if p, err := Make(t.Context(), spec, wan.World(), time.Now()); err != nil || p.Leader != "Paris" {
		t.Errorf("with all edits in Tokyo: got %+v, %v; want Paris as the leader", p, err)
	}
	spec.Masters = 3
	if _, err := Make(t.Context(), spec, wan.World(), time.Now()); err == nil || !strings.Contains(err.Error(), "zones") {
		t.Errorf("three masters with two allowed sites: got %v, want a zone error", err)
	}
}
