// Package host serves many organizations from one process and one set of ports. Each organization is an ordinary master
// with its own directory, which the host opens on demand. The host's directory contains:
//
//	admin.token  tokens.json   the operator's token, which no organization accepts
//	orgs/NAME/org.json         the organization's state, quota and next due work
//	orgs/NAME/settings.yaml    optional node settings of this organization
//	orgs/NAME/node/            its data directory
//	web/  ca/                  web certificates; on a private network, the CA for the host's own name
//	tmp/                       organizations that are being created or deleted; emptied at start
//
// See docs/internals/design/0052-hosted-mode.md.
package host

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/internal/tunnel"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/server/integrity"
	"github.com/tradepost-crm/tradepost/server/monitor"
	"github.com/tradepost-crm/tradepost/server/webcert"
)

// tendInterval is how often the host measures open organizations, closes idle ones and opens those with due work.
const tendInterval = 2 * time.Second

// A Host serves organizations. It is safe for concurrent use.
type Host struct {
	settings config.Settings
	env      config.Env
	base     *url.URL // the host's own address; an organization's has one more label
	tokens   *auth.Tokens
	unlock   func()
	metrics  *metrics
	disk     *monitor.Disk
	proxy    monitor.Proxy
	own      http.Handler  // serves the host's own address
	opening  chan struct{} // semaphore; opening an organization is processor-bound

	web, sync, raft net.Listener
	https           *webcert.Listener // wraps web
	tunnels         *tunnel.Listener  // the same as sync

	mu           sync.RWMutex // protects the maps
	orgs         map[string]*org
	byServerName map[string]*org
	reserved     map[string]bool // names that are being created

	joining sync.Map // the peerPorts of masters that are joining, by server name
}

// Open locks s.Dir, which it creates if needed, and opens the ports. It opens no organization, so a corrupt one cannot
// make it fail. The caller must call Close.
func Open(s config.Settings, env config.Env) (*Host, error) {
	if err := cmp.Or(s.Validate(), validateSettings(s)); err != nil {
		return nil, err
	}
	if err := datadir.MakeDir(s.Path("orgs")); err != nil {
		return nil, datadir.Errorf("start host", s.Dir, "cannot create the directory: %v", err)
	}
	unlock, err := datadir.Lock("start host", s.Dir)
	if err != nil {
		return nil, &crm.Error{
			Code:    crm.CodeOf(err),
			Op:      "start host",
			Item:    s.Dir,
			Message: "cannot lock the directory; stop the other host that uses it",
			Err:     errors.Unwrap(err),
		}
	}
	env.Passwords = cmp.Or(env.Passwords, auth.NewPasswords(max(auth.DefaultConcurrentHashes, runtime.GOMAXPROCS(0)/2)))
	h := &Host{settings: s, env: env.WithDefaults(), unlock: unlock, opening: make(chan struct{}, 2*runtime.GOMAXPROCS(0)),
		orgs: map[string]*org{}, byServerName: map[string]*org{}, reserved: map[string]bool{}}
	h.metrics, h.disk = newMetrics(h), monitor.NewDisk(s.Dir, h.env.ProbeDisk)
	h.proxy = monitor.Proxy{URL: s.ReverseProxyURL(), Backend: s.Listeners().HTTP, Dial: env.DialOwnURL}
	if err = h.listen(); err == nil {
		err = h.load()
	}
	if err == nil {
		h.https, err = webCerts{h}.wrap(h.web)
	}
	if err != nil {
		h.Close()
		return nil, err
	}
	h.own = ownRoutes(h)
	return h, nil
}

