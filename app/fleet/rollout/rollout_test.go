package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/planner"
	"github.com/tradepost-crm/tradepost/fleet/topology"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/platform"
)

// testSpec removes the Madrid branch, adds one in Tokyo, and moves the Paris master to Frankfurt.
const testSpec = `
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

type fixture struct {
	*State
	Health
}

func (s fixture) join(site, city string, master bool) {
	n := crm.NodeID(len(s.fleet.Nodes) + 1)
	s.fleet.Nodes = append(s.fleet.Nodes, discovery.Node{Node: n, Site: site, City: city, Master: master, Voter: site == "hq", URL: "https://" + site,
		Services: map[discovery.Role]discovery.Service{discovery.Application: {State: discovery.On}, discovery.Platform: {State: discovery.On}}})
	if s.NodeStatus[n] = (NodeStatus{VerifiedRev: 9}); master {
		s.Masters[n] = RaftPeer{site == "hq", true}
	}
}

// newFixture returns a fixture with masters 1 to 3, replica 4 in Madrid, and a plan that has not started.
// The oldnew pairs are replaced in testSpec.
func newFixture(t *testing.T, oldnew ...string) fixture {
	t.Helper()
	s := fixture{
		&State{sites: map[string]siteRecord{}, fleet: discovery.Fleet{Sites: map[string]discovery.Site{"hq": {}}}},
		Health{1, map[crm.NodeID]RaftPeer{}, map[crm.NodeID]NodeStatus{}},
	}
	for site, code := range map[string]string{"madrid": "es", "tokyo": "jp", "hong-kong": "hk"} {
		s.fleet.Sites[site] = discovery.Site{Territories: []string{code}, Home: code}
	}
	for _, city := range []string{"Amsterdam", "London", "Paris"} {
		s.join("hq", city, true)
	}
	s.join("madrid", "", false)
	spec, err := planner.Read(strings.NewReader(strings.NewReplacer(oldnew...).Replace(testSpec)))
	if err == nil {
		err = spec.Adopt(s.Cluster("c", 1))
	}
	if err == nil {
		s.Plan, err = planner.Make(t.Context(), spec, wan.World(), time.Unix(0, 0))
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// fixtureWithNewNodes is like newFixture, but replica 5 in Tokyo and master 6 in Frankfurt have joined.
func fixtureWithNewNodes(t *testing.T) fixture {
	s := newFixture(t)
	s.join("tokyo", "", false)
	s.join("frankfurt", "", true)
	return s
}

// fixtureAtStep is like fixtureWithNewNodes, but step is the next step. Frankfurt is a voter if its
// promotion comes earlier.
func fixtureAtStep(t *testing.T, step string) fixture {
	s := fixtureWithNewNodes(t)
	if s.Done = slices.IndexFunc(s.Plan.Steps, func(s topology.Step) bool { return s.String() == step }); s.Done < 0 {
		t.Fatalf("no step %s in %q", step, s.Plan.Steps)
	}
	if slices.ContainsFunc(s.Plan.Steps[:s.Done], func(s topology.Step) bool { return s.Action == topology.Promote }) {
		s.fleet.Nodes[5].Voter, s.Masters[6] = true, RaftPeer{true, true}
	}
	return s
}

func TestPlan_NotesExistingResidencyViolations(t *testing.T) {
	m := newFixture(t, `Paris, never: ["*"]`, `Paris, zone: us, must: ["*"]`).Plan.Move
	if len(m.Notes) != 1 || !strings.HasPrefix(m.Notes[0], "Paris keeps the records of es") {
		t.Errorf("got nonvoters %q and notes %q, want one note about the residency violation in Paris", m.To.Nonvoters, m.Notes)
	}
}

func TestPlan_WarnsWhenAllMastersAreReplaced(t *testing.T) {
	m := newFixture(t, "masters: 3", "masters: 1", `Amsterdam, must: ["*"]`, `Amsterdam, never: ["*"]`, `London, must: ["*"]`, `London, never: ["*"]`).Plan.Move
	if len(m.Notes) != 1 || !strings.HasPrefix(m.Notes[0], "All current masters are replaced") {
		t.Errorf("got masters %q and notes %q, want one note that all masters are replaced", m.To.Masters, m.Notes)
	}
}

func TestCheckApplicable(t *testing.T) {
	for want, c := range map[string]struct {
		change func(fixture)
		code   crm.Code
	}{
		"":                           {func(s fixture) { s.Masters[3] = RaftPeer{IsVoter: true} }, ""}, // the plan replaces the unhealthy master
		"master 2 at London is down": {func(s fixture) { s.Masters[2] = RaftPeer{IsVoter: true} }, CodeUnsafe},
		"in: cost, steps.":           {func(s fixture) { s.Plan.Steps, s.Plan.Cost.After = s.Plan.Steps[1:], 1 }, CodeEdited},
		"--fleet cluster":            {func(s fixture) { s.Plan.Move = nil }, crm.CodeInvalid},
		"serial is 1 instead of 0":   {func(s fixture) { s.Serial++ }, CodeStale},
		"node 5 has a replica instead of no node":  {func(s fixture) { s.join("rome", "", false) }, CodeStale},
		"Madrid has a replica that is drained":     {func(s fixture) { s.fleet.Nodes[3].Drain.Rev = 3 }, CodeStale},
		"hong-kong has territories that Tokyo wou": {func(s fixture) { s.fleet.Sites["hong-kong"] = discovery.Site{Territories: []string{"cn"}} }, CodeStale},
		"Frankfurt has territories es instead of":  {func(s fixture) { s.fleet.Sites["frankfurt"] = s.fleet.Sites["madrid"] }, CodeStale},
		"is at step 1": {func(s fixture) { s.RolloutProgress.State = api.RolloutPaused }, CodeBusy},
	} {
		s := newFixture(t)
		c.change(s)
		err := ValidatePlan(s.Plan)
		if err == nil {
			err = s.checkApplicable(s.Plan, "c", s.Health, nil)
		}
		if (err == nil) != (want == "") || err != nil && (crm.CodeOf(err) != c.code || !strings.Contains(err.Error(), want)) {
			t.Errorf("got error %v, want code %s and message %q", err, c.code, want)
		}
	}
}

func TestNext_ChangesNothingWhileUnsafe(t *testing.T) {
	fillDisk := func(s fixture) {
		s.NodeStatus[5] = NodeStatus{Health: health.OfSelf(health.Self{Disk: platform.Disk{Free: 1 << 20, Total: 1 << 40}})}
	}
	acknowledgeDrain := func(s fixture) { s.fleet.Nodes[3].Drain = discovery.Command{Rev: 3, Acknowledged: true} }
	failMaster := func(s fixture) { s.Masters[2] = RaftPeer{IsVoter: true} }
	now := time.Unix(1800000000, 0)
	withClockAndCert := func(n crm.NodeID, skew, certValidity time.Duration) func(fixture) {
		return func(s fixture) {
			s.NodeStatus[n] = NodeStatus{ReceivedAt: now, Clock: now.Add(skew),
				Health: health.OfSelf(health.Self{Now: now, CertExpiry: now.Add(certValidity)})}
		}
	}
	for _, c := range []struct {
		step  string
		fault func(fixture)
		want  string
	}{
		{"warm Tokyo (hk jp)", fillDisk, "paused: node 5 at Tokyo: the disk is full"},
		{"warm Tokyo (hk jp)", withClockAndCert(5, time.Hour, 999*time.Hour), "paused: the clock of node 5 at Tokyo"},
		{"shift 10% of platform", withClockAndCert(5, -time.Hour, 999*time.Hour), "paused: the clock of node 5 at Tokyo"},
		{"shift 10% of platform", withClockAndCert(5, time.Second, time.Hour), "paused: node 5 at Tokyo: the node certificate expires on 2027-01-15"},
		{"demote Paris", withClockAndCert(2, 0, time.Hour), "paused: node 2 at London: the node certificate"},
		{"verify Tokyo", func(s fixture) { s.sites["tokyo"] = siteRecord{rev: 10} }, "running: waiting for Tokyo to load"},
		{"verify Frankfurt", func(s fixture) { s.NodeStatus[6] = NodeStatus{DigestMismatch: true} }, "paused: the digests of node 6"},
		// After an abort, the next plan has no verify step for the nodes that have joined.
		{"shift 10% of platform", func(s fixture) { s.sites["tokyo"] = siteRecord{rev: 10} }, "running: waiting for Tokyo to load"},
		{"promote Frankfurt", func(s fixture) { s.sites["frankfurt"] = siteRecord{rev: 10} }, "running: waiting for Frankfurt to load"},
		{"promote Frankfurt", failMaster, "paused: master 2 at London is down"},
		{"shift 50% of platform", fillDisk, "paused: node 5 at Tokyo: the disk"},
		{"shift 10% of platform", func(s fixture) { s.fleet.Nodes[4].URL = "" }, "paused: clients cannot be sent to Tokyo"},
		{"stop platform at Madrid", func(s fixture) { delete(s.NodeStatus, 5) }, "paused: node 5 at Tokyo is unreachable"},
		{"promote Frankfurt", func(s fixture) { s.fleet.Nodes[5].Master = false }, "paused: node 6 at Frankfurt is a replica"},
		{"demote Paris", func(s fixture) { s.fleet.Nodes[5].Voter = false }, "paused: Frankfurt should be a voter"},
		{"demote Paris", func(s fixture) { s.fleet.Nodes = s.fleet.Nodes[:5] }, "paused: Frankfurt should be a voter"},
		{"demote Paris", failMaster, "paused: master 2 at London is down"},
		{"remove Madrid", func(s fixture) { s.fleet.Nodes[3].Drain.Rev = 3 }, "running: waiting for Madrid to send its remaining edits"},
		{"remove Madrid", func(s fixture) { s.fleet.Nodes[3].Drain.Rev = 3; delete(s.NodeStatus, 4) }, "paused: Madrid is unreachable"},
		{"remove Madrid", func(s fixture) { acknowledgeDrain(s); delete(s.NodeStatus, 4) }, "paused: Madrid is unreachable"},
		{"remove Madrid", func(s fixture) {
			acknowledgeDrain(s)
			s.NodeStatus[4] = NodeStatus{UnsentEdits: 2}
		}, "running: waiting for Madrid to send its remaining edits"},
		{"remove Madrid", func(s fixture) { acknowledgeDrain(s); s.fleet.Nodes[3].Drain.Refusal = "resumed" }, "paused: Madrid is not drained"},
	} {
		s := fixtureAtStep(t, c.step)
		if result := s.evaluateNextStep(s.Health, 0); result.reason != "" {
			t.Errorf("%s without a fault: got wait reason %q, want none", c.step, result.reason)
		}
		c.fault(s)
		result := s.evaluateNextStep(s.Health, 0)
		phase := api.RolloutRunning
		if result.unsafe {
			phase = api.RolloutPaused
		}
		got := fmt.Sprintf("%s: %s", phase, result.reason)
		if len(result.ops) > 0 || !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %d ops and %q, want no ops and %q", c.step, len(result.ops), got, c.want)
		}
	}
}

func TestNext_KeepsMasterThatJoinedDuringRollout(t *testing.T) {
	s := fixtureAtStep(t, "remove Paris")
	s.join("hq", "Dublin", true)
	s.fleet.Nodes = slices.Delete(s.fleet.Nodes, 2, 3)
	delete(s.Masters, 3)
	if result := s.evaluateNextStep(s.Health, 0); len(result.ops) > 0 || result.reason != "" {
		t.Errorf("the step is not done although Paris was removed: %+v", result)
	}
}

func TestNext_RemovalIsGuardedByDrainState(t *testing.T) {
	s := fixtureAtStep(t, "remove Madrid")
	s.fleet.Nodes[3].Drain = discovery.Command{Rev: 3, Acknowledged: true}
	if result := s.evaluateNextStep(s.Health, 0); len(result.guards) != 2 || !result.guards[0].Value.Bool() || result.guards[1].Value.Int() != 3 {
		t.Errorf("got %+v, want guards on the drain flag and on drain revision 3", result)
	}
}

func TestNext_ARollbackDoesNotWaitForANodeThatStaysDrained(t *testing.T) {
	s := fixtureWithNewNodes(t)
	s.Plan.Move.From.Drained, s.fleet.Nodes[3].Drain.Rev = []string{"Madrid"}, 3
	s.fleet.Nodes[3].Services[discovery.Platform] = discovery.Service{State: discovery.Off}
	reversePlan, err := s.Plan.Reverse(s.Cluster("c", 1), time.Unix(0, 0))
	if err != nil {
		t.Fatal(err)
	}
	s.Plan, s.Done = reversePlan, slices.IndexFunc(reversePlan.Steps, func(s topology.Step) bool { return s.String() == "shift 10% of platform" })
	s.fleet.Nodes[3].Services[discovery.Platform] = discovery.Service{State: discovery.ShiftingIn}
	if result := s.evaluateNextStep(s.Health, 0); result.unsafe {
		t.Errorf("the rollback paused: %s", result.reason)
	}
	s.fleet.Nodes[3].Services[discovery.Application] = discovery.Service{State: discovery.ShiftingOut, Shifted: 100}
	for _, want := range []string{"is leaving: 100% of its application clients", "is arriving: it gets 0% of its platform clients"} {
		if drift := strings.Join(s.Drift(), "; "); !strings.Contains(drift, s.fleet.Nodes[3].Site+" "+want) {
			t.Errorf("got the drift %q, want %q", drift, want)
		}
	}
}

func TestCheckConsent_AcceptsSitesAndCities(t *testing.T) {
	s := newFixture(t)
	cluster := s.Cluster("c", 1)
	for site, city := range map[string]string{"east": "Valencia (ES)", "port": "Lima", "center": "Lima"} {
		cluster.Offices[site] = planfile.Office{City: city}
	}
	for names, want := range map[string]string{
		"MADRID,Hong Kong,valencia,Valencia (ES)": "<nil>",
		"Tokyo":         "pass --allow-online-only madrid",
		"madrid,nosuch": `"nosuch" is not a site`,
		"madrid,Lima":   "several sites; use one of: center, port",
	} {
		err := CheckConsent(s.Plan.Move, cluster, planfile.Consent{OnlineOnly: strings.Split(names, ",")})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", names, err, want)
		}
	}
}

func TestVerify(t *testing.T) {
	s := fixtureWithNewNodes(t)
	link := func(from string, to uint32, ms float64, at int64) wan.Link {
		return wan.Link{From: from, ToNode: to, Stats: wan.Stats{Samples: 1, P50: ms}, Measured: time.Unix(at, 0)}
	}
	r := s.Verify([]wan.Link{link("tokyo", 5, 2, 2), link("tokyo", 5, 900, 1), link("Hong Kong", 1, 210, 1), link("madrid", 1, 30, 1)},
		func(discovery.Fleet, string) map[crm.NodeID]discovery.Hint { return nil })
	var got []string
	for _, l := range r.Routes {
		got = append(got, fmt.Sprint(l.Client, " at ", l.Served, " ", *cmp.Or(l.Measured, new(-1.0)), " ", l.Finding))
	}
	if want := []string{"Madrid at Madrid -1 unmeasured", "Tokyo at Tokyo 2 ok", "HongKong at Amsterdam 210 slower"}; !slices.Equal(got, want) || r.OK() {
		t.Errorf("got routes %q, want %q and a failed report", got, want)
	}
	if oldRTT := r.Routes[2].Before; oldRTT == nil || *oldRTT < 100 || !slices.Contains(s.Plan.Move.From.Masters, s.Plan.Move.Routes[2].Before) {
		t.Errorf("got route %+v, want Hong Kong to be served by a master before the plan", s.Plan.Move.Routes[2])
	}
	if !slices.Contains(r.Drift, "Tokyo has territories jp instead of territories hk+jp") {
		t.Errorf("got drift %q, want it to report Tokyo's missing territory", r.Drift)
	}
	for percent, want := range map[int]float64{50: 2, 95: 210} {
		if ms, _ := percentile(r, "platform", percent, func(l api.RolloutRoute) *float64 { return l.Measured }); ms != want {
			t.Errorf("p%d is %v, want %v", percent, ms, want)
		}
	}
}

func TestPlan_GrantsOnlyTheExistingTerritoriesThatItNames(t *testing.T) {
	s := newFixture(t, "Tokyo", "Singapore")
	s.territories = map[string]bool{"singapore": true}
	err := s.checkApplicable(s.Plan, "c", s.Health, nil)
	if crm.CodeOf(err) != CodeStale || !strings.Contains(err.Error(), "territory singapore now exists") {
		t.Errorf("got %v, want a stale plan", err)
	}
	s.Plan.Move.ExistingTerritories = []string{"singapore"}
	if err := s.checkApplicable(s.Plan, "c", s.Health, nil); err != nil {
		t.Error(err)
	}
}

func TestRollback_NeedsConsentForAReplicaThatServesNobodyYet(t *testing.T) {
	s := fixtureWithNewNodes(t)
	for _, role := range discovery.Roles {
		s.fleet.Nodes[4].Services[role] = discovery.Service{State: discovery.Off}
	}
	cluster := s.Cluster("c", 1)
	reverse, err := s.Plan.Reverse(cluster, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	if got := reverse.Move.MissingConsent(cluster, planfile.Consent{}).OnlineOnly; !slices.Equal(got, []string{"tokyo"}) {
		t.Errorf("consent is needed for %q, want tokyo", got)
	}
}
