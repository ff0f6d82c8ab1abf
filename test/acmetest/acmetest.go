// Package acmetest runs Pebble, the ACME test server of Let's Encrypt, with its own DNS server.
package acmetest

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/test/certtest"
	"github.com/tradepost-crm/tradepost/test/testport"
)

// Config says where Pebble runs. The zero value is the loopback interface.
type Config struct {
	IP                string // Pebble's address
	TLSPort, HTTPPort string // at which it validates names; by default 443 and 80
	// Prefix is put before each command, such as "ip netns exec NAME". Dial must then connect from that namespace.
	Prefix []string
	Dial   func(ctx context.Context, network, addr string) (net.Conn, error)
}

// A Server is a running Pebble.
type Server struct {
	Directory string         // the value for acme.directory
	Roots     *x509.CertPool // verify Pebble itself and the certificates that it issues
	RootsFile string         // the same, for SSL_CERT_FILE
	CA        []byte         // the PEM root of the certificates that it issues, for a browser

	http   http.Client
	dnsURL string
}

// Start runs Pebble until the test ends. No name resolves before [Server.AddName]. It skips the test under -short, or
// if Pebble is not installed.
func Start(t *testing.T, c Config) *Server {
	t.Helper()
	if _, err := exec.LookPath("pebble"); err != nil || testing.Short() {
		t.Skip("needs pebble, and does not run with -short")
	}
	dir, ip := t.TempDir(), cmp.Or(c.IP, "127.0.0.1")
	addr := func() string { return strings.Replace(testport.Reserve(t), "127.0.0.1", ip, 1) }
	acme, admin, dns, dnsAdmin := addr(), addr(), addr(), addr()
	s := &Server{Directory: "https://" + acme + "/dir", RootsFile: filepath.Join(dir, "roots.pem"), dnsURL: "http://" + dnsAdmin}
	s.Roots = certtest.WriteWebCert(t, dir, 1, net.ParseIP(ip))
	settings, err := json.Marshal(map[string]any{"pebble": map[string]any{
		"listenAddress": acme, "managementListenAddress": admin, "certificate": "web.crt", "privateKey": "web.key",
		"tlsPort": json.Number(cmp.Or(c.TLSPort, "443")), "httpPort": json.Number(cmp.Or(c.HTTPPort, "80")),
		"certificateValidityPeriod": 90 * 24 * 60 * 60,
	}})
	servertest.Must(t, errors.Join(err, os.WriteFile(filepath.Join(dir, "pebble.json"), settings, 0o600)))
	c.run(t, dir, "pebble-challtestsrv", "-dns01", dns, "-management", dnsAdmin,
		"-defaultIPv4=", "-defaultIPv6=", "-http01=", "-https01=", "-tlsalpn01=")
	c.run(t, dir, "pebble", "-config", "pebble.json", "-dnsserver", dns)

	own, err := os.ReadFile(filepath.Join(dir, "web.crt"))
	servertest.Must(t, err)
	transport, err := client.TransportWithCA(own)
	servertest.Must(t, err)
	transport.Proxy, transport.DialContext, transport.DisableKeepAlives = nil, c.Dial, true
	s.http.Transport = transport
	servertest.Eventually(t, func() error {
		_, acmeErr := s.send(t, "GET", s.Directory, "")
		_, dnsErr := s.send(t, "POST", s.dnsURL+"/clear-a", `{"host": "example.com"}`)
		s.CA, err = s.send(t, "GET", "https://"+admin+"/roots/0", "")
		return errors.Join(err, acmeErr, dnsErr)
	})
	s.Roots.AppendCertsFromPEM(s.CA)
	servertest.Must(t, os.WriteFile(s.RootsFile, slices.Concat(s.CA, own), 0o644))
	return s
}

func (c Config) run(t *testing.T, dir string, args ...string) {
	t.Helper()
	args = slices.Concat(c.Prefix, args)
	var output strings.Builder
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &output, &output
	cmd.Env = append(os.Environ(), "PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0", "PEBBLE_AUTHZREUSE=0")
	servertest.Must(t, cmd.Start())
	t.Cleanup(func() {
		if err := cmd.Wait(); t.Failed() {
			t.Logf("%v: %v\n%s", args, err, &output)
		}
	})
}

// AddName makes Pebble resolve a name to an IPv4 address.
func (s *Server) AddName(t *testing.T, name, ip string) {
	t.Helper()
	_, err := s.send(t, "POST", s.dnsURL+"/add-a", fmt.Sprintf(`{"host": %q, "addresses": [%q]}`, name, ip))
	servertest.Must(t, err)
}

func (s *Server) send(t *testing.T, method, url, body string) ([]byte, error) {
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	servertest.Must(t, err)
	resp, err := s.http.Do(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", url, resp.Status)
	}
	return io.ReadAll(resp.Body)
}
