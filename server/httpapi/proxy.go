package httpapi

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// proxies are the networks of trusted reverse proxies. Loopback addresses are always trusted.
type proxies []netip.Prefix

func (p proxies) trust(a netip.Addr) bool {
	return a.IsLoopback() || slices.ContainsFunc(p, func(n netip.Prefix) bool { return n.Contains(a) })
}

// resolveClientAddr sets r.RemoteAddr to the address of the client behind the trusted proxies. Each proxy
// appends its peer's address to X-Forwarded-For, and the client can forge earlier entries. The list is
// therefore read from right to left, up to the first untrusted address.
func (p proxies) unveil(r *http.Request) {
	peer, err := netip.ParseAddrPort(r.RemoteAddr)
	from := peer.Addr().Unmap()
	if err != nil || !p.trust(from) {
		return
	}
	said := strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")
	for _, text := range slices.Backward(said) {
		a, ok := parseHop(text)
		if !ok {
			break
		}
		if from = a; !p.trust(from) {
			break
		}
	}
	r.RemoteAddr = netip.AddrPortFrom(from, peer.Port()).String()
}

// parseHop parses one X-Forwarded-For entry. Some proxies include the port.
func parseHop(text string) (netip.Addr, bool) {
	text = strings.TrimSpace(text)
	a, err := netip.ParseAddr(strings.Trim(text, "[]"))
	if err != nil {
		var end netip.AddrPort
		end, err = netip.ParseAddrPort(text)
		a = end.Addr()
	}
	return a.Unmap().WithZone(""), err == nil
}
