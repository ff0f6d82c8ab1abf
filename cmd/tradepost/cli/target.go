package cli

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/internal/contexts"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// ConfigFile returns flagValue, the value of --config, or TRADEPOST_CONFIG if flagValue is empty.
func (c *Env) ConfigFile(flagValue string) string {
	path, _ := c.LookupEnv("TRADEPOST_CONFIG")
	return cmp.Or(flagValue, path)
}

// NodeSettings returns the settings of the node on this machine, not yet validated. configFile and dir are
// the values of --config and --dir, or "". The environment overrides the files of [config.Load].
func (c *Env) NodeSettings(configFile, dir string) (config.Settings, error) {
	dir, err := c.ExplicitDir(configFile, dir)
	if err != nil {
		return config.Default(), err
	}
	dir = cmp.Or(dir, c.defaultDir())
	s, err := config.Load(dir, c.ConfigFile(configFile))
	s.LoadEnv(c.LookupEnv)
	s.Dir = dir
	return s, err
}

// ExplicitDir returns the data directory that --dir, the environment or --config selects, or "" if none does.
func (c *Env) ExplicitDir(configFile, dir string) (_ string, err error) {
	var s config.Settings
	if file := c.ConfigFile(configFile); file != "" {
		err = s.LoadFile(file)
	}
	s.LoadEnv(c.LookupEnv)
	return cmp.Or(dir, s.Dir), err
}

// defaultDir returns ./tradepost-data, unless that is missing and this user can read the directory of the service.
func (c *Env) defaultDir() string {
	if dir := config.Default().Dir; datadir.PathExists(dir) || c.checkServiceDir() != nil {
		return dir
	}
	return c.ServiceDir
}

func (c *Env) checkServiceDir() error {
	if c.ServiceDir == "" {
		return fs.ErrNotExist
	}
	d, err := c.Open(c.ServiceDir)
	if err != nil {
		return err
	}
	return d.Close()
}

// DataDir returns flagValue, the value of --dir, or the data directory of [Env.NodeSettings] if flagValue
// is empty.
func (c *Env) DataDir(flagValue string) (string, error) {
	if flagValue != "" {
		return flagValue, nil
	}
	s, err := c.NodeSettings("", "")
	return s.Dir, err
}

// ContextsFile returns the path of the contexts file, or "" if the user has no configuration directory.
func (c *Env) ContextsFile() string { return contexts.Path(c.LookupEnv, c.ConfigDir) }

// LocalNodeVariable returns the name of the environment variable that selects a node on this machine, or
// "" if none does. Such a variable takes precedence over the current context.
func (c *Env) LocalNodeVariable() string {
	if c.ConfigFile("") != "" {
		return "TRADEPOST_CONFIG"
	}
	if dir, _ := c.LookupEnv("TRADEPOST_DIR"); dir != "" && datadir.HasNode(dir) {
		return "TRADEPOST_DIR"
	}
	return ""
}

// Client returns a client for the selected node. The address and the token file each come from the
// flags, the environment, the current context or the node on this machine, in that order.
func (c *Env) Client() (*client.Client, error) {
	return c.newClient(c.LocalNodeVariable() == "", func() (config.Settings, error) { return c.NodeSettings("", "") })
}

// LocalClient is like [Env.Client], for commands that examine the local node with settings s. It ignores
// the current context, but honors --context and TRADEPOST_CONTEXT.
func (c *Env) LocalClient(s config.Settings) (*client.Client, error) {
	return c.newClient(false, func() (config.Settings, error) { return s, nil })
}

func (c *Env) newClient(useCurrentContext bool, localSettings func() (config.Settings, error)) (*client.Client, error) {
	t, err := c.resolveTarget(useCurrentContext, localSettings)
	if err != nil {
		return nil, err
	}
	token, err := c.readToken(t)
	if err != nil {
		return nil, err
	}
	h := &http.Client{Timeout: c.Timeout}
	if t.certFile != "" {
		h.Transport = &http.Transport{TLSClientConfig: pinnedTLSConfig(c, t.certFile), DisableKeepAlives: true}
	}
	if u, err := url.Parse(t.addr); err == nil && strings.HasSuffix(u.Hostname(), ".localhost") {
		h.Transport = &http.Transport{DialContext: dialLoopback, DisableKeepAlives: true}
	}
	c.SelectedURL = t.addr
	return &client.Client{BaseURL: t.addr, Token: token, HTTP: h, TimeZone: c.TimeZone(), Failover: newFailover(c, t.addr, token)}, nil
}

