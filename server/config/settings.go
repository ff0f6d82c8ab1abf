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

// Settings is the configuration of a node. The YAML file uses the same keys (see configs/ for samples). In
// order of precedence, values come from flags, environment variables, the file and the defaults.
type Settings struct {
	Dir         string         `yaml:"dir"`          // data directory; default ./tradepost-data
	Listen      Addresses      `yaml:"listen"`       // addresses to listen on
	Advertise   Addresses      `yaml:"advertise"`    // addresses that other nodes connect to; empty: same as Listen
	Masters     []string       `yaml:"masters"`      // sync addresses of masters and relays to try, in addition to those learned when joining
	Relay       bool           `yaml:"relay"`        // makes a replica serve other replicas at its sync address
	Preset      string         `yaml:"preset"`       // Raft timing of a master: region (default) or wide
	RaftLog     string         `yaml:"raft_log"`     // Raft log store of a master: wal (default) or bbolt
	City        string         `yaml:"city"`         // location shown with the node
	Country     string         `yaml:"country"`      // ISO 3166 code of the city's country
	LogLevel    string         `yaml:"log_level"`    // debug, info (default), warn, error
	LogFormat   string         `yaml:"log_format"`   // text (default) or json
	OpenMetrics bool           `yaml:"open_metrics"` // serve /metrics without a token
	Traces      Traces         `yaml:"traces"`       // OpenTelemetry trace export
	WebCert     string         `yaml:"web_cert"`     // PEM certificate file for HTTPS; it and WebKey are reloaded when they change
	WebKey      string         `yaml:"web_key"`      // PEM private key file for WebCert
	WebProxy    bool           `yaml:"web_proxy"`    // allows plain HTTP on a non-loopback address, because a reverse proxy terminates TLS
	WebProxies  []string       `yaml:"web_proxies"`  // addresses or networks of remote proxies that are trusted to report the client address
	EgressAllow []string       `yaml:"egress_allow"` // private networks that the node may connect to for URLs in settings and records, such as 10.2.0.0/16
	AuditMB     int            `yaml:"audit_mb"`     // size limit of the audit log, above which the oldest entries are deleted; default 4096, 0: unlimited
	Watch       anomaly.Policy `yaml:"watch"`        // number of distinct records that a user may read per hour
	Load        int            `yaml:"load"`         // records scanned per second for one user, service account or address, averaged over a minute; default 50000, 0: unlimited
	FileMB      int            `yaml:"file_mb"`      // maximum size of an attachment uploaded at this node; default 10
	Scrub       Scrub          `yaml:"scrub"`        // background verification of the node's files
	WAN         probe.Settings `yaml:"wan"`          // WAN probes to other nodes, and client locations
	SignIn      SignIn         `yaml:"sign_in"`      // user authentication and sessions
	Company     Company        `yaml:"company"`      // the company that owns the cluster
	WebAddress  string         `yaml:"web_address"`  // public URL of this node, such as https://lisbon.example.com; used for links in emails
	Mail        mail.Settings  `yaml:"mail"`         // outgoing mail server

	Backup backup.Settings `yaml:"backup"` // masters only: backup destination, encryption recipients and schedule
}

// Scrub configures the background verification of the node's files. The scrub reads in small chunks and
// pauses while the node is busy.
type Scrub struct {
	Every       time.Duration `yaml:"every"`         // duration of one full pass over each file; default 24h, 0s disables the scrub
	MBPerSecond int           `yaml:"mb_per_second"` // maximum read rate per file; default 4
}

// Addresses are host:port pairs. An empty Gossip disables gossip.
type Addresses struct {
	Sync   string `yaml:"sync" json:"sync,omitempty"`     // masters and relays: for replicas and, at a master, for joining nodes
	Raft   string `yaml:"raft" json:"raft,omitempty"`     // masters only: for Raft traffic
	HTTP   string `yaml:"http" json:"http,omitempty"`     // for the web app, API clients and Prometheus
	Gossip string `yaml:"gossip" json:"gossip,omitempty"` // discovery, UDP and TCP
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

// Invalid returns an error with code invalid for the setting named item.
func Invalid(item, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Op: "read settings", Item: item, Message: fmt.Sprintf(format, args...)}
}

// LoadFile overrides s with the keys of a YAML file. An unknown key, a wrong type or a second document is
// an error that names the file and line.
func (s *Settings) LoadFile(path string) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return Invalid(path, "cannot read the file: %v", err)
	}
	d := yaml.NewDecoder(bytes.NewReader(b))
	d.KnownFields(true)
	if err := d.Decode(s); err != nil && !errors.Is(err, io.EOF) {
		return Invalid(path, "%s", yamlReason(err))
	}
	if err := d.Decode(new(Settings)); !errors.Is(err, io.EOF) {
		return Invalid(path, "the file contains more than one document")
	}
	return nil
}

// unknownKey matches the decoder's error for an unknown key, which exposes Go type names.
var unknownKey = regexp.MustCompile(`field (\S+) not found in type \S+`)

