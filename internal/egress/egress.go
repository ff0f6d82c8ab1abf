// Package egress is the way out to addresses that come from settings or from data, as that of an
// OpenID provider. Whoever chooses such an address could have the node call what only the node
// reaches: itself, a machine of the office, or the service by which a cloud gives out passwords. So
// the client of this package looks at each address when the name is resolved and the connection is
// about to be made, and calls the public internet alone, and the networks that it was allowed.
//
// A client may be used by several goroutines at once.
package egress

import (
	"errors"
	"net"
	"net/http"
	"net/netip"
	"syscall"
	"time"

	"code.dny.dev/ssrf"

	"github.com/tradepost-crm/tradepost/crm"
)

// CodeRefused means that an address is in a network that the node may not call.
const CodeRefused crm.Code = "network_refused"

// Bounds of one call.
const (
	timeout      = 10 * time.Second // redirects and the body included
	maxRedirects = 3
	maxBody      = 1 << 20 // bytes, unpacked
	maxHeader    = 64 << 10
)

// Client returns a client that calls public addresses and those in the allowed networks. It follows
// few redirects, never from TLS to a call without, and uses no proxy: that would resolve the names itself.
// Reading more than 1 MiB of an answer is an error.
func Client(allowed []netip.Prefix) *http.Client {
	return &http.Client{Timeout: timeout, CheckRedirect: follow, Transport: bounded{Transport(allowed)}}
}

// Transport returns what calls the same addresses for bodies of any length. The caller's context must
// bound the time.
func Transport(allowed []netip.Prefix) http.RoundTripper {
	return &http.Transport{DialContext: Dialer(allowed).DialContext, TLSHandshakeTimeout: timeout, ResponseHeaderTimeout: time.Minute,
		MaxResponseHeaderBytes: maxHeader, ForceAttemptHTTP2: true, MaxIdleConns: 10, IdleConnTimeout: time.Minute}
}

// Dialer returns what connects to the same addresses for another protocol than HTTP.
func Dialer(allowed []netip.Prefix) *net.Dialer {
	return &net.Dialer{Timeout: timeout, Control: guard(allowed)}
}

// guard returns what judges each address just before it is called. What a name leads to may change
// from one question to the next, so nothing earlier would do.
func guard(allowed []netip.Prefix) func(network, address string, _ syscall.RawConn) error {
	var v4, v6 []netip.Prefix
	for _, p := range allowed {
		if p.Addr().Is4() {
			v4 = append(v4, p)
		} else {
			v6 = append(v6, p)
		}
	}
	public := ssrf.New(ssrf.WithAnyPort(), ssrf.WithAllowedV4Prefixes(v4...), ssrf.WithAllowedV6Prefixes(v6...))
	return func(network, address string, c syscall.RawConn) error {
		if public.Safe(network, address, c) != nil {
			return &crm.Error{Code: CodeRefused, Item: address, Message: "this is no public address; if the node is to call it, name its network in egress_allow"}
		}
		return nil
	}
}

func follow(r *http.Request, via []*http.Request) error {
	if len(via) > maxRedirects {
		return errors.New("too many redirects")
	}
	if via[0].URL.Scheme == "https" && r.URL.Scheme != "https" {
		return errors.New("a redirect away from TLS")
	}
	return nil
}

// bounded lets nobody read an answer without end.
type bounded struct{ http.RoundTripper }

func (b bounded) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := b.RoundTripper.RoundTrip(r)
	if err == nil {
		resp.Body = http.MaxBytesReader(nil, resp.Body, maxBody)
	}
	return resp, err
}
