package server_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/internal/tunnel"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/diskcrypt"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// behindReverseProxy gives a master the URL of a new reverse proxy, whose certificate nobody trusts.
func behindReverseProxy(t *testing.T) servertest.Option {
	return func(s *config.Settings, _ *config.Env) {
		proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.Listen.HTTP})
		front := httptest.NewUnstartedServer(proxy)
		proxy.ErrorLog = log.New(io.Discard, "", 0)
		front.Config.ErrorLog = proxy.ErrorLog
		front.StartTLS()
		t.Cleanup(front.Close)
		s.URL, s.BehindProxy = front.URL, true
	}
}

func refusingDials(addrs ...string) servertest.Option {
	return func(_ *config.Settings, env *config.Env) {
		dial := env.Dial
		env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			if slices.Contains(addrs, addr) {
				return nil, syscall.ECONNREFUSED
			}
			return dial(ctx, addr)
		}
	}
}

func TestTunnel_BranchNeedsOnlyHTTPS(t *testing.T) {
	t.Parallel()
	hq, ctx := servertest.InitMaster(t, behindReverseProxy(t)), t.Context()
	_, err := hq.Client.Territories().Add(ctx, "iberia", "Iberia", 0)
	must(t, err)
	branch := hq.AddBranch(t, "lisbon", "iberia", refusingDials(hq.Settings.Listen.Sync))
	if s, err := branch.Status(ctx); err != nil || s.Tunnel != hq.Settings.URL {
		t.Fatalf("the status has the tunnel %q: %v", s.Tunnel, err)
	}
	servertest.Eventually(t, branch.Keys().CheckCanEncrypt)
	must(t, branch.RenewCert(ctx))

	branch.Disconnect(t)
	account, content := branch.Create(t, "account", api.Fields{"name": "Acme"}), randomBytes(100_000)
	info := client.FileInfo{Name: "a.bin", Size: int64(len(content)), ModifiedAt: time.Now()}
	_, err = branch.Client.Files().Attach(ctx, "account", account, info, bytes.NewReader(content))
	must(t, err)
	hq.WantCount(t, "account", "", 0)
	branch.Reconnect(t)
	branch.Sync(t, hq)
	files, err := hq.Client.Files().List(ctx, "account", account)
	must(t, err)
	var got bytes.Buffer
	servertest.Eventually(t, func() error { return hq.Client.Files().Download(ctx, files[0].ID, &got) })
	if !bytes.Equal(got.Bytes(), content) {
		t.Error("the file differs at the master")
	}

	// The branch learns a new URL through the earlier one, and later needs neither that nor its database.
	earlier := strings.TrimPrefix(hq.Settings.URL, "https://")
	hq.Restart(t, behindReverseProxy(t))
	var id datadir.Identity
	servertest.Eventually(t, func() (err error) {
		if id, err = datadir.ReadIdentity(branch.Settings.Dir); err == nil && id.MasterURLs[hq.Settings.Listen.Sync] != hq.Settings.URL {
			err = fmt.Errorf("the branch has saved %v", id.MasterURLs)
		}
		return err
	})
	branch.Restart(t, refusingDials(earlier))
	branch.Sync(t, hq)
	branch.Stop()
	must(t, diskcrypt.WithKeysFromMasters(ctx, branch.Settings, id, branch.Env, func(*fieldcrypt.Ring) error { return nil }))
}