// yamlReason formats a YAML error as one line that starts with the line number.
func yamlReason(err error) string {
	text := strings.TrimPrefix(err.Error(), "yaml: ")
	if e := new(yaml.TypeError); errors.As(err, &e) {
		text = strings.Join(e.Errors, "; ")
	}
	if !strings.HasPrefix(text, "line ") {
		text = "line 1: " + text // the decoder omits the number for line 1
	}
	return unknownKey.ReplaceAllString(text, "unknown setting $1")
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

// LoadEnv overrides s with the TRADEPOST_ environment variables.
func (s *Settings) LoadEnv(lookup func(string) (string, bool)) {
	for name, into := range s.environment() {
		if v, ok := lookup(name); ok {
			*into = v
		}
	}
}

// minAuditMB leaves room for several audit log segments, because only whole segments are deleted.
const minAuditMB = 64

// Limits for the rate limit and the attachment size. A rate limit below minRateLimit would throttle normal
// interactive use.
const (
	minLoad = 5_000
	maxLoad = 10_000_000

	maxFileMB = 100
)

// Validate checks the settings that do not depend on the node's role.
func (s *Settings) Validate() error {
	if s.Dir == "" {
		return Invalid("dir", "a data directory is required")
	}
	if !slices.Contains([]string{"region", "wide"}, s.Preset) {
		return Invalid("preset", "must be region or wide, got %q", s.Preset)
	}
	if !slices.Contains([]string{"wal", "bbolt", "memory"}, s.RaftLog) {
		return Invalid("raft_log", "must be wal or bbolt, got %q", s.RaftLog)
	}
	if !slices.Contains([]string{"debug", "info", "warn", "error"}, s.LogLevel) {
		return Invalid("log_level", "must be debug, info, warn or error, got %q", s.LogLevel)
	}
	if !slices.Contains([]string{"text", "json"}, s.LogFormat) {
		return Invalid("log_format", "must be text or json, got %q", s.LogFormat)
	}
	if err := s.WAN.Validate(); err != nil {
		return Invalid("wan", "%v", err)
	}
	if s.AuditMB < 0 || s.AuditMB > 0 && s.AuditMB < minAuditMB {
		return Invalid("audit_mb", "got %d; must be at least %d, or 0 for no limit", s.AuditMB, minAuditMB)
	}
	if w := s.Watch; min(w.Records, w.Exports, w.Connectors) < 0 {
		return Invalid("watch", "a quota must be a positive number of records per hour, or 0 to disable it")
	}
	if s.Load < 0 || s.Load > 0 && s.Load < minLoad || s.Load > maxLoad {
		return Invalid("load", "got %d; must be between %d and %d records per second, or 0 for no limit", s.Load, minLoad, maxLoad)
	}
	if s.FileMB < 1 || s.FileMB > maxFileMB {
		return Invalid("file_mb", "got %d; must be between 1 and %d, because attachments replicate to every node that holds the record and a slow link transfers 1 MB per minute", s.FileMB, maxFileMB)
	}
	if s.Scrub.Every < 0 || s.Scrub.Every > 0 && s.Scrub.Every < time.Minute {
		return Invalid("scrub.every", "got %v; must be at least 1m, or 0s to disable the scrub", s.Scrub.Every)
	}
	if s.Scrub.Every > 0 && s.Scrub.MBPerSecond < 1 {
		return Invalid("scrub.mb_per_second", "must be at least 1, got %d", s.Scrub.MBPerSecond)
	}
	for item, list := range map[string][]string{"egress_allow": s.EgressAllow, "web_proxies": s.WebProxies} {
		for _, text := range list {
			if _, err := access.ParseRange(text); err != nil {
				return Invalid(item, "%q is not an IP address or a network such as 10.2.0.0/16", text)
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

// validateWeb rejects settings that would send tokens and customer data over a network without TLS.
func (s *Settings) validateWeb() error {
	if (s.WebCert == "") != (s.WebKey == "") {
		return Invalid("web_cert", "web_cert and web_key must be set together")
	}
	host, _, _ := net.SplitHostPort(s.Listen.HTTP)
	ip, err := netip.ParseAddr(host)
	if s.WebCert != "" || s.WebProxy || host == "localhost" || err == nil && ip.IsLoopback() {
		return nil
	}
	return Invalid("listen.http", "%s is reachable from other machines but has no TLS: set a certificate with --web-cert and --web-key, "+
		"pass --web-proxy if a reverse proxy terminates TLS, or listen on 127.0.0.1", s.Listen.HTTP)
}

func (s *Settings) validateAddresses() error {
	if s.Listen.HTTP == "" {
		return Invalid("listen.http", "an HTTP address is required, such as 127.0.0.1:8400")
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
			return Invalid(name, "%q has an invalid port: use 0 to 65535", a)
		}
	}
	return nil
}

// Advertised returns advertise, or listen if advertise is empty.
func Advertised(advertise, listen string) string {
	if advertise != "" {
		return advertise
	}
	return listen
}

// Prefixes parses networks that Settings.Validate has accepted. It panics on an invalid one.
func Prefixes(texts []string) (out []netip.Prefix) {
	for _, text := range texts {
		p, err := access.ParseRange(text)
		if err != nil {
			panic("config: invalid network " + text + " passed validation") // unreachable after Settings.Validate
		}
		out = append(out, p)
	}
	return out
}

// DataPath joins parts to the directory for customer data, which disk encryption covers. Use Path for the
// node's own files.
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
