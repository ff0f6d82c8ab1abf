package httpapi

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// proxies are the networks of the proxies in front of the node, beside those on its own machine.
type proxies []netip.Prefix

func (p proxies) trust(a netip.Addr) bool {
	return a.IsLoopback() || slices.ContainsFunc(p, func(n netip.Prefix) bool { return n.Contains(a) })
}

// unveil has a request come from who has sent it to the first of the proxies. Each of them adds at the end of
// X-Forwarded-For whom it was asked by, and what stands before that is only what it was told. So the
// list is read from its end, for as long as a proxy has written it.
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

// parseHop reads an address, which some proxies write with its port.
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
