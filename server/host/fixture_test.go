package host

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/platform"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/test/testport"
)

var quiet = config.Env{
	Logger:     slog.New(slog.DiscardHandler),
	MaxBackoff: 100 * time.Millisecond,
	Passwords:  auth.InsecureTestPasswords(),
	GrowBytes:  1 << 20,
}

// loopback reaches every host name at 127.0.0.1, and follows no redirect.
var loopback = &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(_ context.Context, _, addr string) (net.Conn, error) {
		_, port, _ := net.SplitHostPort(addr)
		return net.Dial("tcp", "127.0.0.1:"+port)
	}}}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func errOf[T any](_ T, err error) error { return err }

func wantCode(t *testing.T, err error, code crm.Code) {
	t.Helper()
	if err == nil || crm.CodeOf(err) != code {
		t.Fatalf("got error %v, want code %s", err, code)
	}
}

func await(t *testing.T, description string, ok func() bool) {
	t.Helper()
	servertest.Eventually(t, func() error {
		if !ok() {
			return fmt.Errorf("timed out waiting for %s", description)
		}
		return nil
	})
}

func slow(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for real timers")
	}
}

func newSettings(t *testing.T) config.Settings {
	s := config.Default()
	s.Dir, s.Listen = t.TempDir(), config.Addresses{HTTP: testport.Reserve(t), Sync: testport.Reserve(t), Raft: testport.Reserve(t)}
	return s
}

// background calls run until the test ends or stop is called.
func background(t *testing.T, run func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := run(ctx); err != nil {
			t.Error(err)
		}
	})
	stop = func() { cancel(); wg.Wait() }
	t.Cleanup(stop)
	return stop
}

func clientOf(address, dir string) *client.Client {
	return &client.Client{BaseURL: address, Token: must(server.ReadAdminToken(dir)), HTTP: loopback}
}

// A testHost is a running host whose clock can be moved forward.
type testHost struct {
	client.Orgs
	Client   *client.Client
	t        *testing.T
	settings config.Settings
	host     *Host
	skew     atomic.Int64                  // nanoseconds
	panicIn  atomic.Pointer[string]        // the next call of the clock below a function with this name panics
	disk     atomic.Pointer[platform.Disk] // nil: healthy
	stop     func()
}

func newHost(t *testing.T, configure ...func(*config.Settings)) *testHost {
	h := &testHost{t: t, settings: newSettings(t)}
	h.settings.Host.Quota.RequestsPerSecond = 0
	for _, f := range configure {
		f(&h.settings)
	}
	h.start()
	return h
}

func (h *testHost) now() time.Time {
	if name := h.panicIn.Load(); name != nil && strings.Contains(string(debug.Stack()), *name) && h.panicIn.CompareAndSwap(name, nil) {
		panic("injected bug")
	}
	return time.Now().Add(time.Duration(h.skew.Load()))
}

func (h *testHost) start() {
	env := quiet
	env.Now = h.now
	env.ProbeDisk = func(string) platform.Disk { return *cmp.Or(h.disk.Load(), &platform.Disk{}) }
	opened := must(Open(h.settings, env))
	h.host, h.Client = opened, clientOf("http://"+h.settings.Listen.HTTP, h.settings.Dir)
	h.Orgs = h.Client.Orgs()
	h.stop = background(h.t, func(ctx context.Context) error {
		defer opened.Close()
		return opened.Run(ctx)
	})
}

// add creates an organization and returns a client with its operator's token.
func (h *testHost) add(name string) *client.Client {
	must(h.Create(h.t.Context(), api.NewOrg{Name: name, Admin: "ana@example.com"}))
	return h.client(name)
}

func (h *testHost) client(name string) *client.Client {
	o := must(h.host.find(name))
	return clientOf(o.url(), o.nodeDir())
}

func (h *testHost) org(name string) api.Org { return must(h.Get(h.t.Context(), name)) }

// advance moves the clock, and tends an organization without waiting for the next tick.
func (h *testHost) advance(d time.Duration, name string) api.Org {
	o := must(h.host.find(name))
	await(h.t, "requests to end", func() bool { return o.status().inUse == 0 })
	h.skew.Add(int64(d))
	check(h.t, o.transition.Acquire(h.t.Context(), 1))
	defer o.transition.Release(1)
	o.tend(h.t.Context())
	return o.status().toAPI()
}

// runNode runs a master or replica outside a host.
func runNode(t *testing.T, s config.Settings, env config.Env) (n *server.Node, stop func()) {
	n = must(server.Open(s, env))
	return n, background(t, func(ctx context.Context) error { return errors.Join(n.Run(ctx), n.Close()) })
}

// startNode is like runNode, and waits until the node is ready.
func startNode(t *testing.T, s config.Settings) (c *client.Client, stop func()) {
	n, stop := runNode(t, s, quiet)
	await(t, "the node to be ready", func() bool { return n.API().Ready() == nil })
	return clientOf("http://"+s.Listen.HTTP, s.Dir), stop
}

// branchToken adds the site lisbon and returns a join token for it.
func branchToken(t *testing.T, c *client.Client) string {
	must(c.Territories().Add(t.Context(), "iberia", "Iberia", 0))
	must(c.Sites().Add(t.Context(), api.NewSite{
		Name: "lisbon", Territories: []string{"iberia"}, SiteSettings: api.SiteSettings{HomeTerritory: new("iberia")},
	}, 0))
	return must(c.Nodes().Add(t.Context(), api.NewNode{Site: "lisbon"})).Token
}

func addAccount(t *testing.T, c *client.Client) (id string, err error) {
	r, err := c.Records().Create(t.Context(), "account", api.Fields{"name": rand.Text()}, 0)
	if err != nil {
		return "", err
	}
	return r.Item.ID, nil
}

func getAccount(t *testing.T, c *client.Client, id string) error {
	_, _, err := c.Records().Get(t.Context(), "account", id, client.ReadOptions{})
	return err
}

// send makes a request with headers given as name, value, and so on.
func send(method, target, body string, headers ...string) (*http.Response, string) {
	r := must(http.NewRequest(method, target, strings.NewReader(body)))
	r.Header.Set("Content-Type", "application/json")
	for h := range slices.Chunk(headers, 2) {
		r.Header.Set(h[0], h[1])
	}
	r.Host = cmp.Or(r.Header.Get("Host"), r.Host)
	resp := must(loopback.Do(r))
	defer resp.Body.Close()
	return resp, string(must(io.ReadAll(resp.Body)))
}

const password = "seven crates of ripe quinces"

// accept uses a setup or invitation link at an address, and signs in.
func accept(address, link string) *http.Response {
	if setup := must(url.ParseQuery(must(url.Parse(link)).EscapedFragment())); setup.Has("setup") {
		login := fmt.Sprintf(`"email": %q, "password": %q`, setup.Get("email"), password)
		resp, _ := send("POST", address+"/api/v1/session/setup", fmt.Sprintf(`{"secret": %q, "name": "Ana", %s}`, setup.Get("setup"), login))
		if resp.StatusCode == http.StatusNoContent {
			resp, _ = send("POST", address+"/api/v1/session", "{"+login+"}")
		}
		return resp
	}
	_, secret, _ := strings.Cut(link, "#invitation=")
	resp, _ := send("POST", address+"/api/v1/session", fmt.Sprintf(`{"invitation": %q, "password": %q}`, secret, password))
	return resp
}
