package httpapi

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// trustedProxies are the networks of trusted reverse proxies. Loopback addresses are always trusted.
type trustedProxies []netip.Prefix

func (p trustedProxies) isTrusted(a netip.Addr) bool {
	return a.IsLoopback() || slices.ContainsFunc(p, func(n netip.Prefix) bool { return n.Contains(a) })
}

// resolveClientAddr sets r.RemoteAddr to the address of the client behind the trusted proxies. Each proxy
// appends its peer's address to X-Forwarded-For, and the client can forge earlier entries. The list is
// therefore read from right to left, up to the first untrusted address.
func (p trustedProxies) resolveClientAddr(r *http.Request) {
	forwardedFor := r.Header["X-Forwarded-For"]
	if len(forwardedFor) == 0 {
		return
	}
	peer, err := netip.ParseAddrPort(r.RemoteAddr)
	clientAddr := peer.Addr().Unmap()
	if err != nil || !p.isTrusted(clientAddr) {
		return
	}
	hops := strings.Split(strings.Join(forwardedFor, ","), ",")
	for _, text := range slices.Backward(hops) {
		a, ok := parseHop(text)
		if !ok {
			break
		}
		if clientAddr = a; !p.isTrusted(clientAddr) {
			break
		}
	}
	r.RemoteAddr = netip.AddrPortFrom(clientAddr, peer.Port()).String()
}

// ClientAddress returns the IP address of the client behind the trusted proxies.
func ClientAddress(r *http.Request, proxies []netip.Prefix) string {
	trustedProxies(proxies).resolveClientAddr(r)
	return clientIP(r)
}

// parseHop parses one X-Forwarded-For entry. Some proxies include the port.
func parseHop(text string) (netip.Addr, bool) {
	text = strings.TrimSpace(text)
	a, err := netip.ParseAddr(strings.Trim(text, "[]"))
	if err != nil {
		var addrPort netip.AddrPort
		addrPort, err = netip.ParseAddrPort(text)
		a = addrPort.Addr()
	}
	return a.Unmap().WithZone(""), err == nil
}
