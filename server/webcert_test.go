package server_test

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/test/certtest"
)

func TestWeb(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	roots := certtest.WriteWebCert(t, dir, 1)
	s := servertest.Settings(t)
	s.WebCert, s.WebKey = filepath.Join(dir, "web.crt"), filepath.Join(dir, "web.key")
	_, err := server.Init(t.Context(), server.InitOptions{Settings: s, Site: "hq"}, servertest.Env())
	must(t, err)
	n := servertest.Start(t, s)
	status := func(roots *x509.CertPool, maxVersion uint16) error {
		cl := &client.Client{BaseURL: "https://" + n.HTTPAddr(), Token: n.Client.Token, HTTP: &http.Client{Transport: &http.Transport{DisableKeepAlives: true,
			TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: "crm.example", MaxVersion: maxVersion}}}}
		var out api.Status
		return cl.Diagnostics().Status(t.Context(), &out)
	}
	must(t, status(roots, 0))
	if err := status(roots, tls.VersionTLS12); err == nil || !strings.Contains(err.Error(), "version") {
		t.Errorf("TLS 1.2: got %v, want a protocol version error", err)
	}
	must(t, n.Client.Diagnostics().Status(t.Context(), new(api.Status)))
	n.Client.BaseURL = "http://" + n.HTTPAddr()
	if err := n.Client.Diagnostics().Status(t.Context(), new(api.Status)); err == nil {
		t.Error("a request without TLS succeeded")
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
