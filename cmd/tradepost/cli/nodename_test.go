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
	for name, want := range map[string]string{"hq": "1 (master at hq), 2 (master at hq)", "faro": "no node has", "": "no node has"} {
		if _, err := findNode(nodes, name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error %v, want %q", name, err, want)
		}
	}
}
