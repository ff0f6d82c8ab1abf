package cli

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

func TestFindNode(t *testing.T) {
	nodes := []api.Node{
		{Node: 1, Site: "hq", Role: "master", Sync: "m1.example.com:7400"},
		{Node: 2, Site: "hq", Role: "master", Sync: "10.0.0.2:7400"},
		{Node: 3, Site: "lisbon", Role: "replica", Status: "removed"},
		{Node: 4, Site: "lisbon", Role: "replica"},
		{Node: 5, Site: "porto", Role: "replica", Status: "removed"},
	}
	for name, want := range map[string]crm.NodeID{"m1": 1, "m1.example.com": 1, "Lisbon": 4, "porto": 5} {
		if got, err := findNode(nodes, name); got != want || err != nil {
			t.Errorf("%s: node %d, %v; want node %d", name, got, err, want)
		}
	}
	nodes[0].Health.State, nodes[1].URL, nodes[1].Reachability = "healthy", "https://10.0.0.2", api.Unreachable
	const masters = "1 (master at hq, healthy), 2 (master at hq, https://10.0.0.2, unreachable)"
	for name, want := range map[string]string{"hq": masters, "faro": "no node has", "": "no node has"} {
		if _, err := findNode(nodes, name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error %v, want %q", name, err, want)
		}
	}
}
