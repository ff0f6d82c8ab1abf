package cli

import (
	"cmp"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/internal/contexts"
	"github.com/tradepost-crm/tradepost/internal/dirowner"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// ConfigFile returns flagValue, the value of --config, or TRADEPOST_CONFIG if flagValue is empty.
func (c *Env) ConfigFile(flagValue string) string {
	path, _ := c.LookupEnv("TRADEPOST_CONFIG")
	return cmp.Or(flagValue, c.HostConfig, path)
}

// NodeSettings returns the settings of the node on this machine, not yet validated. configFile and dir are
// the values of --config and --dir, or "". The environment overrides the files of [config.Load].
func (c *Env) NodeSettings(configFile, dir string) (config.Settings, error) {
	dir, err := c.ExplicitDir(configFile, dir)
	if err != nil {
		return config.Default(), err
	}
	return c.settingsFrom(config.Load, configFile, dir)
}

// LastGoodSettings is like [Env.NodeSettings], with the files as they were when the node last applied them.
func (c *Env) LastGoodSettings(configFile, dir string) (config.Settings, error) {
	dir, _ = c.ExplicitDir(configFile, dir) // a wrong directory has no copy of the invalid file
	return c.settingsFrom(config.LoadLastGood, configFile, dir)
}

// RunningSettings returns [Env.LastGoodSettings], or [Env.NodeSettings] if the node has never run.
func (c *Env) RunningSettings(configFile, dir string) (config.Settings, error) {
	if s, err := c.LastGoodSettings(configFile, dir); err == nil {
		return s, nil
	}
	return c.NodeSettings(configFile, dir)
}

func (c *Env) settingsFrom(load func(dir, file string) (config.Settings, error), configFile, dir string) (config.Settings, error) {
	dir = cmp.Or(dir, c.defaultDir())
	s, err := load(dir, c.ConfigFile(configFile))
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
	s, err := c.RunningSettings("", "")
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
	return c.newClient(c.LocalNodeVariable() == "", func() (config.Settings, error) { return c.RunningSettings("", "") })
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
	local, _ := localSettings() // resolveTarget has reported the error if it matters
	read := c.ReadFile
	if t.hasTokenOf(local) {
		read = func(string) ([]byte, error) { return dirowner.ReadFile(local.Dir, local.Path("admin.token")) }
	}
	token, err := c.readToken(t, read)
	if err != nil {
		return nil, err
	}
	h := &http.Client{Timeout: c.Timeout}
	if h.Transport, err = newTransport(c, t, local); err != nil {
		return nil, err
	}
	c.SelectedURL = t.addr
	return &client.Client{BaseURL: t.addr, Token: token, HTTP: h, TimeZone: c.TimeZone(), Failover: newFailover(c, t.addr, token)}, nil
}

// A target is the node that a command sends requests to.
type target struct {
	addr          string // base URL
	tokenFile     string // if empty, no token is sent
	tokenOptional bool   // tokenFile is only a default, and may be missing
	caFile        string // PEM certificates to trust besides the system's
	isLocal       bool   // addr is the node on this machine
}

// hasTokenOf reports whether t uses the admin.token of the node with settings s.
func (t target) hasTokenOf(s config.Settings) bool {
	used, _ := filepath.Abs(t.tokenFile)
	own, err := filepath.Abs(s.Path("admin.token"))
	return err == nil && used == own
}

func (c *Env) resolveTarget(useCurrentContext bool, localSettings func() (config.Settings, error)) (target, error) {
	t := target{tokenFile: c.TokenFile, caFile: c.CAFile}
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
		return target{addr: addr, tokenFile: cmp.Or(t.tokenFile, selected.TokenFile), caFile: cmp.Or(t.caFile, selected.CAFile)}, nil
	}
	s, err := localSettings()
	if err != nil {
		return t, err
	}
	if t.addr+t.tokenFile == "" && !datadir.PathExists(s.Dir) && errors.Is(c.checkServiceDir(), fs.ErrPermission) {
		return t, UsageError(c.ServiceDir, "this user cannot read the local node's token; run the command with sudo, or pass --context")
	}
	if t.addr == "" {
		t.addr, t.isLocal = localURL(s), true
	}
	// Default to the local node's admin.token. If the context uses that same file, use it only for the local
	// node, so that a context's token is never sent to an unrelated address.
	if abs, _ := filepath.Abs(s.Path("admin.token")); t.tokenFile == "" && (abs != selected.TokenFile || t.addr == localURL(s)) {
		t.tokenFile, t.tokenOptional = s.Path("admin.token"), true
	}
	return t, nil
}

// RemoteAddr returns the address that [Env.Client] uses, or "" if that is the node on this machine or is unknown.
func (c *Env) RemoteAddr() string {
	s, _ := c.RunningSettings("", "")
	t, _ := c.resolveTarget(c.LocalNodeVariable() == "", func() (config.Settings, error) { return s, nil })
	if t.isLocal || datadir.PathExists(s.Dir) && (t.addr == localURL(s) || t.addr == s.NodeURL()) {
		return ""
	}
	return t.addr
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

// localURL returns the URL for requests to the node with settings s, which are sent to [localAddr].
func localURL(s config.Settings) string {
	if s.TLSSource() == config.TLSNone {
		return "http://" + localAddr(s)
	}
	return cmp.Or(s.NodeURL(), "https://"+localAddr(s))
}

// localAddr returns the address at which this machine reaches the web port of the node with settings s.
func localAddr(s config.Settings) string {
	addr := s.Listeners().HTTP
	if host, port, err := net.SplitHostPort(addr); err == nil && (host == "" || net.ParseIP(host).IsUnspecified()) {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return addr
}
