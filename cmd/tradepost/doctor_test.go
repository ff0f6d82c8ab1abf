package main

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/server/preflight"
)

func severityOf(findings []preflight.Finding, check string) preflight.Severity {
	if i := slices.IndexFunc(findings, func(f preflight.Finding) bool { return f.Check == check }); i >= 0 {
		return findings[i].Severity
	}
	return ""
}

// runChecks runs doctor with the given config and returns the findings. It ignores the exit
// code, which depends on the machine.
func runChecks(t *testing.T, settings string) []preflight.Finding {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "tradepost.yaml")
	must(t, os.WriteFile(file, []byte(settings), 0o600))
	var findings cli.Listing[preflight.Finding]
	must(t, json.Unmarshal([]byte(tradepost(t, nil, "", "doctor", "--config", file, "--dir", dir, "-o", "json").stdout), &findings))
	return findings.Items
}

func TestDoctor_UnreadableKey(t *testing.T) {
	t.Parallel()
	findings := runChecks(t, "listen: {http: '127.0.0.1:0', sync: '127.0.0.1:0', raft: '127.0.0.1:0'}\nweb_cert: gone.crt\nweb_key: gone.key")
	if severityOf(findings, "settings") != preflight.Failure {
		t.Errorf("got findings %+v, want the settings check to fail", findings)
	}
}

func TestDoctor_ReverseProxy(t *testing.T) {
	t.Parallel()
	proxyWith := func(status int) string {
		proxy := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		t.Cleanup(proxy.Close)
		return proxy.Listener.Addr().String()
	}
	for addr, want := range map[string]preflight.Severity{
		proxyWith(200): preflight.Good, proxyWith(502): preflight.Warning, "127.0.0.1:1": preflight.Warning,
	} {
		findings := runChecks(t, "listen: {http: '127.0.0.1:0', sync: '127.0.0.1:0', raft: '127.0.0.1:0'}\nbehind_proxy: true\nurl: https://"+addr)
		if severityOf(findings, "reverse proxy") != want {
			t.Errorf("got findings %+v, want the proxy check to be %s", findings, want)
		}
	}
}

// The packaged config suggests this setup: listening on all interfaces, with a certificate for a host
// name.
func TestDoctor_ReachesANodeWithACertificate(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"health": "healthy"}`) }))
	defer server.Close()
	cert := filepath.Join(t.TempDir(), "web.crt")
	must(t, os.WriteFile(cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	findings := runChecks(t, fmt.Sprintf("listen: {http: ':%d'}\nweb_cert: %s\nweb_key: %[2]s", server.Listener.Addr().(*net.TCPAddr).Port, cert))
	if !strings.Contains(fmt.Sprint(findings), "is healthy") {
		t.Errorf("got findings %+v, want the node check to pass", findings)
	}
}
