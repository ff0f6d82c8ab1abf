package cli

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"strings"

	"github.com/tradepost-crm/tradepost/app/webca"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
	"github.com/tradepost-crm/tradepost/internal/dirowner"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/webcert"
)

// newTransport returns the transport to t and to the other nodes of its cluster. It trusts the system's CAs, and the
// CA file. Without one, it trusts the local node's web CA only for that node or with its token, because anyone may have
// created the directory.
func newTransport(c *Env, t target, local config.Settings) (_ http.RoundTripper, err error) {
	readLocal := func(path string) ([]byte, error) { return dirowner.ReadFile(local.Dir, path) }
	readAsOwner := func(path string) ([]byte, error) {
		return dirowner.With(dirowner.Owner(local.Dir), func() ([]byte, error) { return c.ReadFile(path) })
	}
	var remote *http.Transport
	if t.caFile != "" {
		if remote, err = caTransport(c.ReadFile, t.caFile); err != nil {
			return nil, err
		}
	} else if t.isLocal || t.hasTokenOf(local) {
		remote, _ = caTransport(readLocal, webcert.CAFile(local.Dir)) // not every cluster has one
	}
	selected := &http.Transport{DisableKeepAlives: true}
	r := router{url: t.addr, selected: selected, others: http.DefaultTransport}
	if remote != nil {
		remote.DisableKeepAlives = true
		r.others, selected.TLSClientConfig = remote, remote.TLSClientConfig
	}
	switch {
	case t.isLocal && local.TLSSource() != config.TLSNone:
		selected.DialContext = dialOnly(localAddr(local))
		if text, err := readLocal(webcert.LocalFile(local.Dir)); err == nil {
			selected.TLSClientConfig = webcert.LocalTLS(text)
		} else if own, err := caTransport(readAsOwner, local.WebCert); err == nil { // the user may not read the data directory
			selected.TLSClientConfig = own.TLSClientConfig
		}
	case strings.HasSuffix(nodeurl.Host(t.addr), ".localhost"): // many system resolvers do not know these (RFC 6761)
		selected.DialContext = dialOnly(net.JoinHostPort("localhost", nodeurl.Port(t.addr)))
	default:
		return r.others, nil
	}
	return r, nil
}

// caTransport returns a transport that also trusts the certificates in a PEM file.
func caTransport(read func(string) ([]byte, error), file string) (*http.Transport, error) {
	text, err := read(file)
	if err != nil {
		return nil, UsageError("--ca-file", "%s: %s", file, ErrorCause(err))
	}
	transport, err := client.TransportWithCA(text)
	if err != nil {
		return nil, UsageError("--ca-file", "%s: %s", file, ErrorCause(err))
	}
	return transport, nil
}

func dialOnly(addr string) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
}

// A router uses a separate transport for the node at url.
type router struct {
	url              string
	selected, others http.RoundTripper
}

func (r router) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.URL.Scheme+"://"+request.URL.Host == r.url {
		return r.selected.RoundTrip(request)
	}
	return r.others.RoundTrip(request)
}

// certificateHint returns the fix for a server certificate that was refused, or "" for any other error.
func certificateHint(err error) string {
	refused, ok := errors.AsType[*tls.CertificateVerificationError](err)
	if !ok {
		return ""
	}
	name, wrongName := errors.AsType[x509.HostnameError](err)
	invalid, _ := errors.AsType[x509.CertificateInvalidError](err)
	isLocalCert := refused.UnverifiedCertificates[0].VerifyHostname(webcert.LocalName) == nil
	switch {
	case isLocalCert && wrongName:
		return "the node has no certificate for this name yet; run `tradepost status` on its machine to see why"
	case isLocalCert || name.Host == webcert.LocalName:
		return "another server is using the port of this machine's node; stop it, or select it with --addr"
	case wrongName:
		return "use the node's own URL as --addr; `tradepost node list` shows it"
	case invalid.Reason == x509.Expired:
		return "check this machine's clock; if it is right, run `tradepost status` on the node's machine"
	}
	return "download the cluster's web CA from " + webca.FilePath + " at a master, or get your own CA's certificate, " +
		"and pass it with --ca-file; `tradepost context add` saves that flag"
}