func validateSettings(s config.Settings) error {
	base, _ := url.Parse(s.URL)
	credentials := os.Getenv("CREDENTIALS_DIRECTORY")
	switch {
	case credentials != "" && datadir.PathExists(filepath.Join(credentials, keyring.KeyFile)):
		return config.Invalid(keyring.KeyFile, "all organizations would share this systemd credential; remove it, so that each has its own key")
	case datadir.HasNode(s.Dir):
		return config.Invalid("dir", "%s contains a node; give the host its own directory, and then use `tradepost org move in`", s.Dir)
	case s.URL == "" && (s.WebCert != "" || s.BehindProxy):
		return config.Invalid("url", "required: with https://crm.example.com, organizations are at https://NAME.crm.example.com")
	case base != nil && net.ParseIP(base.Hostname()) != nil:
		return config.Invalid("url", "must have a domain name, because each organization gets a subdomain")
	case s.Listen.Gossip != "" || s.Relay:
		return config.Invalid("listen", "a host has no gossip or relay port; remove those settings")
	case len(s.SignIn.OpenID)+len(s.MCPWriters) > 0 || s.SignIn.Domain != "":
		return config.Invalid("sign_in", "organizations must not share sign_in.openid, sign_in.domain or mcp_writers; set them in orgs/NAME/settings.yaml")
	}
	return nil
}

func (h *Host) listen() (err error) {
	s := &h.settings
	s.Listen = s.Listeners()
	if s.URL != "" {
		s.URL = s.NodeURL()
	}
	for _, port := range []struct {
		flag   string
		addr   *string
		listen func(string) (net.Listener, error)
		into   *net.Listener
	}{
		{"--http", &s.Listen.HTTP, h.env.ListenHTTP, &h.web},
		{"--sync", &s.Listen.Sync, h.env.Listen, &h.sync},
		{"--raft", &s.Listen.Raft, h.env.Listen, &h.raft},
	} {
		if *port.into, err = port.listen(*port.addr); err != nil {
			message := "cannot listen on the address; choose another with " + port.flag
			return &crm.Error{Code: crm.CodeUnavailable, Op: "listen", Item: *port.addr, Message: message, Err: err}
		}
		if strings.HasSuffix(*port.addr, ":0") {
			*port.addr = (*port.into).Addr().String()
		}
	}
	h.tunnels = tunnel.Listen(h.sync, nil)
	h.sync = h.tunnels
	_, port, _ := net.SplitHostPort(s.Listen.HTTP)
	h.base, err = url.Parse(cmp.Or(s.URL, "http://localhost:"+port))
	return err
}

func (h *Host) load() (err error) {
	s := &h.settings
	if err := errors.Join(os.RemoveAll(s.Path("tmp")), datadir.MakeDir(s.Path("tmp"))); err != nil {
		return err
	}
	integrity.RebuildHost(*s, h.env)
	if datadir.Missing(s.Path("admin.token")) { // deleting the file also revokes the token
		if err = datadir.RemoveIfExists(s.Path("tokens.json")); err == nil {
			_, err = datadir.NewAdminToken(s.Dir, h.env)
		}
		if err != nil {
			return err
		}
	}
	if h.tokens, err = auth.LoadTokens(s.Dir); err != nil {
		return err
	}
	entries, err := os.ReadDir(s.Path("orgs"))
	for _, e := range entries {
		if api.ValidateOrgName(e.Name()) != nil {
			continue
		}
		o := newOrg(h, e.Name(), s.Path("orgs", e.Name()))
		h.orgs[o.name] = o
		if err := o.load(); err != nil {
			o.fail(err)
		}
	}
	return err
}

// Addresses returns the addresses that the host listens on.
func (h *Host) Addresses() config.Addresses { return h.settings.Listen }

// Run serves until ctx ends or a port fails. It closes all organizations before it returns.
func (h *Host) Run(ctx context.Context) error {
	h.env.Logger.Info("host started", "version", h.env.Version, "dir", h.settings.Dir, "url", h.base.String(), "http", h.settings.Listen.HTTP,
		"sync", h.settings.Listen.Sync, "raft", h.settings.Listen.Raft, "organizations", len(h.list()))
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return httpapi.Serve(ctx, h.https, h, h.env.Logger) })
	g.Go(func() error { return h.acceptNodes(ctx, h.sync, master.ListenSync) })
	g.Go(func() error { return h.acceptNodes(ctx, h.raft, master.ListenRaft) })
	g.Go(func() error { return h.https.Run(ctx) })
	g.Go(func() error { return h.disk.Run(ctx) })
	g.Go(func() error { return h.proxy.Run(ctx) })
	h.keepTending(ctx)
	h.shutDownAll()       // ends event streams, which the HTTP server waits for
	defer h.shutDownAll() // a request in progress may have created an organization
	return g.Wait()
}

