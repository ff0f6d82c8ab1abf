package httpapi

import (
	"net/http/httptest"
	"net/netip"
	"testing"
)

func TestProxies(t *testing.T) {
	t.Parallel()
	trusted := trustedProxies{netip.MustParsePrefix("10.1.0.0/24"), netip.MustParsePrefix("2001:db8:1::/48")}
	for _, c := range []struct {
		peer         string
		forwardedFor []string
		want         string
	}{
		{"203.0.113.7:4711", nil, "203.0.113.7"},
		{"203.0.113.7:4711", []string{"198.51.100.1"}, "203.0.113.7"}, // the header of an untrusted peer is ignored
		{"127.0.0.1:4711", nil, "127.0.0.1"},
		{"127.0.0.1:4711", []string{"6.6.6.6, 198.51.100.1"}, "198.51.100.1"},
		{"[::1]:4711", []string{"2001:db8::1"}, "2001:db8::1"},
		{"[::1]:4711", []string{"nonsense"}, "::1"},
		{"10.1.0.5:4711", []string{"198.51.100.1"}, "198.51.100.1"},
		{"10.1.1.5:4711", []string{"198.51.100.1"}, "10.1.1.5"},                                   // another network
		{"[::ffff:10.1.0.5]:4711", []string{"6.6.6.6", "198.51.100.1, 10.1.0.9"}, "198.51.100.1"}, // two proxies
		{"10.1.0.5:4711", []string{"198.51.100.1, 127.0.0.1, nonsense"}, "10.1.0.5"},
		{"10.1.0.5:4711", []string{"10.1.0.7, 10.1.0.9"}, "10.1.0.7"}, // a client on the proxies' network
		{"[2001:db8:1::5]:4711", []string{"198.51.100.1:55000"}, "198.51.100.1"},
		{"10.1.0.5:4711", []string{"[2001:db8::7]:55000"}, "2001:db8::7"},
		{"@", []string{"198.51.100.1"}, ""},
	} {
		r := httptest.NewRequest("GET", "/", nil)
		r.RemoteAddr = c.peer
		r.Header["X-Forwarded-For"] = c.forwardedFor
		trusted.resolveClientAddr(r)
		if got := clientIP(r); got != c.want {
			t.Errorf("%s with %q: got %q, want %q", c.peer, c.forwardedFor, got, c.want)
		}
	}
}
