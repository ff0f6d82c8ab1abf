package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/internal/blob/s3blob"
	"github.com/tradepost-crm/tradepost/internal/dirowner"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/internal/probe"
	"github.com/tradepost-crm/tradepost/internal/s3"
	"github.com/tradepost-crm/tradepost/internal/tunnel"
)

var serviceAccountName = regexp.MustCompile(`^[a-z0-9-]+$`)

// Settings is the configuration of a node. The YAML file uses the same keys (see configs/ for samples). In
// order of precedence, values come from flags, environment variables, the file and the defaults.
type Settings struct {
	Dir       string `yaml:"dir"` // data directory
	ExtraFile string `yaml:"-"`   // the file that --config names, or ""
	// URL at which users reach this node, such as https://lisbon.example.com; links, discovery, the certificate and the
	// default addresses follow from it
	URL       string        `yaml:"url"`
	Listen    Addresses     `yaml:"listen"`    // only those that are set; see Listeners
	Advertise PeerAddresses `yaml:"advertise"` // only those that are set; see Advertised

	Masters        []string `yaml:"masters"`        // URLs of masters, or sync addresses of masters and relays, to try besides the known ones
	Relay          bool     `yaml:"relay"`          // makes a replica serve other replicas at its sync address
	City           string   `yaml:"city"`           // location of the node, if not the city of its site
	LogLevel       string   `yaml:"log_level"`      // minimum log level: `debug`, `info`, `warn` or `error`
	LogFormat      string   `yaml:"log_format"`     // log format: `text` or `json`
	PublicMetrics  bool     `yaml:"public_metrics"` // serve /metrics without a token
	Traces         Traces   `yaml:"traces"`         // OpenTelemetry trace export
	ACME           ACME     `yaml:"acme"`
	WebCert        string   `yaml:"web_cert"`        // PEM certificate file for HTTPS; the certificate and key are reloaded when they change
	WebKey         string   `yaml:"web_key"`         // PEM private key file for the certificate
	BehindProxy    bool     `yaml:"behind_proxy"`    // allows plain HTTP on a non-loopback address, because a reverse proxy terminates TLS
	TrustedProxies []string `yaml:"trusted_proxies"` // addresses or networks of remote proxies that are trusted to report the client address

	// the HTTP proxy through which a replica reaches the masters' URLs, as `http://USER:PASSWORD@HOST:PORT`; by default,
	// HTTPS_PROXY and NO_PROXY apply
	Proxy string `yaml:"proxy"`
	// private networks that the node may connect to for URLs in settings and records, such as 10.2.0.0/16
	EgressAllow []string `yaml:"egress_allow"`
	// the TPM 2.0 device or socket that unlocks a replica's keys after a restart, if it exists; `off` uses none
	TPM string `yaml:"tpm"`
	// size limit in MB of the audit log, and of each other node's log at a master; 0 means no limit
	AuditMB int `yaml:"audit_mb"`
	// number of distinct records that a user may read per hour
	ReadQuota anomaly.Policy `yaml:"read_quota"`
	// records that one user, service account or address may scan per second, averaged over a minute; 0 means no limit
	RateLimit int `yaml:"rate_limit"`
	// names of the service accounts that may create and update records through MCP at this node; all others can
	// only read
	MCPWriters []string `yaml:"mcp_writers"`
	// maximum size in MB of an attachment uploaded at this node
	FileMB int `yaml:"file_mb"`
	// TrueType or OpenType files for scripts that the built-in font of PDF files lacks, in order of preference; by
	// default, the installed fonts
	PDFFonts []string `yaml:"pdf_fonts"`

	WAN    probe.Settings `yaml:"wan"`     // WAN probes to other nodes, and client locations
	SignIn SignIn         `yaml:"sign_in"` // user authentication and sessions

	Files  s3blob.Settings `yaml:"files"`  // masters only: a bucket for file content
	Backup backup.Settings `yaml:"backup"` // backup destination, encryption recipients and schedule; a replica uses only the target
	Host   Host            `yaml:"host"`   // `tradepost org serve` only: limits of organizations, and sign-up

	loaded map[string][]byte // the content of the files that Load has read, by the path of their last good copy
}

