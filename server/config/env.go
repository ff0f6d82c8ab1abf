package config

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"io"
	"log/slog"
	"net"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/crashloop"
	"github.com/tradepost-crm/tradepost/internal/platform"
)

// Env holds a node's external dependencies. Zero fields select the real clock, network and so on.
type Env struct {
	Now          func() time.Time
	Rand         io.Reader
	ProbeDisk    func(dir string) platform.Disk
	Dial         func(ctx context.Context, addr string) (net.Conn, error) // connects to other nodes
	Listen       func(addr string) (net.Listener, error)                  // accepts connections from other nodes
	ListenPacket func(addr string) (net.PacketConn, error)                // for gossip; nil means real UDP and TCP
	ListenHTTP   func(addr string) (net.Listener, error)                  // for the HTTP API; nil means real TCP
	ACMERoots    *x509.CertPool                                           // verify the ACME server; nil means the system's

	LookupHostsFile func(name string) net.IP   // the name's address in /etc/hosts, or nil
	LANAddress      func() (net.IP, error)     // the machine's private IPv4 address
	InterfaceAddrs  func() ([]net.Addr, error) // all of the machine's addresses

	// DialOwnURL connects to the server's own reverse proxy. If it is nil, the proxy is not monitored.
	DialOwnURL func(ctx context.Context, addr string) (net.Conn, error)

	// Monotonic measures elapsed time, to detect a jump of Now. If it is nil, advancing Now lets time pass,
	// and NTP is not consulted.
	Monotonic func() time.Time

	WaitForGossipTimers bool // wait for gossip's timers on shutdown; a synctest bubble must end with none pending
	NoHTTP              bool // disables HTTP, because a node in virtual time has no real port

	WAN        *WAN          // controls the simulated WAN; nil in production
	Demo       *Demo         // sign-in links and the web app's WAN switch for `tradepost dev`; nil in production
	MaxBackoff time.Duration // longest wait before a replica reconnects; 0: the default of package replica
	Version    string        // build version, reported in metrics

	// Protocol is the newest protocol version to support. 0 means syncproto.MaxVersion, and only tests set a
	// higher one.
	Protocol uint16

	Logger *slog.Logger
	Fatal  func(error) // called on a broken invariant or a stalled disk; must exit the process, unless the node is hosted

	// Restartable returns an error if the binary would fail to start now. If Restartable is nil, nothing
	// restarts the process, and Run never returns ErrRestart.
	Restartable func(context.Context) error

	// ConfigProblem returns why the last reload was not fully applied, or nil. It is nil if nothing reloads.
	ConfigProblem func() *api.NodeProblem
	// Reload asks for the settings to be read again, and does not wait. It is nil if nothing reloads.
	Reload func()

	Hosted bool         // the node is a master that shares its process with other organizations
	Quota  api.OrgQuota // limits of a hosted node

	Passwords *auth.Passwords  // hashes the passwords of users and portal customers; hosted nodes share one limit
	Trials    crashloop.Trials // hosted nodes share it, because they crash together

	GrowBytes         int           // step by which a master's files are preallocated; 0: the default of package master
	QueuePollInterval time.Duration // how often a master looks for background work; 0: every second
	ScrubRound        time.Duration // duration of one verification of each file; 0: a day

	WrapNode func(app.Node) app.Node // wraps the master or replica below the app, so that tests can inject faults

	InterpretPlugins bool // run plug-ins in the interpreter even if the compiler is available
}

// WithDefaults replaces zero fields with the real clock, randomness, network and logger.
func (e Env) WithDefaults() Env {
	if e.Now == nil {
		e.Now = time.Now
	}
	if e.ProbeDisk == nil {
		e.ProbeDisk = platform.ProbeDisk
	}
	if e.Rand == nil {
		e.Rand = rand.Reader
	}
	if e.Dial == nil {
		// On a slow link, the packets of a connect or a keepalive wait behind many seconds of other data.
		keepAlive := net.KeepAliveConfig{Enable: true, Idle: 15 * time.Second, Interval: 5 * time.Second, Count: 9}
		d := &net.Dialer{Timeout: 30 * time.Second, KeepAliveConfig: keepAlive}
		e.Dial = func(ctx context.Context, addr string) (net.Conn, error) { return d.DialContext(ctx, "tcp", addr) }
	}
	if e.Listen == nil {
		e.Listen = func(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }
	}
	if e.ListenHTTP == nil {
		e.ListenHTTP = func(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }
	}
	if e.LookupHostsFile == nil {
		e.LookupHostsFile = lookupHostsFile
	}
	if e.InterfaceAddrs == nil {
		e.InterfaceAddrs = net.InterfaceAddrs
	}
	if e.LANAddress == nil {
		e.LANAddress = lanAddress
	}
	if e.Passwords == nil {
		e.Passwords = auth.NewPasswords(auth.DefaultConcurrentHashes)
	}
	if e.Trials == nil {
		e.Trials = crashloop.NewTrials()
	}
	if e.Version == "" {
		e.Version = "unknown"
	}
	if e.Logger == nil {
		e.Logger = slog.Default()
	}
	if e.Fatal == nil {
		e.Fatal = func(err error) { panic(err) }
	}
	return e
}
