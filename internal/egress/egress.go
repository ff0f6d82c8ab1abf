// Package egress makes outbound connections to addresses from settings or data, such as an OpenID
// provider's, with protection against server-side request forgery (SSRF). Anyone who controls such an
// address could otherwise make the node call itself, a machine on the office network, or a cloud metadata
// service. Each address is therefore checked after DNS resolution, just before connecting. Only public
// addresses and explicitly allowed networks are accepted.
//
// Clients are safe for concurrent use.
package egress

import (
	"context"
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

// Per-request limits.
const (
	timeout      = 10 * time.Second // includes redirects and reading the body
	maxRedirects = 3
	maxBody      = 1 << 20 // bytes after decompression
	maxHeader    = 64 << 10
)

// Client returns an HTTP client restricted to public addresses and the allowed networks. It follows at
// most 3 redirects, never from HTTPS to HTTP. It uses no proxy, because a proxy would resolve names
// itself. Reading more than 1 MiB of a response is an error.
func Client(allowed []netip.Prefix) *http.Client {
	return &http.Client{Timeout: timeout, CheckRedirect: checkRedirect, Transport: limitedBodyTransport{Transport(allowed)}}
}

// Transport returns a transport with the same address restrictions as Client but no body size limit. The
// caller's context must set a timeout.
func Transport(allowed []netip.Prefix) *http.Transport {
	return &http.Transport{DialContext: Dialer(allowed).DialContext, TLSHandshakeTimeout: timeout, ResponseHeaderTimeout: time.Minute,
		MaxResponseHeaderBytes: maxHeader, ForceAttemptHTTP2: true, MaxIdleConns: 100, MaxIdleConnsPerHost: 16, IdleConnTimeout: time.Minute}
}

// Dialer returns a dialer with the same address restrictions as Client, for protocols other than HTTP.
func Dialer(allowed []netip.Prefix) *net.Dialer {
	return &net.Dialer{Timeout: timeout, Control: newAddressCheck(allowed)}
}

// CheckHost returns an error with [CodeRefused] if a Dialer would refuse every current address of host, and nil if the
// name does not resolve within two seconds. It does not connect. Use it only for warnings, because DNS results can change.
func CheckHost(ctx context.Context, host string, allowed []netip.Prefix) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	ips, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	for _, ip := range ips {
		network := "tcp6"
		if ip = ip.Unmap(); ip.Is4() {
			network = "tcp4"
		}
		if err = newAddressCheck(allowed)(network, netip.AddrPortFrom(ip, 443).String(), nil); err == nil {
			break
		}
	}
	return err
}

// newAddressCheck returns a dialer hook that checks each address just before connecting. An earlier check
// would be unsafe, because DNS results can change between lookups.
func newAddressCheck(allowed []netip.Prefix) func(network, address string, _ syscall.RawConn) error {
	var v4, v6 []netip.Prefix
	for _, p := range allowed {
		if p.Addr().Is4() {
			v4 = append(v4, p)
		} else {
			v6 = append(v6, p)
		}
	}
	guard := ssrf.New(ssrf.WithAnyPort(), ssrf.WithAllowedV4Prefixes(v4...), ssrf.WithAllowedV6Prefixes(v6...))
	return func(network, address string, c syscall.RawConn) error {
		if guard.Safe(network, address, c) != nil {
			return &crm.Error{Code: CodeRefused, Item: address, Message: "not a public address; to allow it, add its network to egress_allow"}
		}
		return nil
	}
}

func checkRedirect(r *http.Request, via []*http.Request) error {
	if len(via) > maxRedirects {
		return errors.New("too many redirects")
	}
	if via[0].URL.Scheme == "https" && r.URL.Scheme != "https" {
		return errors.New("refusing to follow a redirect away from TLS")
	}
	return nil
}

// limitedBodyTransport limits the size of response bodies.
type limitedBodyTransport struct{ *http.Transport }

func (b limitedBodyTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := b.Transport.RoundTrip(r)
	if err == nil {
		resp.Body = http.MaxBytesReader(nil, resp.Body, maxBody)
	}
	return resp, err
}
