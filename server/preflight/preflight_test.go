package preflight

import (
	"context"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func severityOf(t *testing.T, list []Finding, check string) Severity {
	t.Helper()
	i := slices.IndexFunc(list, func(f Finding) bool { return strings.HasPrefix(f.Check, check) })
	if i < 0 {
		t.Fatalf("no finding about %s in %v", check, list)
	}
	if (list[i].Severity == Good) != (list[i].Remedy == "") {
		t.Errorf("%+v: want a remedy if and only if the check did not pass", list[i])
	}
	return list[i].Severity
}

func TestCheck_PortAndLink(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	dir := t.TempDir()
	m := Machine{
		Dir:     filepath.Join(dir, "later"),
		Listen:  []string{listener.Addr().String()},
		Masters: []string{listener.Addr().String()},
		Dial:    func(_ context.Context, addr string) (net.Conn, error) { return net.Dial("tcp", addr) },
	}
	findings := m.Check(t.Context())
	if severityOf(t, findings, "port") != Failure || severityOf(t, findings, "link") != Good || severityOf(t, findings, "disk space") == Failure {
		t.Errorf("port in use and reachable master: %v", findings)
	}
	m.Listen[0] = "127.0.0.1:0"
	m.Dial = func(context.Context, string) (net.Conn, error) { return nil, errors.New("no route to host") }
	findings = m.Check(t.Context())
	port, link := severityOf(t, findings, "port"), severityOf(t, findings, "link")
	if port != Good || link != Failure || WorstSeverity(findings) != Failure {
		t.Errorf("free port and unreachable master: %v", findings)
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) > 0 {
		t.Errorf("the checks left files behind: %v, %v", left, err)
	}
}

func TestPortsAndLinks_UDPAndPeers(t *testing.T) {
	listener, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	m := Machine{ListenUDP: []string{listener.LocalAddr().String()}, Masters: []string{"a:1"}, Peers: []string{"b:1", "a:1"},
		Dial: func(context.Context, string) (net.Conn, error) { return nil, errors.New("no route to host") }}
	findings := append(m.checkPorts(t.Context()), m.checkLinks(t.Context())...)
	if len(findings) != 3 || severityOf(t, findings, "UDP port") != Failure ||
		severityOf(t, findings, "link to a") != Failure || severityOf(t, findings, "link to b") != Warning {
		t.Errorf("got findings %v, want failures for the UDP port and the master, and a warning for the peer", findings)
	}
}

func TestFileSystem_NotInMemory(t *testing.T) {
	if _, err := os.Stat("/dev/shm"); err != nil {
		t.Skip("this machine has no in-memory file system")
	}
	if f := checkFileSystem("/dev/shm"); f.Severity != Failure || !strings.Contains(f.Detail, "memory") {
		t.Errorf("data directory in memory: got %+v, want a failure", f)
	}
}

func TestCertificate_SeverityByExpiry(t *testing.T) {
	expiresAt := time.Date(2030, 1, 2, 0, 0, 0, 0, time.UTC)
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: expiresAt.AddDate(-1, 0, 0), NotAfter: expiresAt}
	der, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(t.TempDir(), "node.crt")
	if err := os.WriteFile(name, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
	for left, want := range map[time.Duration]Severity{
		400 * 24 * time.Hour: Failure,
		90 * 24 * time.Hour:  Good,
		5 * 24 * time.Hour:   Warning,
		-time.Hour:           Failure,
	} {
		if f := CheckCertificate(name, expiresAt.Add(-left)); f.Severity != want {
			t.Errorf("%v before expiry: %+v, want %s", left, f, want)
		}
	}
	if f := CheckCertificate(t.TempDir(), expiresAt); f.Severity != Failure {
		t.Errorf("directory instead of a file: got %+v, want a failure", f)
	}
}
