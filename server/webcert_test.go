package server

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/config"
)

// writeWebCert writes a self-signed certificate for crm.example to web.crt and web.key.
func writeWebCert(t *testing.T, dir string, serial int64) *x509.CertPool {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{
		SerialNumber:          big.NewInt(serial),
		NotBefore:             time.Now().Add(-time.Hour),
		NotAfter:              time.Now().Add(time.Hour),
		DNSNames:              []string{"crm.example"},
		IsCA:                  true,
		BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	must(t, err)
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "web.crt"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "web.key"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}), 0o600))
	cert, err := x509.ParseCertificate(der)
	must(t, err)
	pool := x509.NewCertPool()
	pool.AddCert(cert)
	return pool
}

func TestWeb(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	roots := writeWebCert(t, dir, 1)
	s := newTestSettings(t, filepath.Join(dir, "hq"))
	s.WebCert, s.WebKey = filepath.Join(dir, "web.crt"), filepath.Join(dir, "web.key")
	_, err := Init(t.Context(), InitOptions{Settings: s, Site: "hq"}, testEnv)
	must(t, err)
	n := startNode(t, s)
	status := func(roots *x509.CertPool, maxVersion uint16) error {
		cl := &client.Client{BaseURL: "https://" + n.HTTPAddr(), Token: n.api.Token, HTTP: &http.Client{Transport: &http.Transport{DisableKeepAlives: true,
			TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: "crm.example", MaxVersion: maxVersion}}}}
		var out api.Status
		return cl.Diagnostics().Status(t.Context(), &out)
	}
	must(t, status(roots, 0))
	if err := status(roots, tls.VersionTLS12); err == nil || !strings.Contains(err.Error(), "version") {
		t.Errorf("TLS 1.2: got %v, want a protocol version error", err)
	}
	if err := n.api.Diagnostics().Status(t.Context(), new(api.Status)); err == nil {
		t.Error("a request without TLS succeeded")
	}
}

func TestWeb_NewCertificate(t *testing.T) {
	dir := t.TempDir()
	writeWebCert(t, dir, 1)
	c := &webCert{certFile: filepath.Join(dir, "web.crt"), keyFile: filepath.Join(dir, "web.key"), log: testEnv.Logger}
	must(t, c.load())
	serial := func() int64 {
		c.checkedAt = time.Time{}
		loaded, err := c.getCertificate(nil)
		must(t, err)
		return loaded.Leaf.SerialNumber.Int64()
	}
	writeWebCert(t, dir, 2222)
	if got := serial(); got != 2222 {
		t.Errorf("got serial number %d, want 2222", got)
	}
	must(t, os.WriteFile(c.certFile, []byte("half a certif"), 0o600))
	if got := serial(); got != 2222 {
		t.Errorf("with a corrupt certificate file: got serial number %d, want 2222", got)
	}
	must(t, os.Remove(c.keyFile))
	if got := serial(); got != 2222 {
		t.Errorf("with a missing key file: got serial number %d, want 2222", got)
	}
}

func TestSettings_Web(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(*config.Settings)
		ok   bool
	}{
		"loopback":           {func(s *config.Settings) { s.Listen.HTTP = "[::1]:8400" }, true},
		"all interfaces":     {func(s *config.Settings) { s.Listen.HTTP = ":8400" }, false},
		"another address":    {func(s *config.Settings) { s.Listen.HTTP = "10.1.2.3:8400" }, false},
		"behind a proxy":     {func(s *config.Settings) { s.Listen.HTTP, s.BehindProxy = ":8400", true }, true},
		"with a certificate": {func(s *config.Settings) { s.Listen.HTTP, s.WebCert, s.WebKey = ":8400", "a", "b" }, true},
		"without the key":    {func(s *config.Settings) { s.WebCert = "a" }, false},
	} {
		s := config.Default()
		c.edit(&s)
		if err := s.Validate(); (err == nil) != c.ok {
			t.Errorf("%s: Validate() = %v, want valid: %t", name, err, c.ok)
		}
	}
}