func (h *Host) shutDownAll() {
	var wg sync.WaitGroup
	for _, o := range h.list() {
		wg.Go(o.shutDown)
	}
	wg.Wait()
}

// Close closes the ports and unlocks the directory. Call it after Run has returned.
func (h *Host) Close() {
	for _, l := range []net.Listener{h.web, h.sync, h.raft} {
		if l != nil {
			l.Close()
		}
	}
	h.unlock()
}

// keepTending gives each organization its own goroutine, so that one that hangs delays no other.
func (h *Host) keepTending(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	tick := time.NewTicker(tendInterval)
	defer tick.Stop()
	for {
		for _, o := range toTend(h.statuses(), h.env.Now(), h.settings.Host.MaxOpen) {
			if o.transition.TryAcquire(1) {
				wg.Go(func() {
					defer o.transition.Release(1)
					o.tend(ctx)
				})
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// toTend returns the open organizations, and a few closed ones with due work, longest overdue first. A tenth of maxOpen
// is always available for due work, so that requests cannot postpone it forever.
func toTend(all []status, now time.Time, maxOpen int) (out []*org) {
	const maxWakes = 8 // leaves the processors to requests
	var due []status
	background := 0
	for _, s := range all {
		switch {
		case s.running != nil:
			if out = append(out, s.org); s.lastUsed.IsZero() && !s.busy {
				background++
			}
		case s.State == api.OrgActive && !s.WakeAt.After(now) && !s.retryAt.After(now):
			due = append(due, s)
		}
	}
	slices.SortFunc(due, func(a, b status) int { return a.WakeAt.Compare(b.WakeAt) })
	room := min(maxWakes, max(maxOpen-len(out), maxOpen/10+1-background))
	for i, s := range due {
		if i < room || s.Usage.Masters > 1 {
			out = append(out, s.org)
		}
	}
	return out
}

// makeRoom closes the least recently used organization that is not in use, if too many are open. Busy ones do not
// count, because enough of them would leave no room for the others.
func (h *Host) makeRoom() {
	open := slices.DeleteFunc(h.statuses(), func(s status) bool { return s.running == nil || s.busy })
	if len(open) < h.settings.Host.MaxOpen {
		return
	}
	slices.SortFunc(open, func(a, b status) int { return a.lastUsed.Compare(b.lastUsed) })
	for _, s := range open {
		if !s.lastUsed.IsZero() && s.org.evict() { // one that was opened for due work closes soon anyway
			return
		}
	}
}

func (h *Host) list() []*org {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return slices.Collect(maps.Values(h.orgs))
}

func (h *Host) statuses() (out []status) {
	orgs := h.list()
	out = make([]status, len(orgs))
	for i, o := range orgs {
		out[i] = o.status()
	}
	return out
}

func (h *Host) find(name string) (*org, error) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if o := h.orgs[name]; o != nil {
		return o, nil
	}
	return nil, notFound(name)
}

func notFound(name string) error {
	return &crm.Error{Code: api.CodeOrgNotFound, Item: app.Truncate(name), Message: "there is no such organization; check the spelling"}
}

// route sends connections for a TLS server name to o. It refuses a second copy of an organization.
func (h *Host) route(serverName string, o *org) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if other := h.byServerName[serverName]; other != nil && other.name != o.name {
		return alreadyHosted(other)
	}
	h.byServerName[serverName] = o
	return nil
}

func alreadyHosted(o *org) error {
	return &crm.Error{Code: crm.CodeExists, Message: "this host already has this organization under the name " + o.name + "; use that one, or delete it first"}
}

func (h *Host) routed(serverName string) *org {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.byServerName[serverName]
}
