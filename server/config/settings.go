package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/probe"
)

// Settings are what an admin chooses for a node. A YAML file has the same keys
// (configs/ has samples); a flag beats the environment, the environment beats
// the file, the file beats the default.
type Settings struct {
	Dir         string         `yaml:"dir"`          // the node's directory; default ./tradepost-data
	Listen      Addresses      `yaml:"listen"`       // where this node listens
	Advertise   Addresses      `yaml:"advertise"`    // where others reach it; empty: as in Listen
	Masters     []string       `yaml:"masters"`      // sync addresses of masters and relays to try beside those known from joining
	Relay       bool           `yaml:"relay"`        // a replica that serves others at its sync address
	Preset      string         `yaml:"preset"`       // Raft timing of a master: region (default) or wide
	RaftLog     string         `yaml:"raft_log"`     // Raft log store of a master: wal (default) or bbolt
	City        string         `yaml:"city"`         // shown beside the node
	Country     string         `yaml:"country"`      // ISO 3166 code, beside the city
	LogLevel    string         `yaml:"log_level"`    // debug, info (default), warn, error
	LogFormat   string         `yaml:"log_format"`   // text (default) or json
	OpenMetrics bool           `yaml:"open_metrics"` // serve /metrics without a token
	Traces      Traces         `yaml:"traces"`       // where OpenTelemetry traces go
	WebCert     string         `yaml:"web_cert"`     // PEM file with the certificate of the HTTP port; it and WebKey are read again when they change
	WebKey      string         `yaml:"web_key"`      // PEM file with its private key
	WebProxy    bool           `yaml:"web_proxy"`    // serve HTTP without TLS also to other machines, because a proxy in front has it
	WebProxies  []string       `yaml:"web_proxies"`  // addresses or networks of proxies on other machines, which are believed for whom they ask
	EgressAllow []string       `yaml:"egress_allow"` // private networks that the node may call for what settings and data name, as 10.2.0.0/16
	AuditMB     int            `yaml:"audit_mb"`     // what the record of who saw and did what may take, before its oldest entries go; default 4096, 0: all are kept
	Watch       anomaly.Policy `yaml:"watch"`        // how many different records somebody may see in an hour
	Load        int            `yaml:"load"`         // records a second that the node looks at for one user, connector or address, over a minute; default 50000, 0: no limit
	FileMB      int            `yaml:"file_mb"`      // the longest file that people may attach to a record here; default 10
	Scrub       Scrub          `yaml:"scrub"`        // background verification of the node's files
	WAN         probe.Settings `yaml:"wan"`          // measuring the lines to other nodes, and where clients are
	SignIn      SignIn         `yaml:"sign_in"`      // of people
	Company     Company        `yaml:"company"`      // whom the cluster belongs to
	WebAddress  string         `yaml:"web_address"`  // as people reach this node in a browser, https://lisbon.example.com; links in letters begin with it
	Mail        mail.Settings  `yaml:"mail"`         // by which server the node writes to people

	Backup backup.Settings `yaml:"backup"` // of a master: where to, for whom, how often
}

// Scrub says how the node verifies its files in the background. It reads a little
// at a time and waits while the node is busy.
type Scrub struct {
	Every       time.Duration `yaml:"every"`         // a round over each file takes so long; default 24h, 0s switches it off
	MBPerSecond int           `yaml:"mb_per_second"` // at most, of each file; default 4
}

// Addresses are host:port pairs. An empty Gossip switches gossip off.
type Addresses struct {
	Sync   string `yaml:"sync"`   // masters and relays: replicas connect here, at masters joining nodes too
	Raft   string `yaml:"raft"`   // masters: among each other
	HTTP   string `yaml:"http"`   // people, programs, Prometheus
	Gossip string `yaml:"gossip"` // discovery, UDP and TCP
}

// Default returns the settings that apply where no file, environment variable or flag says otherwise.
func Default() Settings {
	return Settings{
		Dir: "tradepost-data", Preset: "region", RaftLog: "wal", LogLevel: "info", LogFormat: "text", Backup: backup.DefaultSettings(), Traces: Traces{Sample: 0.01},
		Listen: Addresses{Sync: "127.0.0.1:7400", Raft: "127.0.0.1:7401", HTTP: "127.0.0.1:8400"},
		Scrub:  Scrub{Every: 24 * time.Hour, MBPerSecond: 4}, AuditMB: 4096, Load: 50_000, FileMB: 10, Watch: anomaly.DefaultPolicy(),
		SignIn: SignIn{Idle: 30 * time.Minute, Most: 12 * time.Hour}, Company: Company{Name: "Tradepost"}, WAN: probe.Settings{Every: probe.DefaultEvery},
	}
}

