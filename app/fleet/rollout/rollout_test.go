package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// The branch in Madrid goes and one in Tokyo comes; the master in Paris moves to Frankfurt.
const wish = `
worth: 1
masters: 3
roles: [{name: web}, {name: sdk}]
sites:
  - {name: Amsterdam, must: ["*"]}
  - {name: London, must: ["*"]}
  - {name: Frankfurt, must: ["*"]}
  - {name: Paris, never: ["*"], master: never}
  - {name: Madrid, never: ["*"]}
  - {name: Tokyo, zone: jp, must: ["*"]}
clients:
  - {name: Madrid, zones: [eu], demand: {sdk: 1}}
  - {name: Tokyo, demand: {sdk: 5}, edits: 9}
  - {name: HongKong, demand: {sdk: 2}}
`

type scene struct {
	*State
	Health
}

func (s scene) join(site, city string, master bool) {
	n := crm.NodeID(len(s.fleet.Nodes) + 1)
	s.fleet.Nodes = append(s.fleet.Nodes, discovery.Node{Node: n, Site: site, City: city, Master: master, Voter: site == "hq", URL: "https://" + site,
		Services: map[discovery.Role]discovery.Service{discovery.Application: {State: discovery.On}, discovery.Platform: {State: discovery.On}}})
	if s.News[n] = (News{Ready: true, DiskFree: 1 << 30, Verified: 9}); master {
		s.Masters[n] = Seat{site == "hq", true}
	}
}