// Addresses are host:port pairs. An empty Gossip disables gossip.
type Addresses struct {
	Sync   string `yaml:"sync"`   // host:port of the sync protocol, on masters and relays; by default :7400, or 127.0.0.1:7400 without `url`
	Raft   string `yaml:"raft"`   // host:port for Raft traffic between masters; by default :7401, or 127.0.0.1:7401 without `url`
	HTTP   string `yaml:"http"`   // host:port of the web app, the API and the metrics; by default the port of `url`, or 127.0.0.1:8400
	Gossip string `yaml:"gossip"` // host:port for gossip, over UDP and TCP; an empty listen address disables gossip
}

// PeerAddresses are the host:port pairs at which other nodes reach a node.
type PeerAddresses struct {
	Sync   string `yaml:"sync"`   // host:port at which other nodes reach `listen.sync`, if not at the host of `url`
	Raft   string `yaml:"raft"`   // host:port at which other masters reach `listen.raft`, if not at the host of `url`
	Gossip string `yaml:"gossip"` // IP address and port at which other nodes reach `listen.gossip`
}

// Default returns the settings that apply where no file, environment variable or flag says otherwise.
func Default() Settings {
	return Settings{
		Dir:       "tradepost-data",
		LogLevel:  "info",
		LogFormat: "text",
		Backup:    backup.DefaultSettings(),
		Traces:    Traces{Sample: 0.01},
		TPM:       "/dev/tpmrm0",
		AuditMB:   4096,
		RateLimit: 50_000,
		FileMB:    100,
		ReadQuota: anomaly.DefaultPolicy(),
		SignIn:    SignIn{IdleTimeout: 30 * time.Minute, MaxAge: 12 * time.Hour},
		WAN:       probe.Settings{Every: probe.DefaultEvery},
		Host: Host{
			IdleTimeout: 5 * time.Minute,
			MaxOpen:     100,
			Quota:       api.OrgQuota{Users: 100, StorageMB: 10240, RequestsPerSecond: 100, Jobs: 32},
		},
	}
}

// Invalid returns an error with code invalid for the setting named item.
func Invalid(item, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Op: "read settings", Item: item, Message: fmt.Sprintf(format, args...)}
}

// LoadFile overrides s with the keys of a YAML file. An unknown key, a wrong type or a second document is
// an error that names the file and line.
func (s *Settings) LoadFile(path string) error {
	b, err := dirowner.ReadFile(s.Dir, path)
	if err != nil {
		return Invalid(path, "cannot read the file: %v", err)
	}
	return s.decode(path, b)
}