// Invalid returns an error of code invalid for the setting named item.
func Invalid(item, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Op: "read settings", Item: item, Message: fmt.Sprintf(format, args...)}
}

// LoadFile lays the keys of a YAML file over s. An unknown key, a wrong type or
// a second document is an error that names the file and line.
func (s *Settings) LoadFile(path string) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return Invalid(path, "the file cannot be read: %v", err)
	}
	d := yaml.NewDecoder(bytes.NewReader(b))
	d.KnownFields(true)
	if err := d.Decode(s); err != nil && !errors.Is(err, io.EOF) {
		return Invalid(path, "%s", yamlReason(err))
	}
	if err := d.Decode(new(Settings)); !errors.Is(err, io.EOF) {
		return Invalid(path, "the file holds more than one document")
	}
	return nil
}

// unknownKey matches how the decoder complains of a key, which names Go's types.
var unknownKey = regexp.MustCompile(`field (\S+) not found in type \S+`)

// yamlReason says in one line what is wrong, beginning with the line.
func yamlReason(err error) string {
	text := strings.TrimPrefix(err.Error(), "yaml: ")
	if e := new(yaml.TypeError); errors.As(err, &e) {
		text = strings.Join(e.Errors, "; ")
	}
	if !strings.HasPrefix(text, "line ") {
		text = "line 1: " + text // the decoder leaves the first line's number out
	}
	return unknownKey.ReplaceAllString(text, "there is no setting $1")
}

// environment lists the variables that LoadEnv reads.
func (s *Settings) environment() map[string]*string {
	return map[string]*string{
		"TRADEPOST_DIR": &s.Dir, "TRADEPOST_CITY": &s.City, "TRADEPOST_PRESET": &s.Preset, "TRADEPOST_RAFT_LOG": &s.RaftLog,
		"TRADEPOST_LOG_LEVEL": &s.LogLevel, "TRADEPOST_LOG_FORMAT": &s.LogFormat, "TRADEPOST_TRACES_ENDPOINT": &s.Traces.Endpoint,
		"TRADEPOST_WEB_CERT": &s.WebCert, "TRADEPOST_WEB_KEY": &s.WebKey,
		"TRADEPOST_LISTEN_SYNC": &s.Listen.Sync, "TRADEPOST_LISTEN_RAFT": &s.Listen.Raft,
		"TRADEPOST_LISTEN_HTTP": &s.Listen.HTTP, "TRADEPOST_LISTEN_GOSSIP": &s.Listen.Gossip,
		"TRADEPOST_ADVERTISE_SYNC": &s.Advertise.Sync, "TRADEPOST_ADVERTISE_RAFT": &s.Advertise.Raft,
		"TRADEPOST_ADVERTISE_HTTP": &s.Advertise.HTTP, "TRADEPOST_ADVERTISE_GOSSIP": &s.Advertise.Gossip,
	}
}

// LoadEnv lays the TRADEPOST_ variables over s.
func (s *Settings) LoadEnv(lookup func(string) (string, bool)) {
	for name, into := range s.environment() {
		if v, ok := lookup(name); ok {
			*into = v
		}
	}
}

// minAuditMB is some segments of the log, of which whole ones are taken away.
const minAuditMB = 64

// Bounds of Load. With less a clerk would have to wait.
const (
	minLoad = 5_000
	maxLoad = 10_000_000

	maxFileMB = 100
)