// planned has masters 1 to 3, Madrid's replica 4, and a plan that was not begun.
// Its wish has the pairs of old and new text replaced.
func planned(t *testing.T, oldnew ...string) scene {
	t.Helper()
	s := scene{&State{sites: map[string]siteRecord{}, fleet: discovery.Fleet{Sites: map[string]discovery.Site{"hq": {}}}}, Health{1, map[crm.NodeID]Seat{}, map[crm.NodeID]News{}}}
	for site, code := range map[string]string{"madrid": "es", "tokyo": "jp", "hong-kong": "hk"} {
		s.fleet.Sites[site] = discovery.Site{Territories: []string{code}, Home: code}
	}
	for _, city := range []string{"Amsterdam", "London", "Paris"} {
		s.join("hq", city, true)
	}
	s.join("madrid", "", false)
	w, err := planfile.Read(strings.NewReader(strings.NewReplacer(oldnew...).Replace(wish)))
	if err == nil {
		err = w.Adopt(s.Cluster("c", 1))
	}
	if err == nil {
		s.Plan, err = planfile.Make(t.Context(), w, wan.World(), time.Unix(0, 0))
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// grown has Tokyo's replica 5 and Frankfurt's master 6 too.
func grown(t *testing.T) scene {
	s := planned(t)
	s.join("tokyo", "", false)
	s.join("frankfurt", "", true)
	return s
}

// before is grown, with the step as the next one, and with Frankfurt's vote if that comes earlier.
func before(t *testing.T, step string) scene {
	s := grown(t)
	if s.Done = slices.IndexFunc(s.Plan.Steps, func(s placement.Step) bool { return s.String() == step }); s.Done < 0 {
		t.Fatalf("no step %s in %q", step, s.Plan.Steps)
	}
	if slices.ContainsFunc(s.Plan.Steps[:s.Done], func(s placement.Step) bool { return s.Action == placement.Promote }) {
		s.fleet.Nodes[5].Voter, s.Masters[6] = true, Seat{true, true}
	}
	return s
}

func TestPlan_TellsOfRecordsThatStayOutsideTheirZones(t *testing.T) {
	m := planned(t, `Paris, never: ["*"]`, `Paris, zone: us, must: ["*"]`).Plan.Move
	if len(m.Notes) != 1 || !strings.HasPrefix(m.Notes[0], "Paris keeps the records of es") {
		t.Errorf("relays %q, notes %q", m.To.Relays, m.Notes)
	}
}

func TestPlan_WarnsWhenAllMastersGo(t *testing.T) {
	m := planned(t, "masters: 3", "masters: 1", `Amsterdam, must: ["*"]`, `Amsterdam, never: ["*"]`, `London, must: ["*"]`, `London, never: ["*"]`).Plan.Move
	if len(m.Notes) != 1 || !strings.HasPrefix(m.Notes[0], "None of today's masters stays") {
		t.Errorf("masters %q, notes %q", m.To.Masters, m.Notes)
	}
}

func TestAdmits(t *testing.T) {
	for want, c := range map[string]struct {
		change func(scene)
		code   crm.Code
	}{
		"":                           {func(s scene) { s.Masters[3] = Seat{Votes: true} }, ""}, // the plan replaces it
		"master 2 at London is down": {func(s scene) { s.Masters[2] = Seat{Votes: true} }, CodeUnsafe},
		"in: cost, steps.":           {func(s scene) { s.Plan.Steps, s.Plan.Cost.After = s.Plan.Steps[1:], 1 }, CodeEdited},
		"--fleet cluster":            {func(s scene) { s.Plan.Move = nil }, crm.CodeInvalid},
		"serial is 1 instead of 0":   {func(s scene) { s.Serial++ }, CodeStale},
		"node 5 has a replica instead of no node":  {func(s scene) { s.join("rome", "", false) }, CodeStale},
		"Madrid has a replica that is drained":     {func(s scene) { s.fleet.Nodes[3].Drain.Rev = 3 }, CodeStale},
		"hong-kong has territories that Tokyo wou": {func(s scene) { s.fleet.Sites["hong-kong"] = discovery.Site{Territories: []string{"cn"}} }, CodeStale},
		"Frankfurt has territories es instead of":  {func(s scene) { s.fleet.Sites["frankfurt"] = s.fleet.Sites["madrid"] }, CodeStale},
		"is at step 1": {func(s scene) { s.Progress.State = api.RolloutPaused }, CodeBusy},
	} {
		s := planned(t)
		c.change(s)
		err := Intact(s.Plan)
		if err == nil {
			err = s.admits(s.Plan, "c", s.Health, nil)
		}
		if (err == nil) != (want == "") || err != nil && (crm.CodeOf(err) != c.code || !strings.Contains(err.Error(), want)) {
			t.Errorf("%v, want %s with %q", err, c.code, want)
		}
	}
}

func TestNext_MovesNothingWhileItIsUnsafe(t *testing.T) {
	full := func(s scene) { s.News[5] = News{Ready: true, DiskFree: 1 << 20} }
	drained := func(s scene) { s.fleet.Nodes[3].Drain = discovery.Order{Rev: 3, Answered: true} }
	dead := func(s scene) { s.Masters[2] = Seat{Votes: true} }
	now := time.Unix(1800000000, 0)
	timed := func(n crm.NodeID, ahead, left time.Duration) func(scene) {
		return func(s scene) {
			s.News[n] = News{Ready: true, DiskFree: 1 << 30, Heard: now, Clock: now.Add(ahead), CertificateEnds: now.Add(left)}
		}
	}
	for _, c := range []struct {
		step  string
		fault func(scene)
		want  string
	}{
		{"warm Tokyo (hk jp)", full, "paused: the disk of node 5 at Tokyo is full"},
		{"warm Tokyo (hk jp)", timed(5, time.Hour, 999*time.Hour), "paused: the clock of node 5 at Tokyo"},
		{"shift 10% of platform", timed(5, -time.Hour, 999*time.Hour), "paused: the clock of node 5 at Tokyo"},
		{"shift 10% of platform", timed(5, time.Second, time.Hour), "paused: the certificate of node 5 at Tokyo ends on 2027-01-15"},
		{"demote Paris", timed(2, 0, time.Hour), "paused: the certificate of node 2 at London"},
		{"verify Tokyo", func(s scene) { s.sites["tokyo"] = siteRecord{rev: 10} }, "running: Tokyo loads"},
		{"verify Frankfurt", func(s scene) { s.News[6] = News{DiskFree: 1 << 30, Differs: true} }, "paused: the digests of node 6"},
		{"promote Frankfurt", dead, "paused: master 2 at London is down"},
		{"shift 50% of platform", full, "paused: the disk of node 5"},
		{"shift 10% of platform", func(s scene) { s.fleet.Nodes[4].URL = "" }, "paused: clients cannot be sent to Tokyo"},
		{"stop platform at Madrid", func(s scene) { delete(s.News, 5) }, "paused: node 5 at Tokyo is cut off"},
		{"promote Frankfurt", func(s scene) { s.fleet.Nodes[5].Master = false }, "paused: node 6 at Frankfurt is a replica"},
		{"demote Paris", func(s scene) { s.fleet.Nodes[5].Voter = false }, "paused: Frankfurt is to vote"},
		{"demote Paris", func(s scene) { s.fleet.Nodes = s.fleet.Nodes[:5] }, "paused: Frankfurt is to vote"},
		{"demote Paris", dead, "paused: master 2 at London is down"},
		{"remove Madrid", func(s scene) { s.fleet.Nodes[3].Drain.Rev = 3 }, "running: Madrid sends its last edits"},
		{"remove Madrid", func(s scene) { s.fleet.Nodes[3].Drain.Rev = 3; delete(s.News, 4) }, "paused: Madrid is cut off"},
		{"remove Madrid", func(s scene) { drained(s); delete(s.News, 4) }, "paused: Madrid is cut off"},
		{"remove Madrid", func(s scene) { drained(s); s.News[4] = News{Unsent: 2} }, "running: Madrid sends its last edits"},
		{"remove Madrid", func(s scene) { drained(s); s.fleet.Nodes[3].Drain.Refusal = "resumed" }, "paused: Madrid is not drained"},
	} {
		s := before(t, c.step)
		if v := s.next(s.Health, 0); v.reason != "" {
			t.Errorf("%s without a fault: %s", c.step, v.reason)
		}
		c.fault(s)
		v := s.next(s.Health, 0)
		if got := fmt.Sprintf("%s: %s", map[bool]api.RolloutPhase{true: api.RolloutPaused, false: api.RolloutRunning}[v.unsafe], v.reason); len(v.ops) > 0 || !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %d ops, %s; want %s", c.step, len(v.ops), got, c.want)
		}
	}
}

func TestNext_SparesAMasterThatHasJoinedMeanwhile(t *testing.T) {
	s := before(t, "remove Paris")
	s.join("hq", "Dublin", true)
	s.fleet.Nodes = slices.Delete(s.fleet.Nodes, 2, 3)
	delete(s.Masters, 3)
	if v := s.next(s.Health, 0); len(v.ops) > 0 || v.reason != "" {
		t.Errorf("Paris is removed, and the step goes on: %+v", v)
	}
}

func TestNext_GuardsARemovalByTheDrain(t *testing.T) {
	s := before(t, "remove Madrid")
	s.fleet.Nodes[3].Drain = discovery.Order{Rev: 3, Answered: true}
	if v := s.next(s.Health, 0); len(v.guards) != 2 || !v.guards[0].Value.Bool() || v.guards[1].Value.Int() != 3 {
		t.Errorf("%+v", v)
	}
}

func TestNext_ARollbackDoesNotWaitForANodeThatStaysDrained(t *testing.T) {
	s := grown(t)
	s.Plan.Move.From.Drained, s.fleet.Nodes[3].Drain.Rev = []string{"Madrid"}, 3
	s.fleet.Nodes[3].Services[discovery.Platform] = discovery.Service{State: discovery.Off}
	back, err := s.Plan.Reverse(s.Cluster("c", 1), time.Unix(0, 0))
	if err != nil {
		t.Fatal(err)
	}
	s.Plan, s.Done = back, slices.IndexFunc(back.Steps, func(s placement.Step) bool { return s.String() == "shift 10% of platform" })
	s.fleet.Nodes[3].Services[discovery.Platform] = discovery.Service{State: discovery.Arriving}
	if v := s.next(s.Health, 0); v.unsafe {
		t.Error(v.reason)
	}
}

func TestVerify(t *testing.T) {
	s := grown(t)
	link := func(from string, to uint32, ms float64, at int64) wan.Link {
		return wan.Link{From: from, ToNode: to, Stats: wan.Stats{Samples: 1, P50: ms}, Measured: time.Unix(at, 0)}
	}
	r := s.Verify([]wan.Link{link("tokyo", 5, 2, 2), link("tokyo", 5, 900, 1), link("Hong Kong", 1, 210, 1), link("madrid", 1, 30, 1)},
		func(discovery.Fleet, string) map[crm.NodeID]discovery.Hint { return nil })
	var got []string
	for _, l := range r.Lines {
		got = append(got, fmt.Sprint(l.Client, " at ", l.Served, " ", *cmp.Or(l.Measured, new(-1.0)), " ", l.Finding))
	}
	if want := []string{"Madrid at Madrid -1 unmeasured", "Tokyo at Tokyo 2 ok", "HongKong at Amsterdam 210 slower"}; !slices.Equal(got, want) || r.Holds() {
		t.Errorf("%q, want %q", got, want)
	}
	if before := r.Lines[2].Before; before == nil || *before < 100 || !slices.Contains(s.Plan.Move.From.Masters, s.Plan.Move.Routes[2].Before) {
		t.Errorf("before the plan only masters had the records of Hong Kong: %+v", s.Plan.Move.Routes[2])
	}
	if !slices.Contains(r.Drift, "Tokyo has territories jp instead of territories hk+jp") {
		t.Errorf("drift: %q", r.Drift)
	}
	for percent, want := range map[int]float64{50: 2, 95: 210} {
		if ms, _ := percentile(r, "platform", percent, func(l api.RolloutLine) *float64 { return l.Measured }); ms != want {
			t.Errorf("p%d is %v, want %v", percent, ms, want)
		}
	}
}
