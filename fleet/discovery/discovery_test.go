package discovery

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// sampleFleet returns a fleet with masters 1 and 2 and three branches. Madrid stores Lisbon's territory
// and admits its users; Paris does not.
func sampleFleet() Fleet {
	f := Fleet{Sites: map[string]Site{"hq": {}, "lisbon": {Territories: []string{"pt"}}, "porto": {Territories: []string{"pt"}},
		"madrid": {Territories: []string{"es", "pt"}, SignInFor: []string{"lisbon"}}, "paris": {Territories: []string{"fr"}}}}
	for i, site := range []string{"hq", "hq", "lisbon", "madrid", "paris"} {
		f.Nodes = append(f.Nodes, Node{Node: crm.NodeID(i + 1), Site: site, Master: i < 2, Voter: i < 2, URL: "https://" + site, Services: map[Role]Service{}})
	}
	return f
}

func TestNearest(t *testing.T) {
	type hints = map[crm.NodeID]Hint
	noChange := func([]Node, hints) {}
	for _, c := range []struct {
		name, site string
		change     func([]Node, hints)
		want       []crm.NodeID
	}{
		{"local node first, then by latency, unmeasured last", "lisbon", noChange, []crm.NodeID{3, 4, 2, 1}},
		{"a site without a node", "porto", noChange, []crm.NodeID{4, 2, 1, 3}},
		{"nodes that lack a territory are excluded", "madrid", noChange, []crm.NodeID{4, 2, 1}},
		{"head office prefers the queried node", "", noChange, []crm.NodeID{2, 1}},
		{"head office by its name", "hq", noChange, []crm.NodeID{2, 1}},
		{"drained", "lisbon", func(n []Node, _ hints) { n[2].Drain.Rev = 9 }, []crm.NodeID{4, 2, 1}},
		{"role off", "lisbon", func(n []Node, _ hints) { n[3].Services[Platform] = Service{State: Off} }, []crm.NodeID{3, 2, 1}},
		{"other role off", "lisbon", func(n []Node, _ hints) { n[3].Services[Application] = Service{State: Off} }, []crm.NodeID{3, 4, 2, 1}},
		{"restarting", "lisbon", func(n []Node, _ hints) { n[2].Restart.Rev = 9 }, []crm.NodeID{4, 2, 1, 3}},
		{"shifted away", "lisbon", func(n []Node, _ hints) { n[2].Services[Platform] = Service{ShiftingOut, 100} }, []crm.NodeID{4, 2, 1, 3}},
		{"hints only reorder nodes", "lisbon", func(_ []Node, h hints) { h[3], h[9] = Hint{LastError: "dead"}, Hint{RTT: 1} }, []crm.NodeID{4, 2, 1, 3}},
	} {
		f, h := sampleFleet(), hints{2: {RTT: 40 * time.Millisecond}, 4: {RTT: 9 * time.Millisecond}, 5: {RTT: time.Millisecond}}
		c.change(f.Nodes, h)
		var got []crm.NodeID
		for _, e := range f.Nearest(Query{Role: Platform, Site: c.site, QueriedNode: 2}, h) {
			got = append(got, e.Node)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

func TestShift_MovesEachClientOnce(t *testing.T) {
	const clients = 5000
	moved := map[string]bool{}
	for _, share := range []int{0, 10, 50, 100} {
		for i := range clients {
			key := strconv.Itoa(i)
			arrives, stays := Service{ShiftingIn, share}.ReceivesClient(key), Service{ShiftingOut, share}.ReceivesClient(key)
			if arrives == stays || stays && moved[key] {
				t.Fatalf("client %s at %d%%: arrives %v, stays %v, had moved %v", key, share, arrives, stays, moved[key])
			}
			if arrives {
				moved[key] = true
			}
		}
		if deviation := len(moved) - clients*share/100; max(deviation, -deviation) > clients/50 || share%100 == 0 && deviation != 0 {
			t.Errorf("%d of %d clients have moved at %d%%", len(moved), clients, share)
		}
	}
}

func TestCheckChange(t *testing.T) {
	drain, restart := Change{Drain: new(true)}, Change{Restart: new(time.Unix(1, 0))}
	clearMasterURLs := func(n []Node) { n[0].URL, n[1].URL = "", "" }
	moveToPorto := func(n []Node) { clearMasterURLs(n); n[2].Site = "porto" }
	for _, c := range []struct {
		name   string
		setup  func([]Node)
		node   int
		change Change
		want   string
	}{
		{"another branch takes over", clearMasterURLs, 3, drain, ""},
		{"no other node stores its territories", clearMasterURLs, 5, drain, "no other node could serve"},
		{"its users cannot sign in at the other branch", moveToPorto, 3, drain, "--signin-for"},
		{"service accounts need no sign-in site", moveToPorto, 3, Change{Services: map[Role]Service{Platform: {State: Off}}}, ""},
		{"a master admits every user", func(n []Node) { n[2].Site = "porto" }, 3, drain, ""},
		{"last node with the role", clearMasterURLs, 5, Change{Services: map[Role]Service{Platform: {State: Off}}}, "platform clients"},
		{"forced", clearMasterURLs, 5, Change{Drain: new(true), Forced: true}, ""},
		{"last voter", func(n []Node) { n[1].Drain.Rev = 7 }, 1, Change{Drain: new(true), Forced: true}, "could lead"},
		{"restart while another voter restarts", func(n []Node) { n[1].Restart.Rev = 7 }, 1, restart, "master 2 is still restarting"},
		{"earlier of two concurrent restarts", func(n []Node) { n[0].Restart.Rev, n[1].Restart.Rev = 8, 7 }, 2, restart, ""},
		{"later of two concurrent restarts", func(n []Node) { n[0].Restart.Rev, n[1].Restart.Rev = 8, 7 }, 1, restart, "master 2 is still restarting"},
		{"branch restart while a voter restarts", func(n []Node) { n[1].Restart.Rev = 7 }, 3, restart, ""},
	} {
		f := sampleFleet()
		c.setup(f.Nodes)
		if err := f.CheckChange(f.Nodes[c.node-1], c.change); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
	}
}

func TestChange_RejectsInvalidInput(t *testing.T) {
	invalidChanges := []Change{
		{},
		{Services: map[Role]Service{"mail": {}}},
		{Services: map[Role]Service{Platform: {State: "up"}}},
		{Services: map[Role]Service{Platform: {ShiftingIn, 101}}},
	}
	for i, c := range invalidChanges {
		if _, err := c.Op(crm.RecordID{}, crm.Version{}); crm.CodeOf(err) != crm.CodeInvalid {
			t.Errorf("change %d: got error %v, want code invalid", i, err)
		}
	}
}
