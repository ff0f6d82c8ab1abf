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
  - {name: NewYork, rent: 100}
  - {name: Chicago, rent: 900}
  - {name: Singapore, rent: 100}
  - {name: Paris, rent: 100}
clients:
  - {name: London, demand: {application: 9}}
  - {name: NewYork, demand: {application: 5}, edits: 9}
  - {name: Chicago, demand: {application: 0.1}}
  - {name: Singapore, demand: {application: 5}}
`

func TestMake_RespectsMarks(t *testing.T) {
	const newYork, all = "NewYork, rent", "all data and the CA key;"
	for _, tc := range []struct {
		want     string
		oldnew   []string
		measured string // a location with requests that the spec does not list
	}{
		{"Chicago no no customers;London yes " + all + "NewYork yes customers of Chicago, NewYork;", nil, ""},
		{"NewYork yes customers of NewYork;", []string{newYork, "NewYork, nat: true, rent"}, ""},
		{"NewYork yes customers of NewYork;", []string{newYork, "NewYork, unreliable: true, rent", "application}", "application, reserve: 900}"}, ""},
		{"Chicago yes customers of Chicago;", []string{"rent: 900", "rent: 900, unreliable: true"}, ""},
		{"only 2 sites can host one", []string{"masters: 1", "masters: 3"}, ""},
		{"only 1 sites can host one", []string{"masters: 1", "masters: 3"}, "Paris"},
		{"London no " + all + "NewYork no " + all, []string{"masters: 1", "masters: 3", newYork, "NewYork, master: allowed, rent"}, ""},
		{"remove one of its marks", []string{newYork, "NewYork, nat: true, master: allowed, rent"}, ""},
		{"cannot become a replica", []string{newYork, "NewYork, unreliable: true, master: leads, rent"}, ""},
		{"needs its own replica", []string{newYork, "NewYork, unreliable: true, never: [application], rent"}, ""},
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
