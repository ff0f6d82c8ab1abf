package officeplan

import (
	"encoding/json"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/fleet/atlas"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/topology"
)

const eightOffices = "city,people,cost\nLisbon,120\nPorto,18,20\nMadrid,45,300\nMünchen,35\nNew York,80\nAustin,9\nSao Paulo,40\nNairobi,2\n"

func mustPlan(t *testing.T, text string, o Options) *Plan {
	t.Helper()
	list, err := Read([]byte(text), o.Currency)
	if err != nil {
		t.Fatal(err)
	}
	p, err := Make(t.Context(), list, o)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestRead_AcceptsSpreadsheets(t *testing.T) {
	utf16 := "\xff\xfe"
	for _, r := range "city\tpeople\tcost\r\nMünchen\t1200\t99.5\r\nSão Paulo\t7\t\r\n" {
		utf16 += string([]byte{byte(r), 0})
	}
	for name, text := range map[string]string{
		"plain":         "city,people,cost\nMunich,1200,99.5\nSao Paulo,7",
		"German Excel":  "\ufeffCITY;Country;Head count;Monthly cost (EUR);Manager\r\nMünchen;Deutschland;1.200;99,50 €;Ana\r\n;;;;\r\nsão paulo;BRA;7;;\r\n",
		"Windows-1252":  "sep=;\nPeople;City;monthly_cost\n1 200;M\xfcnchen;\x8099.5\n7.0;S\xe3o Paulo;\n",
		"named offices": "Office,City,People,Cost\nMain,Munich,1200,99.5\nSouth,Sao Paulo,7",
		"UTF-16":        utf16,
		"quotes":        "\nCity, People, Cost,\n\"Munich, Germany\", \"1,200\", EUR 99.50,\n\"Sao Paulo, BR\",7,,\n",
		"one city, two": "city,people,cost\nMunich,1000,120\nSao Paulo,7\nMuenchen,200,99.5\n",
	} {
		list, err := Read([]byte(text), "EUR")
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		a, b := list.offices[0], list.offices[len(list.offices)-1]
		firstOK := a.city.Name == "Munich" && a.people == 1200 && a.cost != nil && *a.cost == 99.5
		lastOK := b.city.Name == "São Paulo" && b.people == 7 && b.cost == nil
		if len(list.offices) != 2 || !firstOK || !lastOK {
			t.Errorf("%s: got %+v", name, list.offices)
		}
	}
}

func TestRead_ListsEveryProblem(t *testing.T) {
	for text, want := range map[string][]string{
		"city,people,country,cost\nLisbno,0\n\nValencia,-3\nParis,2.5,Narnia\n,,PT\nOslo,1,,$5\nOslo,1,,-5\nOslo,1,NO,5,6\nOs\"lo,1\nBern,1\n": {
			`line 2: unknown city "Lisbno": did you mean "Lisbon"`, "line 2: people is 0", `line 4: city "Valencia" is ambiguous`, "line 4: people is -3",
			`line 5: unknown country "Narnia"`, `line 5: people is "2.5"`, "line 6: the city is missing", "line 6: the number of people is missing",
			`line 7: monthly cost is "$5"`, `line 8: monthly cost is "-5"`, "line 9: 5 values for 4 columns", `line 10: bare "`},
		"":                        {"line 1: no offices"},
		"Lisbon,12\n":             {"line 1: the first line must name the columns"},
		"city,people,employees\n": {"line 1: two columns give the people"},
		"PK\x03\x04":              {"line 1: this is a workbook"},
	} {
		_, err := Read([]byte(text), "EUR")
		if !slices.EqualFunc(strings.Split(fmt.Sprint(err), "\n"), want, strings.HasPrefix) {
			t.Errorf("%q: got\n%v\nwant lines that start with %q", text, err, want)
		}
	}
}

func TestMake_SaysWhichCityItTook(t *testing.T) {
	notes := strings.Join(mustPlan(t, "city,people,floor\nLondon,5\nLisboa,5\nLisbon,1\n", Defaults()).Notes, "\n")
	for _, want := range []string{
		`Ignored columns: "floor"`,
		`Line 2: "London" is taken to be London, GB`,
		`"London (CA)"`,
		`Line 3: "Lisboa" is Lisbon, PT`,
		"Lines 3 and 4",
	} {
		if !strings.Contains(notes, want) {
			t.Errorf("%s is missing from:\n%s", want, notes)
		}
	}
}

func TestMake_MatchesExhaustiveSearch(t *testing.T) {
	o := Defaults()
	o.Masters = 1
	p, costs := mustPlan(t, eightOffices, o), []float64{100, 20, 300, 100, 100, 100, 100, 100}
	best := slices.Repeat([]float64{math.Inf(1)}, len(costs)+1)
	for set := uint(1); set < 1<<len(costs); set += 2 { // every set has Lisbon, the head office
		total := 0.0
		for i, o := range p.Offices {
			ms := math.Inf(1)
			for j, node := range p.Offices {
				if set>>j&1 == 1 && i == j {
					ms, total = 0.3, total+costs[j]
				} else if set>>j&1 == 1 {
					rtt, _ := atlas.RTT(atlas.Named(o.City)[0], atlas.Named(node.City)[0])
					ms = min(ms, rtt)
				}
			}
			total += float64(o.People) * 1000 * 21 * ms / 3.6e6 * 30
		}
		best[bits.OnesCount(set)] = min(best[bits.OnesCount(set)], total)
	}
	if want := slices.Index(best, slices.Min(best)); len(p.Frontier) != 8 || p.Recommended != want || len(p.Nodes) != want {
		t.Errorf("got %d points and %d recommended nodes, want 8 and %d", len(p.Frontier), p.Recommended, want)
	}
	for _, point := range p.Frontier {
		if want := best[len(point.Nodes)]; math.Abs(point.Total()-want) > 0.01 {
			t.Errorf("%v costs %v, want %v", point.Nodes, point.Total(), want)
		}
	}
}

func TestMake_FewOffices(t *testing.T) {
	for _, tc := range []struct {
		rows    string
		masters int
		want    string
	}{
		{"Porto,5", 0, "[{Porto Porto leader 100}]"},
		{"Porto,5\nLisbon,9", 0, "[{Lisbon Lisbon leader 100}]"},
		{"Porto,50\nTokyo,90", 0, "[{Porto Porto replica 100} {Tokyo Tokyo leader 100}]"},
		{"Porto,5\nTokyo,9", 3, "[{Porto Porto replica 100} {Tokyo Tokyo leader 100} {Tokyo 2 Tokyo master 100} {Tokyo 3 Tokyo master 100}]"},
	} {
		o := Defaults()
		o.Masters = tc.masters
		if got := fmt.Sprint(mustPlan(t, "city,people\n"+tc.rows, o).Nodes); got != tc.want {
			t.Errorf("%q: got %s, want %s", tc.rows, got, tc.want)
		}
	}
}

func TestMake_HundredOffices(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: solves 13 problems with 100 sites")
	}
	text := "city,people\n"
	for i, c := range atlas.Measured()[:100] {
		text += fmt.Sprintf("%s,%d\n", c.Label(), 3+i*37%60)
	}
	o := Defaults()
	o.Nodes = 41
	p := mustPlan(t, text, o)
	if len(p.Nodes) != 41 || len(p.Frontier) > maxPoints+2 || len(p.Frontier[0].Nodes) != 3 || len(p.Frontier[len(p.Frontier)-1].Nodes) != 102 {
		t.Errorf("got %d nodes and the frontier %v", len(p.Nodes), p.Frontier)
	}
}

