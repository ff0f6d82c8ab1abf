package config_test

import (
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
)

// Every sample configuration loads and is valid.
func TestSettings_Samples(t *testing.T) {
	files, err := filepath.Glob("../../configs/*.yaml")
	if err != nil || len(files) < 2 {
		t.Fatalf("got sample files %v, %v, want at least 2", files, err)
	}
	for _, f := range files {
		s := config.Default()
		if err := s.LoadFile(f); err != nil {
			t.Errorf("%s: %v", f, err)
		}
		if err := s.Validate(); err != nil {
			t.Errorf("%s: %v", f, err)
		}
	}
}

func TestSettings_BadInput(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"UnknownKey":   {"dirr: x\n", "line 1: unknown setting dirr"},
		"WrongType":    {"dir: x\nlisten: 7\n", "line 2"},
		"Tabs":         {"dir:\tx\n\tb: 2\n", "line 2"},
		"NestedKey":    {"dir: x\nlisten:\n  synk: a:1\n", "line 3: unknown setting synk"},
		"Syntax":       {"listen: {sync: [}\n", "line 1: did not find"},
		"TwoDocuments": {"dir: x\n---\ndir: y\n", "more than one document"},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "settings.yaml")
			if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
				t.Fatal(err)
			}
			s := config.Default()
			err := s.LoadFile(path)
			if crm.CodeOf(err) != crm.CodeInvalid || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), path) {
				t.Fatalf("got %v, want %q and the file's name", err, c.want)
			}
		})
	}
	for item, edit := range map[string]func(*config.Settings){
		"dir":               func(s *config.Settings) { s.Dir = "" },
		"log_level":         func(s *config.Settings) { s.LogLevel = "loud" },
		"log_format":        func(s *config.Settings) { s.LogFormat = "xml" },
		"listen.http":       func(s *config.Settings) { s.Listen.HTTP = "nowhere" },
		"advertise.raft":    func(s *config.Settings) { s.Advertise.Raft = "a:b:c" },
		"listen.sync":       func(s *config.Settings) { s.Listen.Sync = "127.0.0.1:99999" },
		"listen.raft":       func(s *config.Settings) { s.Listen.Raft = "127.0.0.1:-1" },
		"mcp_writers":       func(s *config.Settings) { s.MCPWriters = []string{"*"} },
		"trusted_proxies":   func(s *config.Settings) { s.TrustedProxies = []string{"proxy.example"} },
		"egress_allow":      func(s *config.Settings) { s.EgressAllow = []string{"lan"} },
		"rate_limit":        func(s *config.Settings) { s.RateLimit = 5 },
		"url":               func(s *config.Settings) { s.URL = "lisbon.example.com" },
		"host.mail: server": func(s *config.Settings) { s.URL, s.Host.Mail.Server = "https://a", "mail" },
		"tpm":               func(s *config.Settings) { s.TPM = "no" },
		"audit_mb":          func(s *config.Settings) { s.AuditMB = 5 },
		"file_mb":           func(s *config.Settings) { s.FileMB = 5000 },
	} {
		s := config.Default()
		edit(&s)
		if err := s.Validate(); err == nil || !strings.Contains(err.Error(), item) {
			t.Errorf("invalid %s: got %v, want an error that names the setting", item, err)
		}
	}
}

func TestSettings_Precedence(t *testing.T) {
	path := filepath.Join(t.TempDir(), "settings.yaml")
	if err := os.WriteFile(path, []byte("city: Oslo\nfile_mb: 7\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := config.Default()
	if err := s.LoadFile(path); err != nil {
		t.Fatal(err)
	}
	s.LoadEnv(func(name string) (string, bool) { return "Bergen", name == "TRADEPOST_CITY" })
	if s.City != "Bergen" || s.FileMB != 7 || s.LogFormat != "text" {
		t.Fatalf("environment over file over default: %+v", s)
	}
}

func TestTraces_Refused(t *testing.T) {
	for _, bad := range []config.Traces{
		{Sample: 10}, {Sample: -1}, {Sample: math.NaN()},
		{Endpoint: "collector:4318"}, {Endpoint: "grpc://collector:4317"}, {Endpoint: "https://ana:secret@collector"},
	} {
		s := config.Default()
		s.Traces = bad
		if err := s.Validate(); err == nil || !strings.Contains(err.Error(), "traces.") || strings.Contains(err.Error(), "secret") {
			t.Errorf("%+v: got %v, want a traces error that does not reveal the secret", bad, err)
		}
	}
}
