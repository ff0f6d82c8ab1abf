package nodeurl_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"HTTPS://CRM.Example.com.:443/": "https://crm.example.com",
		"https://münchen.example:8443":  "https://xn--mnchen-3ya.example:8443",
		"https://[FD00:0::443]":         "https://[fd00::443]",
		"https://[::ffff:10.0.0.1]":     "https://10.0.0.1",
		"https://lisbon:80":             "https://lisbon:80",
		"http://acme.localhost:80":      "http://acme.localhost",
		"http://[::1]:8400":             "http://[::1]:8400",
	} {
		if got, err := nodeurl.Parse(text); got != want {
			t.Errorf("%s: got %q, %v, want %q", text, got, err, want)
		}
	}
	for _, text := range []string{
		"", "lisbon:8400", "crm.example.com", "javascript:alert(1)", "https://", "http://10.0.0.1", "http://notlocalhost",
		"https://ana:secret@b", "https://a/crm", "https://a?", "https://a#", "https://a:0", "https://a:65536", "https://a b",
		"https://*.example.com", "https://a..b", "https://a..", "https://0.0.0.0", "https://[::]", "https://fd00::1:443",
		"https://[fe80::1%25eth0]", "https://10.1", "https://010.0.0.1", "https://0x7f000001",
	} {
		if got, err := nodeurl.Parse(text); crm.CodeOf(err) != crm.CodeInvalid || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %q, %v, want an error", text, got, err)
		}
	}
}

func TestClaim_Check(t *testing.T) {
	for _, c := range []struct {
		url               string
		branches, masters bool // whether two of them can share it
		both              bool
	}{
		{"https://crm.example.com", false, true, false},
		{"https://crm.internal", false, true, false},
		{"https://203.0.113.7", false, true, false},
		{"https://192.168.1.10", true, true, false},
		{"http://127.0.0.1", true, true, true},
	} {
		share := func(a, b bool) bool {
			return nodeurl.Claim{URL: c.url, Master: a}.Check(nodeurl.Claim{URL: c.url + ":8443", Master: b}) == nil
		}
		if share(false, false) != c.branches || share(true, true) != c.masters || share(false, true) != c.both {
			t.Errorf("want %+v", c)
		}
	}
}