func TestTunnel_ReachesOnlyTheSyncPortsOfMasters(t *testing.T) {
	t.Parallel()
	first := servertest.InitMaster(t, behindReverseProxy(t))
	shared := first.Settings.URL
	second := first.Join(t, "hq", auth.RoleNonvoter, func(s *config.Settings, _ *config.Env) { s.URL, s.BehindProxy = shared, true })
	ca, err := auth.LoadCACert(first.Settings.Dir)
	must(t, err)
	cert, err := auth.LoadNodeCert(first.Settings.Dir, ca)
	must(t, err)
	reach := func(addr, protocol string) (id auth.Identity, err error) {
		env := servertest.Env()
		refusingDials(addr)(nil, &env)
		d := tunnel.NewDialer(env.Dial, "", map[string]string{addr: shared})
		c, err := peer.Dial(t.Context(), d.Dial, addr, auth.ClientTLS(cert, ca, time.Now, nil, protocol))
		if err != nil {
			return id, err
		}
		defer c.Close()
		return auth.PeerIdentity(c.ConnectionState())
	}
	for addr, want := range map[string]*servertest.Node{
		first.Settings.Listen.Sync: first, second.Settings.Listen.Sync: second, second.Settings.Listen.Raft: first,
	} {
		if id, err := reach(addr, auth.ALPNSync); err != nil || id.Node != uint32(want.Identity().Node) {
			t.Errorf("a tunnel to %s reached %v: %v", addr, id, err)
		}
		if _, err := reach(addr, auth.ALPNRaft); err == nil {
			t.Errorf("a tunnel to %s carries Raft", addr)
		}
	}
	second.Stop()
	if _, err := reach(second.Settings.Listen.Sync, auth.ALPNSync); err != nil {
		t.Errorf("no master serves the tunnel to a stopped one: %v", err)
	}
}

func TestJoinSettings_KeepTheProxyOfTheEnvironment(t *testing.T) {
	token, err := auth.JoinString{Token: auth.JoinToken{ID: "00000000"}, Role: auth.RoleReplica, Endpoints: []string{"hq:7400"},
		MasterURLs: map[string]string{"hq:7400": "https://hq.example.com"}}.Encode()
	must(t, err)
	t.Setenv("HTTPS_PROXY", "http://proxy:3128")
	for noProxy, want := range map[string]string{"other.example.com": "http://proxy:3128", ".example.com": ""} {
		t.Setenv("NO_PROXY", noProxy)
		if s, err := server.JoinSettings(servertest.Settings(t), token, servertest.Env()); err != nil || s.Proxy != want {
			t.Errorf("with NO_PROXY=%s, the proxy is %q: %v", noProxy, s.Proxy, err)
		}
	}
}

func TestOffline_NamesTheProxyAndItsFileOnce(t *testing.T) {
	t.Parallel()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusProxyAuthRequired)
	}))
	defer proxy.Close()
	s := servertest.Settings(t)
	s.Proxy = "ana:s3cret@" + proxy.Listener.Addr().String()
	d := datadir.Identity{Node: 4}.Dialer(s, config.Env{}.WithDefaults().Dial)
	_, first := d.Dial(t.Context(), "https://hq1.example.com")
	_, second := d.Dial(t.Context(), "https://hq2.example.com")
	self := health.Self{Sync: api.SyncStatus{State: api.SyncOffline}, ConnectErr: errors.Join(first, second)}
	got := health.OfSelf(self).Problems[0].String()
	for text, want := range map[string]int{"rejected": 1, s.Path(config.FileName): 1, "firewall": 0, "HTTPS_PROXY": 0, "s3cret": 0} {
		if strings.Count(got, text) != want {
			t.Errorf("got %q, want %q %d times", got, text, want)
		}
	}
}

func TestJoin_NamesAProxyFailureFirst(t *testing.T) {
	t.Parallel()
	token, err := auth.JoinString{Token: auth.JoinToken{ID: "00000000"}, Role: auth.RoleReplica, Endpoints: []string{"a:7400", "b:7400"},
		MasterURLs: map[string]string{"a:7400": "https://a.example.com", "b:7400": "https://b.example.com"}}.Encode()
	must(t, err)
	s, env := servertest.Settings(t), servertest.Env()
	s.Proxy = "http://proxy:3128"
	env.Dial = func(context.Context, string) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	_, err = server.Join(t.Context(), s, token, env)
	const cause = "cannot reach the proxy proxy:3128"
	if got := fmt.Sprint(err); !strings.HasPrefix(got, "join: "+cause) || strings.Count(got, cause) != 1 || strings.Contains(got, "7400") {
		t.Errorf("got %q, want only %q and its fix", got, cause)
	}
}