func (s *Settings) decode(path string, b []byte) error {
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

// unknownKeyPattern matches the decoder's error for an unknown key, which exposes Go type names.
var unknownKeyPattern = regexp.MustCompile(`field (\S+) not found in type \S+`)

// yamlReason formats a YAML error as one line that starts with the line number.
func yamlReason(err error) string {
	text := strings.TrimPrefix(err.Error(), "yaml: ")
	if e := new(yaml.TypeError); errors.As(err, &e) {
		text = strings.Join(e.Errors, "; ")
	}
	if !strings.HasPrefix(text, "line ") {
		text = "line 1: " + text // the decoder omits the number for line 1
	}
	return unknownKeyPattern.ReplaceAllString(text, "unknown setting $1")
}

// fieldsByEnvVar maps each environment variable that LoadEnv reads to the field that it sets.
func (s *Settings) fieldsByEnvVar() map[string]*string {
	return map[string]*string{
		"TRADEPOST_DIR": &s.Dir, "TRADEPOST_CITY": &s.City,
		"TRADEPOST_LOG_LEVEL": &s.LogLevel, "TRADEPOST_LOG_FORMAT": &s.LogFormat, "TRADEPOST_TRACES_ENDPOINT": &s.Traces.Endpoint,
		"TRADEPOST_WEB_CERT": &s.WebCert, "TRADEPOST_WEB_KEY": &s.WebKey, "TRADEPOST_ACME_DIRECTORY": &s.ACME.Directory,
		"TRADEPOST_LISTEN_SYNC": &s.Listen.Sync, "TRADEPOST_LISTEN_RAFT": &s.Listen.Raft,
		"TRADEPOST_LISTEN_HTTP": &s.Listen.HTTP, "TRADEPOST_LISTEN_GOSSIP": &s.Listen.Gossip,
		"TRADEPOST_ADVERTISE_SYNC": &s.Advertise.Sync, "TRADEPOST_ADVERTISE_RAFT": &s.Advertise.Raft,
		"TRADEPOST_URL": &s.URL, "TRADEPOST_ADVERTISE_GOSSIP": &s.Advertise.Gossip,
	}
}

// LoadEnv overrides s with the TRADEPOST_ environment variables.
func (s *Settings) LoadEnv(lookup func(string) (string, bool)) {
	for name, field := range s.fieldsByEnvVar() {
		if v, ok := lookup(name); ok {
			*field = v
		}
	}
}

// Level returns the log level of valid settings.
func (s *Settings) Level() (level slog.Level) {
	_ = level.UnmarshalText([]byte(s.LogLevel))
	return level
}

// TPMOff is the value of [Settings.TPM] that disables the TPM.
const TPMOff = "off"

// minAuditMB leaves room for several audit log segments, because only whole segments are deleted.
const minAuditMB = 64

// Limits for the rate limit and the attachment size. A rate limit below minRateLimit would throttle normal
// interactive use.
const (
	minRateLimit = 5_000
	maxRateLimit = 10_000_000

	maxFileMB = crm.MaxBlob >> 20
)

// Validate checks the settings that do not depend on the node's role.
func (s *Settings) Validate() error {
	if s.Dir == "" {
		return Invalid("dir", "a data directory is required")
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
	if _, err := tunnel.ParseProxy(s.Proxy); err != nil && s.Proxy != "" {
		return Invalid("proxy", "%v; join takes it from HTTPS_PROXY", err)
	}
	if s.TPM != TPMOff && !strings.HasPrefix(s.TPM, "/") {
		return Invalid("tpm", "got %q; must be an absolute path, or off", s.TPM)
	}
	if s.AuditMB < 0 || s.AuditMB > 0 && s.AuditMB < minAuditMB {
		return Invalid("audit_mb", "got %d; must be at least %d, or 0 for no limit", s.AuditMB, minAuditMB)
	}
	if quota := s.ReadQuota; min(quota.Records, quota.Exports, quota.ServiceAccounts) < 0 {
		return Invalid("read_quota", "a quota must be a positive number of records per hour, or 0 to disable it")
	}
	if s.RateLimit < 0 || s.RateLimit > 0 && s.RateLimit < minRateLimit || s.RateLimit > maxRateLimit {
		return Invalid("rate_limit", "got %d; must be between %d and %d records per second, or 0 for no limit", s.RateLimit, minRateLimit, maxRateLimit)
	}
	if s.FileMB < 1 || s.FileMB > maxFileMB {
		return Invalid("file_mb", "got %d; must be between 1 and %d", s.FileMB, maxFileMB)
	}
	for item, list := range map[string][]string{"egress_allow": s.EgressAllow, "trusted_proxies": s.TrustedProxies, "host.peers": s.Host.Peers} {
		for _, text := range list {
			if _, err := access.ParseIPRange(text); err != nil {
				return Invalid(item, "%q is not an IP address or a network such as 10.2.0.0/16", text)
			}
		}
	}
	for _, name := range s.MCPWriters {
		if !serviceAccountName.MatchString(name) {
			return Invalid("mcp_writers", "%q is not the name of a service account; use lower-case letters, digits and dashes, such as assistant", name)
		}
	}
	for _, check := range []func() error{s.SignIn.validate, s.Traces.validate, s.validateAddresses, s.validateWeb,
		s.validateFiles, s.validateBackup, s.validateHost} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

func (s *Settings) validateAddresses() error {
	for name, a := range map[string]string{
		"listen.sync": s.Listen.Sync, "listen.raft": s.Listen.Raft, "listen.http": s.Listen.HTTP, "listen.gossip": s.Listen.Gossip,
		"advertise.sync": s.Advertise.Sync, "advertise.raft": s.Advertise.Raft, "advertise.gossip": s.Advertise.Gossip,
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

// Prefixes parses networks that Settings.Validate has accepted. It panics on an invalid one.
func Prefixes(texts []string) (out []netip.Prefix) {
	for _, text := range texts {
		p, err := access.ParseIPRange(text)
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
	return filepath.Join(append([]string{fscrypt.DataPath(s.Dir)}, parts...)...)
}

// Path joins parts to the data directory.
func (s *Settings) Path(parts ...string) string {
	return filepath.Join(append([]string{s.Dir}, parts...)...)
}

func (s *Settings) validateFiles() error {
	if s.Files == (s3blob.Settings{}) {
		return nil
	}
	if _, err := s3.Open(s.Files.Bucket, s.Files.CredentialsFile, nil); err != nil {
		return Invalid("files.bucket", "%v", err)
	}
	return nil
}

func (s *Settings) validateBackup() error {
	if err := s.Backup.Validate(); err != nil {
		return Invalid("backup", "%v", err)
	}
	return nil
}
