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

func grade(t *testing.T, list []Finding, check string) Grade {
	t.Helper()
	i := slices.IndexFunc(list, func(f Finding) bool { return strings.HasPrefix(f.Check, check) })
	if i < 0 {
		t.Fatalf("no finding about %s in %v", check, list)
	}
	if (list[i].Grade == Good) != (list[i].Remedy == "") {
		t.Errorf("%+v: a remedy is for what is not good", list[i])
	}
	return list[i].Grade
}

func TestExamine_APortAndALine(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	dir := t.TempDir()
	m := Machine{Dir: filepath.Join(dir, "later"), Listen: []string{taken.Addr().String()}, Masters: []string{taken.Addr().String()}, Dial: new(net.Dialer).DialContext}
	found := m.Examine(t.Context())
	if grade(t, found, "port") != Failure || grade(t, found, "line") != Good || grade(t, found, "disk space") == Failure {
		t.Errorf("a port that is taken and a line that works: %v", found)
	}
	m.Listen[0] = "127.0.0.1:0"
	m.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("no route to host") }
	if found = m.Examine(t.Context()); grade(t, found, "port") != Good || grade(t, found, "line") != Failure || Worst(found) != Failure {
		t.Errorf("a free port and no line: %v", found)
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) > 0 {
		t.Errorf("it left %v, %v", left, err)
	}
}

func TestPortsAndLines_UDPAndPeers(t *testing.T) {
	taken, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	m := Machine{Packets: []string{taken.LocalAddr().String()}, Masters: []string{"a:1"}, Peers: []string{"b:1", "a:1"},
		Dial: func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("no route to host") }}
	found := append(m.ports(t.Context()), m.lines(t.Context())...)
	if len(found) != 3 || grade(t, found, "UDP port") != Failure || grade(t, found, "line to a") != Failure || grade(t, found, "line to b") != Warning {
		t.Errorf("found %v", found)
	}
}

func TestFileSystem_NotInMemory(t *testing.T) {
	if _, err := os.Stat("/dev/shm"); err != nil {
		t.Skip("this machine has no file system in memory")
	}
	if f := fileSystem("/dev/shm"); f.Grade != Failure || !strings.Contains(f.Found, "memory") {
		t.Errorf("a node whose data is in memory: %+v", f)
	}
}

func TestCertificate_ByItsEnd(t *testing.T) {
	end := time.Date(2030, 1, 2, 0, 0, 0, 0, time.UTC)
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: end.AddDate(-1, 0, 0), NotAfter: end}
	der, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(t.TempDir(), "node.crt")
	if err := os.WriteFile(name, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
	for left, want := range map[time.Duration]Grade{400 * 24 * time.Hour: Failure, 90 * 24 * time.Hour: Good, 5 * 24 * time.Hour: Warning, -time.Hour: Failure} {
		if f := Certificate(name, end.Add(-left)); f.Grade != want {
			t.Errorf("%v before its end: %+v, want %s", left, f, want)
		}
	}
	if f := Certificate(t.TempDir(), end); f.Grade != Failure {
		t.Errorf("a directory: %+v", f)
	}
}
