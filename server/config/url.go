package config

import (
	"cmp"
	"net"
	"strings"

	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
)

const (
	loopback = "127.0.0.1"
	syncPort = "7400"
	raftPort = "7401"
	httpPort = "8400"
)

// canonicalURL returns the setting url in canonical form, or "" if it is empty or invalid.
func (s *Settings) canonicalURL() string {
	url, _ := nodeurl.Parse(s.URL) // Validate reports the error
	return url
}

// NodeURL returns the canonical URL at which users reach the node: the setting url, or else the address of a web
// listener on loopback. It is "" if the listener does not tell: behind a proxy, on another interface, or on port 0.
func (s *Settings) NodeURL() string {
	if s.URL != "" || s.BehindProxy || !s.listensOnLoopback() {
		return s.canonicalURL()
	}
	scheme := "http://"
	if s.WebCert != "" {
		scheme = "https://"
	}
	url, _ := nodeurl.Parse(scheme + s.Listeners().HTTP)
	return url
}

// Listeners returns the addresses to listen on. Those that Listen leaves empty follow from the URL: they are on all
// interfaces if other machines can use it, and otherwise on loopback. Gossip stays off unless it is set.
func (s *Settings) Listeners() Addresses {
	url, host := s.canonicalURL(), loopback
	if url != "" && !nodeurl.IsLoopback(url) {
		host = ""
	} else if net.ParseIP(nodeurl.Host(url)) != nil {
		host = nodeurl.Host(url)
	}
	web := net.JoinHostPort(host, nodeurl.Port(url))
	if url == "" || s.BehindProxy { // the proxy has the URL's port
		web = net.JoinHostPort(loopback, httpPort)
	}
	return Addresses{
		HTTP:   cmp.Or(s.Listen.HTTP, web),
		Sync:   cmp.Or(s.Listen.Sync, net.JoinHostPort(host, syncPort)),
		Raft:   cmp.Or(s.Listen.Raft, net.JoinHostPort(host, raftPort)),
		Gossip: s.Listen.Gossip,
	}
}

// Advertised returns the addresses that other nodes connect to. Those that Advertise leaves empty are the listeners,
// with the URL's host in place of "all interfaces". Gossip needs an IP address, so it never uses the URL.
func (s *Settings) Advertised() PeerAddresses {
	listen, urlHost := s.Listeners(), nodeurl.Host(s.canonicalURL())
	reachable := func(addr string) string {
		host, port, _ := net.SplitHostPort(addr)
		if urlHost != "" && (host == "" || net.ParseIP(host).IsUnspecified()) {
			return net.JoinHostPort(urlHost, port)
		}
		return addr
	}
	return PeerAddresses{
		Sync:   cmp.Or(s.Advertise.Sync, reachable(listen.Sync)),
		Raft:   cmp.Or(s.Advertise.Raft, reachable(listen.Raft)),
		Gossip: cmp.Or(s.Advertise.Gossip, listen.Gossip),
	}
}

// RaftHostFromURL reports whether the advertised Raft address has its host from the URL. Raft then listens on all
// interfaces, so it also works under the host of an earlier URL.
func (s *Settings) RaftHostFromURL() bool {
	return s.Advertise.Raft == "" && s.Advertised().Raft != s.Listeners().Raft
}

// ACME configures the certificates of public names.
type ACME struct {
	// directory URL of the ACME server, by default that of Let's Encrypt; using it accepts its terms of service
	Directory string `yaml:"directory"`
}

// A TLSSource says where the certificate of the web listener comes from.
type TLSSource string

// The sources of a web certificate.
const (
	TLSNone      TLSSource = "none"       // plain HTTP, on loopback or behind a reverse proxy
	TLSFiles     TLSSource = "files"      // web_cert and web_key
	TLSACME      TLSSource = "acme"       // the URL has a public DNS name
	TLSClusterCA TLSSource = "cluster-ca" // the URL has an IP address or a private name
)

// TLSSource returns the source that the settings select. A loopback listener with a URL for other machines implies
// a reverse proxy on this machine.
func (s *Settings) TLSSource() TLSSource {
	switch url := s.canonicalURL(); {
	case s.WebCert != "":
		return TLSFiles
	case s.BehindProxy, !strings.HasPrefix(url, "https://"), s.listensOnLoopback() && !nodeurl.IsLoopback(url):
		return TLSNone
	case nodeurl.HasPublicName(url):
		return TLSACME
	}
	return TLSClusterCA
}

// ReverseProxyURL returns the canonical URL if a reverse proxy serves it, and otherwise "".
func (s *Settings) ReverseProxyURL() string {
	if url := s.canonicalURL(); s.BehindProxy || s.listensOnLoopback() && !nodeurl.IsLoopback(url) {
		return url
	}
	return ""
}

func (s *Settings) listensOnLoopback() bool {
	host, _, _ := net.SplitHostPort(s.Listeners().HTTP)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// validateWeb rejects an invalid URL, and settings that would send tokens and customer data over a network without TLS.
func (s *Settings) validateWeb() error {
	switch url, err := nodeurl.Parse(s.URL); {
	case s.URL != "" && err != nil:
		return err
	case s.ACME.Directory != "" && (!strings.HasPrefix(s.ACME.Directory, "https://") || nodeurl.Host(s.ACME.Directory) == ""):
		return Invalid("acme.directory", "%q is not an https URL, such as https://acme.example.com/directory", s.ACME.Directory)
	case (s.WebCert == "") != (s.WebKey == ""):
		return Invalid("web_cert", "web_cert and web_key must be set together")
	case s.WebCert != "" && strings.HasPrefix(url, "http://"):
		return Invalid("url", "%s cannot reach a node that has a web_cert: use https", url)
	case s.TLSSource() == TLSNone && !s.BehindProxy && !s.listensOnLoopback():
		return Invalid("listen.http", "%s is reachable from other machines but has no TLS: pass --url https://NAME to get a "+
			"certificate, --web-cert and --web-key to use your own, or --behind-proxy if a reverse proxy terminates TLS", s.Listen.HTTP)
	}
	return nil
}
