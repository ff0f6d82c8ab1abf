package servertest

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"os"
	"testing"

	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/webcert"
)

// WithHTTPS gives a node an https URL with the host, for which it gets its own certificate. It still listens only on
// loopback, cannot open port 80, and reaches no ACME server.
func WithHTTPS(host string) Option {
	return func(s *config.Settings, env *config.Env) {
		_, port, _ := net.SplitHostPort(s.Listen.HTTP)
		s.URL, s.Listen.HTTP, s.ACME.Directory = "https://"+net.JoinHostPort(host, port), ":"+port, "https://127.0.0.1:1/dir"
		env.ListenHTTP = func(addr string) (net.Listener, error) {
			if addr != ":"+port {
				return nil, os.ErrPermission
			}
			return net.Listen("tcp", "127.0.0.1"+addr)
		}
	}
}

// HTTPSClient returns a client that verifies the node or host in dir as the CLI on its machine does.
func HTTPSClient(t testing.TB, dir string) *http.Client {
	t.Helper()
	cert, err := os.ReadFile(webcert.LocalFile(dir))
	Must(t, err)
	return &http.Client{Transport: &http.Transport{TLSClientConfig: webcert.LocalTLS(cert)}}
}

// Handshake returns the certificate of the server at addr, if c accepts it.
func Handshake(addr string, c *tls.Config) (*x509.Certificate, error) {
	conn, err := tls.Dial("tcp", addr, c)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0], nil
}
