package officeplan

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
)

// fiveOffices returns a list in which the old strings are replaced by the new.
func fiveOffices(oldnew ...string) string {
	const rows = "London,70\nLeeds,6\nNairobi,30\nKampala,4\nSingapore,22\n"
	return "city,people,unreliable,nat,masters,head office,cloud,url\n" + strings.NewReplacer(oldnew...).Replace(rows)
}

const neighbor = "\nJohor Bahru,1" // next to Singapore

const twoClouds = "22\nFrankfurt,0,,,,,yes\nSingapore,,,,,,yes"

func TestMake_RespectsMarks(t *testing.T) {
	const all = "all data and the CA key;"
	for want, text := range map[string]string{
		"London yes " + all + "Leeds no no customers;Nairobi yes customers of Nairobi;Kampala yes customers of Kampala;": fiveOffices(),

		"Singapore yes customers of Johor Bahru, Singapore;": fiveOffices("22", "22"+neighbor),
		"Leeds yes customers of Leeds;":                      fiveOffices(",6", ",6,yes"),
		"of Singapore;Johor Bahru":                           fiveOffices("22", "22,yes"+neighbor),

		"Nairobi yes customers of Nairobi;Kampala yes customers of Kampala;": fiveOffices(",4", ",4,yes"),
		"Johor Bahru yes customers of Johor Bahru, Singapore;":               fiveOffices("22", "22,,yes"+neighbor),
		"Singapore yes " + all:                  fiveOffices(",22", ",22,,,,yes"),
		"Nairobi yes " + all:                    fiveOffices(",30", ",30,,,yes"),
		"London no " + all:                      fiveOffices("22", twoClouds),
		"London yes customers of London;":       fiveOffices("70", "70,yes", "22", twoClouds),
		"Singapore yes customers of Singapore;": fiveOffices("22", "22,yes"+twoClouds[2:]),
		"Kampala yes " + all:                    "city,people,unreliable\nKampala,4,yes",

		"no location can host the masters: the head office, London": fiveOffices("70", "70,,yes"),
		`line 5: unreliable is "often"`:                             fiveOffices(",4", ",4,often"),
		"line 5: masters cannot be behind NAT":                      fiveOffices(",4", ",4,yes,,yes"),
		"line 5: line 2 is the head office already":                 fiveOffices("70", "70,,,,yes", ",4", ",4,,,,yes"),
		`line 5: people is "4" in a cloud region`:                   fiveOffices(",4", ",4,,,,,yes"),
		"line 6: line 5 is in Kampala too":                          fiveOffices(",4", ",4\nKampala,2,yes"),
		"use https":                                                 fiveOffices(",4", ",4,,,,,,http://k.example.com"),
		"is listed twice":                                           fiveOffices(",4", ",4,,,,,,https://k.lan https://K.lan/"),
		`line 1: unknown column "unrelaible"`:                       "city,people,unrelaible\nKampala,4,yes",
		`line 2: "unreliable" is in an unknown column`:              "city,people,link\nKampala,4,unreliable",
	} {
		var p *Plan
		list, err := Read([]byte(text), "EUR")
		if err == nil {
			p, err = Make(t.Context(), list, Defaults())
		}
		got := fmt.Sprint(err)
		if err == nil {
			for _, o := range p.Offices {
				got += fmt.Sprintf("%s %s %s;", o.Name, o.OfflineText(), o.DataText())
			}
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

// clusterOf returns a cluster with masters in the given cities, of which the first is the head office, and replicas.
func clusterOf(masters, replicas string) planfile.Cluster {
	c := planfile.Cluster{ID: "c", Leader: 1, Offices: map[string]planfile.Office{}}
	for i, city := range strings.Fields(masters + " " + replicas) {
		site, isMaster := strings.ToLower(city), i < len(strings.Fields(masters))
		office := planfile.Office{City: city, Territories: []string{site}, Home: site}
		if i == 0 {
			site, office = "hq", planfile.Office{City: city}
		}
		c.Offices[site] = office
		c.Nodes = append(c.Nodes, planfile.Node{Node: crm.NodeID(i + 1), Site: site, City: city, Master: isMaster, Voter: isMaster,
			Roles: []string{"application", "platform"}})
	}
	return c
}

func TestMake_KeepsTheHeadOfficeOfACluster(t *testing.T) {
	for _, tc := range []struct{ list, masters, want string }{
		{fiveOffices(), "Leeds", "Leeds"},
		{fiveOffices(",22", ",22,,,,yes"), "Leeds", "Singapore"},
		{fiveOffices(), "Madrid", "London"},
	} {
		list, err := Read([]byte(tc.list), "EUR")
		if err != nil {
			t.Fatal(err)
		}
		list.KeepHeadOffice(clusterOf(tc.masters, "Nairobi"))
		p, err := Make(t.Context(), list, Defaults())
		if err != nil {
			t.Fatal(err)
		}
		for _, n := range p.Nodes {
			if n.Role != Replica && n.Office != tc.want {
				t.Errorf("with masters in %s, the plan has one in %s, want %s", tc.masters, n.Office, tc.want)
			}
		}
	}
}

func TestBind_OutcomesAndConsent(t *testing.T) {
	marked := fiveOffices(",4", ",4,yes")
	fresh, allReplicas := clusterOf("London", ""), clusterOf("London", "Leeds Nairobi Kampala Singapore")
	for _, tc := range []struct {
		list                 string
		cluster              planfile.Cluster
		remove, want, needed string
	}{
		{marked, fresh, "", "kampala yes customers of kampala;leeds no no customers;hq yes all data", "{[] []}"},
		{marked, allReplicas, "", "kampala yes customers of kampala;leeds yes customers of leeds;", "{[] []}"},
		{marked, allReplicas, "leeds", "leeds no no customers", "{[leeds] []}"},
		{marked, allReplicas, "LEEDS", "leeds no no customers", "{[leeds] []}"},
		{marked, clusterOf("London Nairobi Kampala", ""), "", "kampala yes customers of kampala;", "{[] []}"},
		{fiveOffices(), allReplicas, "", "nairobi yes customers of nairobi;", "{[] []}"},
		{fiveOffices("22", "22"+neighbor), fresh, "", "singapore yes customers of johor-bahru, singapore;", "{[] []}"},
		{fiveOffices("22", twoClouds), fresh, "", "hq no all data", "{[hq] []}"},
		{fiveOffices("70", "70,yes", "22", twoClouds), fresh, "", "london yes customers of london;", "{[hq] []}"},
		{fiveOffices("70", "70,,,yes", "30", "30,,,yes"), allReplicas, "", "nairobi yes all data", "{[] [nairobi]}"},
		{marked, clusterOf("Leeds", ""), "", "london yes all data", "{[hq] [london]}"},
	} {
		bound, err := mustPlan(t, tc.list, Defaults()).Bind(t.Context(), tc.cluster, []string{tc.remove}, time.Time{})
		if err != nil {
			t.Errorf("%s: %v", tc.want, err)
			continue
		}
		got, needed := "", bound.Move.MissingConsent(tc.cluster, planfile.Consent{})
		for _, o := range bound.Offices {
			got += fmt.Sprintf("%s %s %s;", o.Site, o.OfflineText(), o.DataText())
		}
		if !strings.Contains(got, tc.want) || fmt.Sprint(needed) != tc.needed {
			t.Errorf("got %s with consent for %v, want %s with %s", got, needed, tc.want, tc.needed)
		}
	}
}

func TestBind_OfficesWithoutANode(t *testing.T) {
	cluster := clusterOf("London", "Singapore Paris")
	singapore := cluster.Offices["singapore"]
	singapore.SignInFor = []string{"paris"}
	cluster.Offices["singapore"] = singapore
	bound, err := mustPlan(t, fiveOffices("22", "22"+neighbor), Defaults()).Bind(t.Context(), cluster, nil, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	m := bound.Move
	if m.NewOffices["leeds"].Home != "leeds" || m.NewOffices["london"].Home != "" || fmt.Sprint(m.Kept) != "[paris]" {
		t.Errorf("got the new sites %v, and kept %v", m.NewOffices, m.Kept)
	}
	if want := "site update singapore --signin-for johor-bahru,paris"; !strings.Contains(fmt.Sprint(m.Notes), want) {
		t.Errorf("got %q, want %s", m.Notes, want)
	}
}

func TestBind_CostIncludesUnplannedNodes(t *testing.T) {
	o := Defaults()
	o.Nodes = 1
	p := mustPlan(t, "city,people,cost\nLondon,70,500\nLeeds,1,70\n", o)
	for _, tc := range []struct {
		master, remove string
		before, after  float64
	}{
		{"London", "leeds", 570, 500},
		{"London", "", 570, 570},
		{"Oslo", "leeds", 170, 500},
	} {
		bound, err := p.Bind(t.Context(), clusterOf(tc.master, "Leeds"), []string{tc.remove}, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		if c := bound.Cost; *c.Before != tc.before || c.After != tc.after {
			t.Errorf("%+v: got %s", tc, c.Text("%.0f"))
		}
	}
}
