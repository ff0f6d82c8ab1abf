// Package nodeurl parses and classifies the URL at which users reach a node.
package nodeurl

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/idna"

	"github.com/tradepost-crm/tradepost/crm"
)

var defaultPorts = map[string]string{"http": "80", "https": "443"}

// Parse returns the canonical form of a node's URL, which is the origin that a browser sends (RFC 6454): in lower
// case and Punycode, without a default port or a final slash. The URL must be https://HOST[:PORT], or http on
// loopback. Errors have code invalid.
func Parse(text string) (string, error) {
	u, err := url.Parse(text)
	switch {
	case strings.Contains(text, "@"):
		return "", invalid("a node's URL must not contain a user name or password")
	case err != nil || defaultPorts[u.Scheme] == "" || u.Hostname() == "":
		return "", invalid("%.100q is not a valid node URL: use the form https://lisbon.example.com", text)
	case u.Path != "" && u.Path != "/" || strings.ContainsAny(text, "?#"):
		return "", invalid("%.100q is not a valid node URL: give the node its own host name, without a path or query", text)
	}
	host, ok := canonicalHost(u)
	if !ok {
		return "", invalid("%.100q has no valid host: use the DNS name or IP address at which users reach the node", text)
	}
	port, err := strconv.ParseUint(Port(text), 10, 16)
	if err != nil || port == 0 {
		return "", invalid("%.100q has an invalid port: use 1 to 65535", text)
	}
	origin := strings.TrimSuffix(fmt.Sprintf("%s://%s:%d", u.Scheme, host, port), ":"+defaultPorts[u.Scheme])
	if u.Scheme == "http" && !IsLoopback(origin) {
		return "", invalid("%.100s would send passwords and tokens over the network unencrypted: use https", text)
	}
	return origin, nil
}

// Check returns the error of [Parse].
func Check(text string) error {
	_, err := Parse(text)
	return err
}

var dnsNames = idna.New(idna.MapForLookup(), idna.BidiRule(), idna.VerifyDNSLength(true))

func canonicalHost(u *url.URL) (host string, ok bool) {
	if ip, err := netip.ParseAddr(u.Hostname()); err == nil {
		ip = ip.Unmap()
		ok = !ip.IsUnspecified() && !ip.IsMulticast() && ip.Zone() == ""
		if ip.Is6() {
			return "[" + ip.String() + "]", ok && u.Host[0] == '['
		}
		return ip.String(), ok
	}
	host, err := dnsNames.ToASCII(strings.TrimSuffix(u.Hostname(), "."))
	// A browser reads a name that ends in a number, such as 10.1 or 0x7f000001, as an IPv4 address.
	last := host[strings.LastIndex(host, ".")+1:]
	return host, err == nil && strings.Trim(last, "0123456789") != "" && !strings.HasPrefix(last, "0x")
}

// Host returns the host name or IP address of a URL, without brackets, or "" if it has none.
func Host(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return ""
	}
	return u.Hostname()
}

// Port returns the port of a URL, or else the default port of its scheme.
func Port(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return ""
	}
	return cmp.Or(u.Port(), defaultPorts[u.Scheme])
}

// IsLoopback reports whether a canonical URL works only on the node's own machine.
func IsLoopback(text string) bool { return IsLoopbackHost(Host(text)) }

// IsLoopbackHost reports whether host is a loopback address, localhost, or a name under localhost.
func IsLoopbackHost(host string) bool {
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsLoopback() || isUnder(host, "localhost")
}

// PrivateNetworks are not routed on the internet (RFC 1918, RFC 4193, RFC 6598 and loopback).
var PrivateNetworks = []netip.Prefix{
	netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("172.16.0.0/12"), netip.MustParsePrefix("192.168.0.0/16"),
	netip.MustParsePrefix("100.64.0.0/10"), netip.MustParsePrefix("127.0.0.0/8"),
	netip.MustParsePrefix("fc00::/7"), netip.MustParsePrefix("::1/128"),
}

// IsPrivateIP reports whether host is an address in one of the [PrivateNetworks].
func IsPrivateIP(host string) bool {
	ip, _ := netip.ParseAddr(host) // no network contains the zero Addr
	return slices.ContainsFunc(PrivateNetworks, func(network netip.Prefix) bool { return network.Contains(ip) })
}

// PrivateSuffixes are the domains that public DNS does not delegate: see RFC 6762, appendix G, and RFC 8375.
var PrivateSuffixes = []string{
	"internal", "home.arpa", "local", "lan", "corp", "home", "intranet", "private", "localdomain", "localhost",
}

// HasPublicName reports whether the host of a canonical URL can be in public DNS. An IP address, a single label and
// a name under one of the [PrivateSuffixes] cannot.
func HasPublicName(text string) bool {
	host := Host(text)
	_, err := netip.ParseAddr(host)
	isPrivate := slices.ContainsFunc(PrivateSuffixes, func(suffix string) bool { return isUnder(host, suffix) })
	return err != nil && strings.Contains(host, ".") && !isPrivate
}

func isUnder(host, domain string) bool { return strings.HasSuffix("."+host, "."+domain) }

func invalid(format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Item: "url", Message: fmt.Sprintf(format, args...)}
}