func TestLoad_RejectsEditedNodes(t *testing.T) {
	p := mustPlan(t, eightOffices, Defaults())
	text, err := json.Marshal(p)
	if err != nil {
		t.Fatal(err)
	}
	if loaded, err := Load(text); err != nil || !IsPlan(text) || loaded.Digest() != p.Digest() {
		t.Errorf("the saved plan does not load: %v", err)
	}
	for old, edited := range map[string]string{`"replica"`: `"master"`, `"name":"Lisbon"`: `"name":"Oslo"`, `"city":"Lisbon"`: `"city":"Oslo"`} {
		if _, err := Load([]byte(strings.Replace(string(text), old, edited, 1))); err == nil {
			t.Errorf("a plan with %s for %s loads", edited, old)
		}
	}
}

func TestBind(t *testing.T) {
	p := mustPlan(t, "city,people,masters\nLisbon,120,yes\nMadrid,90,yes\nMunich,80,yes\nTokyo,50\nOsaka,1\n", Defaults())
	roles := []string{"application", "platform"}
	cluster := planfile.Cluster{ID: "c", Leader: 1,
		Nodes: []planfile.Node{
			{Node: 1, Site: "hq", City: "Lisboa", Master: true, Voter: true, Roles: roles},
			{Node: 2, Site: "hq", City: "Oslo", Master: true, Voter: true, Roles: roles},
			{Node: 3, Site: "madrid", Roles: roles},
			{Node: 4, Site: "ship", Roles: roles},
		},
		Offices: map[string]planfile.Office{"hq": {}, "ship": {}, "madrid": {Territories: []string{"es"}},
			"kansai": {City: "大阪", Territories: []string{"west"}}, "umeda": {City: "Osaka", Territories: []string{"retail"}}},
	}
	bound, err := p.Bind(t.Context(), cluster, []string{"madrid"}, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	to, want := bound.Move.To, p.fleet()
	want.Sites["node 4"] = roles
	diff := cmp.Diff(want.Sites, to.Sites)
	sameMasters := slices.Equal(to.Masters, want.Masters) && to.Leader == want.Leader
	if diff != "" || !sameMasters || bound.Cost.After != p.point(len(p.Nodes)).Hosting {
		t.Errorf("got %+v for %v, want %+v\n%s", to, bound.Cost.After, want, diff)
	}
	hosts := bound.Move.Hosts
	if hosts["Lisbon"].Node != 1 || hosts["Madrid"].Node != 0 || !slices.Equal(to.Holds["Tokyo"], []string{"retail", "tokyo", "west"}) {
		t.Errorf("got hosts %v and territories %v", hosts, to.Holds)
	}
	if !slices.ContainsFunc(bound.Steps, func(s topology.Step) bool { return s.String() == "remove Oslo (node 2)" }) {
		t.Errorf("the master in Oslo is not removed: %v", bound.Steps)
	}

	small := mustPlan(t, "city,people\nLisbon,1", Defaults())
	if _, err := small.Bind(t.Context(), cluster, nil, time.Time{}); !strings.Contains(fmt.Sprint(err), "--masters 3") {
		t.Errorf("fewer masters: got %v", err)
	}
	cluster.Nodes[1].City = ""
	if _, err := p.Bind(t.Context(), cluster, nil, time.Time{}); !strings.Contains(fmt.Sprint(err), "cannot tell where master 2 is") {
		t.Errorf("a master without a city: got %v", err)
	}
}