// dialLoopback connects to a subdomain of localhost as browsers do (RFC 6761). Many system resolvers do not know them.
func dialLoopback(ctx context.Context, network, addr string) (net.Conn, error) {
	if host, port, _ := net.SplitHostPort(addr); strings.HasSuffix(host, ".localhost") {
		addr = net.JoinHostPort("localhost", port)
	}
	return new(net.Dialer).DialContext(ctx, network, addr)
}

// A target is the node that a command sends requests to.
type target struct {
	addr          string // base URL
	tokenFile     string // if empty, no token is sent
	tokenOptional bool   // tokenFile is only a default, and may be missing
	certFile      string // the only server certificate to accept; if empty, the system's CAs are used
}

func (c *Env) resolveTarget(useCurrentContext bool, localSettings func() (config.Settings, error)) (target, error) {
	t := target{tokenFile: c.TokenFile}
	if c.Addr != "" {
		t.addr = contexts.BaseURL(c.Addr)
	}
	if t.addr != "" && t.tokenFile != "" && c.Context == "" {
		return t, nil
	}
	selected, err := c.selectedContext(useCurrentContext)
	if err != nil {
		return t, err
	}
	if addr := contexts.BaseURL(selected.Addr); selected.Addr != "" && cmp.Or(t.addr, addr) == addr {
		return target{addr: addr, tokenFile: cmp.Or(t.tokenFile, selected.TokenFile)}, nil
	}
	s, err := localSettings()
	if err != nil {
		return t, err
	}
	if t.addr+t.tokenFile == "" && !datadir.PathExists(s.Dir) && errors.Is(c.checkServiceDir(), fs.ErrPermission) {
		return t, UsageError(c.ServiceDir, "this user cannot read the local node's token; run the command with sudo, or pass --context")
	}
	if t.addr == "" {
		t.addr, t.certFile = localURL(s), s.WebCert
	}
	// Default to the local node's admin.token. If the context uses that same file, use it only for the local
	// node, so that a context's token is never sent to an unrelated address.
	if abs, _ := filepath.Abs(s.Path("admin.token")); t.tokenFile == "" && (abs != selected.TokenFile || t.addr == localURL(s)) {
		t.tokenFile, t.tokenOptional = s.Path("admin.token"), true
	}
	return t, nil
}

// selectedContext returns the context that --context or TRADEPOST_CONTEXT names, or else the current
// context if useCurrentContext is true. It returns the zero Context if none applies.
func (c *Env) selectedContext(useCurrentContext bool) (contexts.Context, error) {
	if c.Context == "" && !useCurrentContext {
		return contexts.Context{}, nil
	}
	f, err := contexts.Load(c.ContextsFile())
	if name := cmp.Or(c.Context, f.Current); err == nil && name != "" {
		return f.Get(name)
	}
	return contexts.Context{}, err
}

// localURL returns the URL at which this machine reaches the node with settings s.
func localURL(s config.Settings) string {
	addr := s.Listeners().HTTP
	if host, port, err := net.SplitHostPort(addr); err == nil && (host == "" || net.ParseIP(host).IsUnspecified()) {
		addr = net.JoinHostPort("127.0.0.1", port)
	}
	if s.WebCert != "" {
		return "https://" + addr
	}
	return "http://" + addr
}

// pinnedTLSConfig returns a TLS configuration that accepts only a server that presents a certificate from
// the file. Host names are not checked, because a node's listen address is rarely in its certificate.
func pinnedTLSConfig(c *Env, file string) *tls.Config {
	return &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(state tls.ConnectionState) error {
		text, err := c.ReadFile(file)
		for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
			if bytes.Equal(block.Bytes, state.PeerCertificates[0].Raw) {
				return nil
			}
		}
		return cmp.Or(err, fmt.Errorf("the server's certificate does not match %s", file))
	}}
}
