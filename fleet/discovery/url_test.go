package discovery

import "testing"

func TestFleet_OffersOnlyURLsThatWork(t *testing.T) {
	f := Fleet{Nodes: []Node{
		{Node: 1, Master: true, URL: "http://127.0.0.1:8400"},
		{Node: 2, Master: true, URL: "https://10.0.0.2"},
		{Node: 3, Master: true, URL: "https://drained.example.com", Drain: Command{Rev: 1}},
		{Node: 4, Master: true, URL: "https://a.example.com"},
		{Node: 5, Master: true, URL: "https://b.example.com"},
		{Node: 6, Site: "porto", URL: "http://127.0.0.1:8400"},
		{Node: 7, Site: "faro", URL: "https://192.168.1.2"},
		{Node: 8, Site: "beja", URL: "https://192.168.1.2", Drain: Command{Rev: 1}},
	}}
	for i, c := range []struct{ got, want string }{
		{f.HeadOfficeURL("https://10.0.0.2"), "https://a.example.com"},
		{f.HeadOfficeURL("https://b.example.com"), "https://b.example.com"},
		{f.BranchURL("Faro"), "https://192.168.1.2"},
		{f.BranchURL("porto"), ""},
		{f.BranchURL("beja"), ""},
		{f.Nodes[6].urlFrom(f.Nodes[7]), ""},
	} {
		if c.got != c.want {
			t.Errorf("case %d: got %q, want %q", i, c.got, c.want)
		}
	}
}