// Validate checks what does not depend on the node's role.
func (s *Settings) Validate() error {
	if s.Dir == "" {
		return Invalid("dir", "name a directory for the node's data")
	}
	if !slices.Contains([]string{"region", "wide"}, s.Preset) {
		return Invalid("preset", "%q is not region or wide", s.Preset)
	}
	if !slices.Contains([]string{"wal", "bbolt", "memory"}, s.RaftLog) {
		return Invalid("raft_log", "%q is not wal or bbolt", s.RaftLog)
	}
	if !slices.Contains([]string{"debug", "info", "warn", "error"}, s.LogLevel) {
		return Invalid("log_level", "%q is not debug, info, warn or error", s.LogLevel)
	}
	if !slices.Contains([]string{"text", "json"}, s.LogFormat) {
		return Invalid("log_format", "%q is not text or json", s.LogFormat)
	}
	if err := s.WAN.Validate(); err != nil {
		return Invalid("wan", "%v", err)
	}
	if s.AuditMB < 0 || s.AuditMB > 0 && s.AuditMB < minAuditMB {
		return Invalid("audit_mb", "%d is not %d or more, or 0 to keep all", s.AuditMB, minAuditMB)
	}
	if w := s.Watch; min(w.Records, w.Exports, w.Connectors) < 0 {
		return Invalid("watch", "a quota is a number of records an hour, or 0 for no watch")
	}
	if s.Load < 0 || s.Load > 0 && s.Load < minLoad || s.Load > maxLoad {
		return Invalid("load", "%d is not from %d to %d records a second, or 0 for no limit", s.Load, minLoad, maxLoad)
	}
	if s.FileMB < 1 || s.FileMB > maxFileMB {
		return Invalid("file_mb", "%d is not from 1 to %d: every node that holds the record keeps the file, and a slow line carries 1 MB in a minute", s.FileMB, maxFileMB)
	}
	if s.Scrub.Every < 0 || s.Scrub.Every > 0 && s.Scrub.Every < time.Minute {
		return Invalid("scrub.every", "%v is not 1m or more, or 0s for no scrub", s.Scrub.Every)
	}
	if s.Scrub.Every > 0 && s.Scrub.MBPerSecond < 1 {
		return Invalid("scrub.mb_per_second", "%d is not 1 or more", s.Scrub.MBPerSecond)
	}
	for item, list := range map[string][]string{"egress_allow": s.EgressAllow, "web_proxies": s.WebProxies} {
		for _, text := range list {
			if _, err := access.ParseRange(text); err != nil {
				return Invalid(item, "%q is no address, and no network such as 10.2.0.0/16", text)
			}
		}
	}
	for _, judge := range []func() error{s.SignIn.validate, s.Traces.validate, s.validateAddresses, s.validateWeb, s.validateMail, s.validateBackup} {
		if err := judge(); err != nil {
			return err
		}
	}
	return nil
}

// validateWeb refuses to send people's tokens and customers' data over a network in clear.
func (s *Settings) validateWeb() error {
	if (s.WebCert == "") != (s.WebKey == "") {
		return Invalid("web_cert", "web_cert and web_key go together: name both files, or none")
	}
	host, _, _ := net.SplitHostPort(s.Listen.HTTP)
	ip, err := netip.ParseAddr(host)
	if s.WebCert != "" || s.WebProxy || host == "localhost" || err == nil && ip.IsLoopback() {
		return nil
	}
	return Invalid("listen.http", "%s can be reached from other machines, and what is served there is read by anybody on the way: name a certificate with --web-cert and --web-key, "+
		"say --web-proxy if a proxy in front has TLS, or listen at 127.0.0.1", s.Listen.HTTP)
}

func (s *Settings) validateAddresses() error {
	if s.Listen.HTTP == "" {
		return Invalid("listen.http", "every node serves HTTP: give an address such as 127.0.0.1:8400")
	}
	for name, a := range map[string]string{
		"listen.sync": s.Listen.Sync, "listen.raft": s.Listen.Raft, "listen.http": s.Listen.HTTP, "listen.gossip": s.Listen.Gossip,
		"advertise.sync": s.Advertise.Sync, "advertise.raft": s.Advertise.Raft, "advertise.http": s.Advertise.HTTP, "advertise.gossip": s.Advertise.Gossip,
	} {
		_, port, err := net.SplitHostPort(a)
		if a == "" {
			continue
		}
		if err != nil {
			return Invalid(name, "%q is not host:port: %v", a, err)
		}
		if _, err := net.LookupPort("tcp", port); err != nil {
			return Invalid(name, "%q has no port from 0 to 65535", a)
		}
	}
	return nil
}

// Advertised returns the address others use, given what is listened on.
func Advertised(advertise, listen string) string {
	if advertise != "" {
		return advertise
	}
	return listen
}

// Prefixes returns networks that were validated.
func Prefixes(texts []string) (out []netip.Prefix) {
	for _, text := range texts {
		p, err := access.ParseRange(text)
		if err != nil {
			panic("network " + text + " was validated") // by Settings.Validate
		}
		out = append(out, p)
	}
	return out
}

// DataPath is the path of what is not about the node itself, but about those whom it serves.
func (s *Settings) DataPath(parts ...string) string {
	return filepath.Join(append([]string{fscrypt.Within(s.Dir)}, parts...)...)
}

// Path joins parts to the data directory.
func (s *Settings) Path(parts ...string) string {
	return filepath.Join(append([]string{s.Dir}, parts...)...)
}

func (s *Settings) validateBackup() error {
	if err := s.Backup.Validate(); err != nil {
		return Invalid("backup", "%v", err)
	}
	return nil
}
