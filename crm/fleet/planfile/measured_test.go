package planfile

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

func threeCities(t *testing.T, more string) *Wish {
	t.Helper()
	w, err := Read(strings.NewReader(more + `
worth: 1
roles: [{name: application, within: 100}]
sites: [{name: Paris, rent: 100, now: [application], master: leads}, {name: London, rent: 100}, {name: Tokyo, rent: 100}]
clients: [{name: Paris, demand: {application: 1}}, {name: Tokyo, demand: {application: 1}}]`))
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func TestUseDemand_ReplacesAddsAndLeavesOut(t *testing.T) {
	w := threeCities(t, "")
	five := map[string]float64{"application": 5, "platform": 2}
	notes, err := w.UseDemand([]wan.Demand{{Location: "paris", Requests: five, Edits: 3}, {Location: "Madrid", Requests: five}, {Location: "Atlantis", Requests: five}}, wan.World())
	if err != nil || len(notes) != 1 || !strings.Contains(notes[0], "Atlantis") {
		t.Fatalf("%q, %v", notes, err)
	}
	if c := w.Clients; len(c) != 3 || c[0].Demand["application"] != 5 || c[0].Edits != 3 || c[1].Demand["application"] != 1 || c[2].Name != "Madrid" {
		t.Errorf("clients %+v", c)
	}
}

func TestMake_CountsAllRentAndAllWaiting(t *testing.T) {
	p, err := Make(t.Context(), threeCities(t, "masters: 3"), wan.World(), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if before := *p.Roles[0].P95.Before; p.Cost.After != 300 || before < 200 {
		t.Errorf("three sites cost %v; Tokyo waits %v ms for Paris", p.Cost.After, before)
	}
	_, err = Make(t.Context(), threeCities(t, "masters: 3\nbudget: 250"), wan.World(), time.Now())
	if err == nil || !strings.Contains(err.Error(), "3 masters") || !strings.Contains(err.Error(), "a budget of 250") {
		t.Errorf("three masters for the rent of two: %v", err)
	}
}

func TestMake_InterruptedAtOnceStillHasAGap(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	p, err := Make(ctx, threeCities(t, ""), wan.World(), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := json.Marshal(p); err != nil || p.Bound != 100 || p.Gap < 0.5 { // only the master's rent is certain
		t.Errorf("gap %v: %v", p.Gap, err)
	}
}

func TestMake_MastersKeepToEverybodysZones(t *testing.T) {
	w := threeCities(t, "masters: 1")
	w.Sites[2].Zone, w.Clients[0].Zones, w.Clients[1].Edits = "jp", []string{"eu"}, 100
	if p, err := Make(t.Context(), w, wan.World(), time.Now()); err != nil || p.Leader != "Paris" {
		t.Errorf("with all edits in Tokyo: %+v, %v", p, err)
	}
	w.Masters = 3
	if _, err := Make(t.Context(), w, wan.World(), time.Now()); err == nil || !strings.Contains(err.Error(), "zones") {
		t.Errorf("three masters, and two sites that may hold the data of Paris: %v", err)
	}
}
