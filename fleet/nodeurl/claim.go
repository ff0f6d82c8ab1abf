package nodeurl

import (
	"iter"
	"net/netip"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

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

// NeedsApproval reports whether an admin must approve the URL of a node whose join token has tokenURL, which may be "".
// A branch could otherwise get a certificate for the name of any other server. A master has the CA's key anyway.
func (c Claim) NeedsApproval(tokenURL string) bool {
	return !c.Master && c.URL != tokenURL && !IsLoopback(c.URL) && !IsPrivateIP(Host(c.URL))
}

// CheckNotStolen returns an error with code invalid if a thief may have a valid certificate for the host of a canonical
// URL. nodes are all node records, including those of removed nodes.
func CheckNotStolen(url string, nodes iter.Seq2[*crm.Record, error], now time.Time) error {
	host := Host(url)
	if host == "" || IsLoopbackHost(host) {
		return nil
	}
	for n, err := range nodes {
		if err != nil {
			return err
		}
		until := n.Value(crm.NodeBlockedUntil)
		if !until.IsNull() && now.Before(until.Time()) && Host(n.Value(crm.NodeURL).Str()) == host {
			return invalid("the stolen node %d can pose as %s until %s; choose another name or IP address with --url",
				n.Value(crm.NodeNumber).Int(), host, until.Time().UTC().Format(time.DateOnly))
		}
	}
	return nil
}

// AddressTaken returns the error, with code invalid, for a new master that would have the address of master n.
func AddressTaken(n crm.NodeID, addr string) error {
	return invalid("master %d already has the address %s; to replace it, first run `tradepost node remove %[1]d`; "+
		"otherwise give the new master its own address", n, addr)
}
