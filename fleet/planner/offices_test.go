package planner

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/wan"
)

const fourOffices = `
worth: 1
masters: 1
roles: [{name: application}]
sites:
  - {name: London, rent: 100}
  - {name: Nairobi, rent: 100}
  - {name: Johannesburg, rent: 900}
  - {name: Singapore, rent: 100}
  - {name: Paris, rent: 100}
clients:
  - {name: London, demand: {application: 9}}
  - {name: Nairobi, demand: {application: 5}, edits: 9}
  - {name: Johannesburg, demand: {application: 0.1}}
  - {name: Singapore, demand: {application: 5}}
`

func TestMake_RespectsMarks(t *testing.T) {
	const nairobi, all = "Nairobi, rent", "all data and the CA key;"
	for _, tc := range []struct {
		want     string
		oldnew   []string
		measured string // a location with requests that the spec does not list
	}{
		{"Johannesburg no no customers;London yes " + all + "Nairobi yes customers of Johannesburg, Nairobi;", nil, ""},
		{"Nairobi yes customers of Nairobi;", []string{nairobi, "Nairobi, nat: true, rent"}, ""},
		{"Nairobi yes customers of Nairobi;", []string{nairobi, "Nairobi, unreliable: true, rent", "application}", "application, reserve: 900}"}, ""},
		{"Johannesburg yes customers of Johannesburg;", []string{"rent: 900", "rent: 900, unreliable: true"}, ""},
		{"only 2 sites can host one", []string{"masters: 1", "masters: 3"}, ""},
		{"only 1 sites can host one", []string{"masters: 1", "masters: 3"}, "Paris"},
		{"London no " + all + "Nairobi no " + all, []string{"masters: 1", "masters: 3", nairobi, "Nairobi, master: allowed, rent"}, ""},
		{"remove one of its marks", []string{nairobi, "Nairobi, nat: true, master: allowed, rent"}, ""},
		{"cannot become a replica", []string{nairobi, "Nairobi, unreliable: true, master: leads, rent"}, ""},
		{"needs its own replica", []string{nairobi, "Nairobi, unreliable: true, never: [application], rent"}, ""},
	} {
		spec := mustReadSpec(t, strings.NewReplacer(tc.oldnew...).Replace(fourOffices))
		if tc.measured != "" {
			demand := wan.Demand{Location: tc.measured, Requests: map[string]float64{"application": 1}}
			if _, err := spec.UseDemand([]wan.Demand{demand}, wan.World()); err != nil {
				t.Fatal(err)
			}
		}
		p, err := Make(t.Context(), spec, wan.World(), time.Time{})
		got := fmt.Sprint(err)
		if err == nil {
			for _, o := range p.Offices {
				got += fmt.Sprintf("%s %s %s;", o.City, o.OfflineText(), o.DataText())
			}
		}
		if !strings.Contains(got, tc.want) {
			t.Errorf("%q: got %s, want %s", tc.oldnew, got, tc.want)
		}
	}
}
