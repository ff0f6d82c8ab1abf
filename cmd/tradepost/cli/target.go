package cli

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/internal/contexts"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// ConfigFile returns flag, or TRADEPOST_CONFIG if flag is empty.
func (c *Env) ConfigFile(flag string) string {
	path, _ := c.Lookup("TRADEPOST_CONFIG")
	return cmp.Or(flag, path)
}

// NodeSettings returns the settings of the node on this machine, not yet validated. configFile and
// dir are the values of --config and --dir, or "". The environment overrides the config file,
// which overrides what the data directory remembers, which overrides the defaults.
func (c *Env) NodeSettings(configFile, dir string) (config.Settings, error) {
	configFile = c.ConfigFile(configFile)
	load := func(s config.Settings) (config.Settings, error) {
		if configFile != "" {
			if err := s.LoadFile(configFile); err != nil {
				return s, err
			}
		}
		s.LoadEnv(c.Lookup)
		s.Dir = cmp.Or(dir, s.Dir)
		return s, nil
	}
	s, err := load(config.Default()) // finds the directory
	if err != nil {
		return s, err
	}
	if id, err := datadir.ReadIdentity(s.Dir); err == nil { // commands that need the node report the error
		return load(id.Network.Defaults(configFile != ""))
	}
	return s, nil
}

// DataDir returns flag, or the data directory of [Env.NodeSettings] if flag is empty.
func (c *Env) DataDir(flag string) (string, error) {
	if flag != "" {
		return flag, nil
	}
	s, err := c.NodeSettings("", "")
	return s.Dir, err
}

// ContextsFile returns the path of the contexts file, or "" if there is no place for one.
func (c *Env) ContextsFile() string { return contexts.Path(c.Lookup, c.ConfigDir) }

// LocalNodeVariable returns the environment variable that selects a node on this machine, or "".
// Like any environment variable, it takes precedence over the current context.
func (c *Env) LocalNodeVariable() string {
	if c.ConfigFile("") != "" {
		return "TRADEPOST_CONFIG"
	}
	if dir, _ := c.Lookup("TRADEPOST_DIR"); dir != "" && datadir.Exists(dir) {
		return "TRADEPOST_DIR"
	}
	return ""
}

// Client returns a client for the selected node. The address and the token file each come from the
// flags, the environment, the current context or the node on this machine, in that order.
func (c *Env) Client() (*client.Client, error) {
	return c.connect(c.LocalNodeVariable() == "", func() (config.Settings, error) { return c.NodeSettings("", "") })
}

// LocalClient is Client for commands that examine the node with settings s. It ignores the current
// context, but not --context or TRADEPOST_CONTEXT.
func (c *Env) LocalClient(s config.Settings) (*client.Client, error) {
	return c.connect(false, func() (config.Settings, error) { return s, nil })
}

func (c *Env) connect(useCurrent bool, local func() (config.Settings, error)) (*client.Client, error) {
	t, err := c.target(useCurrent, local)
	if err != nil {
		return nil, err
	}
	token, err := c.token(t)
	if err != nil {
		return nil, err
	}
	h := &http.Client{Timeout: c.Timeout}
	if t.certFile != "" {
		h.Transport = &http.Transport{TLSClientConfig: trustOnly(c, t.certFile), DisableKeepAlives: true}
	}
	c.Asked = t.addr
	return &client.Client{BaseURL: t.addr, Token: token, HTTP: h, Failover: failover(c, t.addr, token)}, nil
}

// A target is the node that a command sends requests to.
type target struct {
	addr          string // base URL
	tokenFile     string // "": send no token
	tokenOptional bool   // tokenFile is only a default, and may be missing
	certFile      string // the only certificate to accept; "": use the system's CAs
}

func (c *Env) target(useCurrent bool, local func() (config.Settings, error)) (target, error) {
	t := target{tokenFile: c.TokenFile}
	if c.Addr != "" {
		t.addr = contexts.BaseURL(c.Addr)
	}
	if t.addr != "" && t.tokenFile != "" && c.Context == "" {
		return t, nil
	}
	selected, err := c.selectedContext(useCurrent)
	if err != nil {
		return t, err
	}
	if addr := contexts.BaseURL(selected.Addr); selected.Addr != "" && cmp.Or(t.addr, addr) == addr {
		return target{addr: addr, tokenFile: cmp.Or(t.tokenFile, selected.TokenFile)}, nil
	}
	s, err := local()
	if err != nil {
		return t, err
	}
	if t.addr == "" {
		t.addr, t.certFile = localURL(s), s.WebCert
	}
	// The context's token stays with the context's address, even if it is also the default token.
	if abs, _ := filepath.Abs(s.Path("admin.token")); t.tokenFile == "" && (abs != selected.TokenFile || t.addr == localURL(s)) {
		t.tokenFile, t.tokenOptional = s.Path("admin.token"), true
	}
	return t, nil
}

// selectedContext returns the zero Context if none applies.
func (c *Env) selectedContext(useCurrent bool) (contexts.Context, error) {
	if c.Context == "" && !useCurrent {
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
	addr := s.Listen.HTTP
	if host, port, err := net.SplitHostPort(addr); err == nil && (host == "" || net.ParseIP(host).IsUnspecified()) {
		addr = net.JoinHostPort("127.0.0.1", port)
	}
	if s.WebCert != "" {
		return "https://" + addr
	}
	return "http://" + addr
}

// trustOnly accepts only a server that presents a certificate from the file. Host names are not
// checked, because a node's listen address is rarely in its certificate.
func trustOnly(c *Env, file string) *tls.Config {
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
