package config

import (
	"net"
	"testing"
)

func TestFindHost(t *testing.T) {
	const hosts = "# 10.0.0.9 hq1\n\n127.0.1.1\thq1.example.com  HQ1 # old\n10.0.0.1 hq1 hq2\r\nalone\n  ::1 six#th"
	for name, want := range map[string]string{
		"hq1.example.com": "127.0.1.1", "hq1": "127.0.1.1", "hq2": "10.0.0.1", "six": "::1",
		"old": "", "alone": "", "hq": "", "10.0.0.1": "", "": "",
	} {
		if got := findHost(hosts, name); !got.Equal(net.ParseIP(want)) {
			t.Errorf("%q: got %v, want %q", name, got, want)
		}
	}
}
