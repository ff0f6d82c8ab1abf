package webca

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/net/publicsuffix"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// Host returns the canonical host name or IP address of a valid https URL, and otherwise "".
func Host(rawURL string) string {
	if url, err := nodeurl.Parse(rawURL); err == nil && strings.HasPrefix(url, "https:") {
		return nodeurl.Host(url)
	}
	return ""
}

func isPublicName(host string) bool { return !isIP(host) && nodeurl.HasPublicName("https://"+host) }

func isIP(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

func isPrivate(host string) bool {
	return nodeurl.IsPrivateIP(host) ||
		slices.ContainsFunc(nodeurl.PrivateSuffixes, func(domain string) bool { return isWithin(host, domain) })
}

func isWithin(host, domain string) bool { return strings.HasSuffix("."+host, "."+domain) }

func isTopLevelDomain(host string) bool {
	_, listed := publicsuffix.PublicSuffix("example." + host)
	_, listedBelow := publicsuffix.PublicSuffix("example.co." + host) // za is listed only with its second level
	return (listed || listedBelow) && !strings.Contains(host, ".")
}

// A Node is a member of the cluster that has an https URL.
type Node struct {
	ID     crm.NodeID // 0 if it has not joined yet
	Site   string
	Master bool
	Host   string // [Host] of its approved URL
}

// A Policy decides which names the web CA signs.
type Policy struct {
	Nodes  []Node
	Hosted bool // the masters share their domain with other organizations
}

// ReadPolicy returns the policy for the nodes that have not been removed.
func ReadPolicy(r *store.Reader) (p Policy, _ error) {
	for record, err := range r.Scan(r.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return Policy{}, err
		}
		n := Node{
			ID:     crm.NodeID(record.Value(crm.NodeNumber).Int()),
			Site:   record.Value(crm.NodeSite).Str(),
			Master: record.Value(crm.NodeRole).Str() == string(auth.RoleMaster),
			Host:   Host(record.Value(crm.NodeURL).Str()),
		}
		if n.Host != "" && record.Value(crm.NodeStatus).Str() != "removed" {
			p.Nodes = append(p.Nodes, n)
		}
	}
	return p, nil
}

// CheckURL returns an error with code invalid if a new node with this URL could get a certificate neither by ACME nor
// from the web CA. It accepts every URL that is not https.
func (p Policy) CheckURL(rawURL, site string, master bool) error {
	n := Node{Site: site, Master: master, Host: Host(rawURL)}
	if n.Host == "" || isPublicName(n.Host) {
		return nil
	}
	return p.Check(n)
}

// Authorize returns nil if the replica may have a certificate for host. The error has code forbidden unless that is the
// host of its approved URL, and is otherwise that of [Policy.Check].
func (p Policy) Authorize(replica auth.Identity, host string) error {
	n := Node{ID: crm.NodeID(replica.Node), Site: replica.Site, Host: host}
	if !slices.Contains(p.Nodes, n) {
		message := fmt.Sprintf("not the approved name of this node; ask an admin to run `tradepost node approve %d`", replica.Node)
		return &crm.Error{Code: crm.CodeForbidden, Item: host, Message: message}
	}
	return p.Check(n)
}

// Check returns an error with code invalid unless the web CA signs the name of n.
func (p Policy) Check(n Node) error {
	reason, domain := "", "crm.internal"
	organization, isOutside := p.outsideOrganization(n)
	switch {
	case p.isTaken(n):
		reason = "the name of another node"
	case isOutside:
		reason, domain = "the name of the host or of another organization", organization
	case isPrivate(n.Host):
		return nil
	case isIP(n.Host) && !n.Master:
		reason = "a public IP address for a branch"
	case isTopLevelDomain(n.Host): // a constraint covers all subdomains
		reason = "a top-level domain of the internet"
	case isPublicName(n.Host) && (n.Master || !p.isInOwnDomain(n.Host)):
		reason = "a public name, except that of a branch in the masters' domain"
	default:
		return nil
	}
	message := "the cluster's web CA does not sign " + reason + "; use a URL such as https://" + n.Site + "." + domain
	return &crm.Error{Code: crm.CodeInvalid, Item: n.Host, Message: message}
}

// outsideOrganization reports whether a hosted branch has a name in the host's domain that is not under the name of its
// organization, and returns the latter.
func (p Policy) outsideOrganization(n Node) (organization string, isOutside bool) {
	if !p.Hosted || n.Master {
		return "", false
	}
	for _, m := range p.Nodes {
		_, hostDomain, _ := strings.Cut(m.Host, ".")
		if m.Master && isWithin(n.Host, hostDomain) && !isWithin(n.Host, m.Host) {
			return m.Host, true
		}
	}
	return "", false
}

// isTaken reports whether a replica could pose as a master or as an older node.
func (p Policy) isTaken(n Node) bool {
	return !n.Master && slices.ContainsFunc(p.Nodes, func(other Node) bool {
		hasPriority := other.Master || n.ID == 0 || other.ID < n.ID
		return other.Host == n.Host && hasPriority && n.claim().Check(other.claim()) != nil
	})
}

func (n Node) claim() nodeurl.Claim {
	return nodeurl.Claim{URL: "https://" + net.JoinHostPort(n.Host, "443"), Site: n.Site, Master: n.Master}
}

func (p Policy) isInOwnDomain(host string) bool {
	return slices.ContainsFunc(p.Nodes, func(n Node) bool {
		domain, err := publicsuffix.EffectiveTLDPlusOne(n.Host)
		if p.Hosted {
			domain = n.Host
		}
		return n.Master && isPublicName(n.Host) && err == nil && isWithin(host, domain) && !isWithin(n.Host, host)
	})
}

// ExtraNames returns the sorted names and addresses that the CA must cover besides the private ones.
func (p Policy) ExtraNames() (names []string) {
	for _, n := range p.Nodes {
		if !isPrivate(n.Host) && p.Check(n) == nil {
			names = append(names, n.Host)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Paths at which every node explains how to trust the CA, and serves its certificate.
const (
	PagePath = "/web-ca"
	FilePath = "/web-ca.crt"
)

// TrustPage returns the URL of [PagePath] for the users of the node at nodeURL, or "" if the web CA does not sign its
// name. It prefers head office if a browser can verify that without the CA.
func (p Policy) TrustPage(nodeURL, headOfficeURL string) string {
	switch host := Host(nodeURL); {
	case !slices.ContainsFunc(p.Nodes, func(n Node) bool { return n.Host == host && p.Check(n) == nil }):
		return ""
	case nodeurl.HasPublicName(headOfficeURL):
		return headOfficeURL + PagePath
	}
	return nodeURL + PagePath
}
