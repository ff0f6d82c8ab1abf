package nodeurl

import "net/netip"

// A Claim is a node's canonical URL, which may be "".
type Claim struct {
	URL    string
	Site   string
	Master bool
}

// Check returns an error with code invalid if the node could pose as the other one. It compares hosts, because
// certificates and cookies ignore ports. Masters can share the name of a load balancer, and branches can have the same
// private IP address in their own networks.
func (c Claim) Check(other Claim) error {
	host := Host(c.URL)
	ip, _ := netip.ParseAddr(host) // the zero Addr for a name
	switch {
	case host == "" || host != Host(other.URL) || IsLoopbackHost(host):
	case c.Master == other.Master && (c.Master || ip.IsPrivate()):
	default:
		return invalid("a node at %s already uses %s; choose another host for the URL, or remove that node first", other.Site, host)
	}
	return nil
}
