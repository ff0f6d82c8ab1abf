package host

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/host/transfer"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

func TestLifecycle(t *testing.T) {
	t.Parallel()
	h, ctx := newHost(t), t.Context()
	c := h.add("acme")
	id := must(addAccount(t, c))
	stream := must(c.Stream(ctx, "/api/v1/changes"))
	defer stream.Body.Close()
	wantCode(t, errOf(h.Delete(ctx, "acme")), api.CodeOrgState)
	must(h.Suspend(ctx, "acme"))
	_, _ = io.Copy(io.Discard, stream.Body) // returns only if the stream has ended
	h.stop()
	h.start()
	wantCode(t, getAccount(t, c, id), api.CodeOrgSuspended)
	must(h.Resume(ctx, "acme"))
	check(t, getAccount(t, c, id))
	must(h.Suspend(ctx, "acme"))
	must(h.Delete(ctx, "acme"))
	wantCode(t, getAccount(t, c, id), api.CodeOrgNotFound)
	if left := must(filepath.Glob(h.settings.Path("*", "*"))); len(left) > 0 {
		t.Errorf("files remain: %v", left)
	}
	wantCode(t, getAccount(t, h.add("acme"), id), crm.CodeNotFound)
}

func TestOlderFormat_IsRefusedAndUnchanged(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	h.add("acme")
	h.stop()
	check(t, os.WriteFile(h.settings.Path("orgs", "acme", "node", "node.json"), []byte(`{"format":1}`), 0o600))
	record := h.settings.Path("orgs", "acme", "org.json")
	before := string(must(os.ReadFile(record)))
	h.start()
	wantCode(t, errOf(h.Resume(t.Context(), "acme")), crm.CodeFormat)
	if after := string(must(os.ReadFile(record))); after != before {
		t.Errorf("org.json changed from %s to %s", before, after)
	}
}

func TestSettingsFile(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	h.add("acme")
	for content, valid := range map[string]bool{"file_mb: 5": true, "listen: {http: 'localhost:1'}": false, "dir: other": false} {
		must(h.Suspend(t.Context(), "acme"))
		check(t, os.WriteFile(h.settings.Path("orgs", "acme", "settings.yaml"), []byte(content), 0o600))
		if _, err := h.Resume(t.Context(), "acme"); (err == nil) != valid {
			t.Errorf("%s: got error %v", content, err)
		}
	}
}

func TestOrgOfDir(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	h.add("acme")
	for dir, want := range map[string]string{"orgs/acme/node": "acme", "orgs/acme/copy": "", "node": ""} {
		if got, ok := OrgOfDir(h.settings.Path(dir)); got != want || ok != (want != "") {
			t.Errorf("%s: got %q, %t; want %q", dir, got, ok, want)
		}
	}
}

func TestResume_AfterTheCertificateHasExpired(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	c := h.add("acme")
	id := must(addAccount(t, c))
	must(h.Suspend(t.Context(), "acme"))
	h.skew.Add(int64(2 * auth.NodeCertTTL))
	must(h.Resume(t.Context(), "acme"))
	check(t, getAccount(t, c, id))
}

func TestIdle_ClosesAndReopens(t *testing.T) {
	t.Parallel()
	h := newHost(t, func(s *config.Settings) { s.Host.MaxOpen = 1 })
	c, other := h.add("acme"), h.add("globex")
	id := must(addAccount(t, c))
	cookie := accept(c.BaseURL, must(h.Invite(t.Context(), "acme", "")).Link).Cookies()[0]
	if !h.advance(3*time.Minute, "acme").Open || h.advance(2*time.Minute, "acme").Open {
		t.Fatal("it did not close at the idle timeout")
	}
	if resp, body := send("GET", c.BaseURL+"/api/v1/session", "", "Cookie", cookie.Name+"="+cookie.Value); resp.StatusCode != http.StatusOK {
		t.Errorf("the session did not survive: %s", body)
	}
	check(t, getAccount(t, c, id))
	h.advance(0, "acme")
	if must(addAccount(t, other)); h.org("acme").Open {
		t.Error("max_open is exceeded")
	}
	openAfter := func(d time.Duration) bool { return h.advance(d, "acme").Open }
	if !openAfter(retryDelay) || openAfter(time.Minute) || openAfter(23*time.Hour) || !openAfter(time.Hour) {
		t.Error("it must open briefly after an eviction, and then once a day")
	}
}

func TestIdle_WakesForDueWork(t *testing.T) {
	slow(t)
	t.Parallel()
	var attempts atomic.Int32
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		attempts.Add(1)
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	t.Cleanup(receiver.Close)
	h := newHost(t, func(s *config.Settings) {
		s.EgressAllow, s.Host.IdleTimeout = []string{"127.0.0.1"}, config.MinIdleTimeout
	})
	c := h.add("acme")
	must(c.Webhooks().Create(t.Context(), api.NewWebhook{Name: "sync", URL: receiver.URL, Events: []string{"account.*"}}))
	must(addAccount(t, c))
	await(t, "a first attempt", func() bool { return attempts.Load() > 0 })
	await(t, "it to close between two attempts", func() bool { return !h.advance(200*time.Millisecond, "acme").Open })
	h.stop()
	before := attempts.Load()
	h.skew.Add(int64(3 * time.Hour))
	h.start()
	await(t, "another attempt", func() bool { return attempts.Load() > before })
}

func TestIdle_BacksUpOnlyAfterChanges(t *testing.T) {
	slow(t)
	t.Parallel()
	target := t.TempDir()
	h := newHost(t, func(s *config.Settings) {
		s.Host.IdleTimeout, s.Backup.Every = config.MinIdleTimeout, time.Hour
		s.Backup.Target, s.Backup.Recipients = target, []string{must(age.GenerateX25519Identity()).Recipient().String()}
	})
	h.skew.Store(int64(time.Until(time.Now().Truncate(time.Hour).Add(70 * time.Minute)))) // far from the next hourly backup
	c := h.add("acme")
	must(addAccount(t, c))
	resp, metrics := send("GET", c.BaseURL+"/metrics", "", "Authorization", "Bearer "+c.Token)
	if resp.StatusCode != http.StatusOK || strings.Contains(metrics, target) {
		t.Errorf("the organization's metrics are unavailable (%s), or name the provider's backup target", resp.Status)
	}
	o := must(h.host.find("acme"))
	await(t, "it to stay closed for hours", func() bool {
		closedFor := o.status().WakeAt.Sub(h.host.env.Now())
		h.advance(max(closedFor, time.Second), "acme")
		return closedFor > 12*time.Hour
	})
	entries := must(os.ReadDir(target))
	backupDir := func() string { return filepath.Join(target, "acme."+must(datadir.ReadIdentity(o.nodeDir())).Cluster) }
	if !o.status().Usage.BackedUp || len(entries) != 1 || len(must(os.ReadDir(backupDir()))) == 0 {
		t.Errorf("the target has %v", entries)
	}
}

func TestThreeHosts_SurviveTheLossOfOne(t *testing.T) {
	slow(t)
	t.Parallel()
	peers := func(s *config.Settings) { s.Host.Peers = []string{"127.0.0.1"} }
	first, second, third, ctx := newHost(t, peers), newHost(t, peers), newHost(t, peers), t.Context()
	id := must(addAccount(t, first.add("acme")))
	wantCode(t, errOf(first.Replicate(ctx, "acme", newHost(t).Orgs)), egress.CodeRefused)
	must(first.Replicate(ctx, "acme", second.Orgs))
	must(first.Replicate(ctx, "acme", third.Orgs))
	if !third.advance(6*time.Minute, "acme").Open {
		t.Error("one of three masters was closed")
	}
	third.skew.Store(0)
	wantCode(t, errOf(transfer.Out(ctx, first.Client, "acme", newSettings(t))), api.CodeOrgState)
	first.stop()
	check(t, getAccount(t, third.client("acme"), id))
	await(t, "a new leader", func() (ok bool) {
		id, _ = addAccount(t, second.client("acme"))
		return id != ""
	})
	first.start()
	await(t, "the first host to catch up", func() bool { return getAccount(t, first.client("acme"), id) == nil })
}

func TestSignUp(t *testing.T) {
	t.Parallel()
	sink := smtpsink.New(t, nil, false, nil)
	h := newHost(t, func(s *config.Settings) {
		s.Host.SignUp, s.URL = true, "http://"+strings.Replace(s.Listen.HTTP, "127.0.0.1", "localhost", 1)
		s.Host.Mail = mail.Settings{Server: sink.Addr, From: "crm@example.com", Plain: true}
	})
	request := func(method, target, form string, want int) string {
		t.Helper()
		resp, body := send(method, target, form, "Content-Type", "application/x-www-form-urlencoded")
		if resp.StatusCode != want {
			t.Fatalf("%s %s %s: %s, want %d", method, target, form, resp.Status, want)
		}
		return body
	}
	submit := func(name string, want int) {
		t.Helper()
		request("POST", h.Client.BaseURL+"/signup", "email=ana@example.com&name="+name, want)
	}
	nextLink := func() string { return regexp.MustCompile(`http://\S+`).FindString(sink.Next(t).Text) }
	submit("www", 409)
	submit("../x", 400)
	submit("acme", 200)
	link := nextLink()
	request("GET", link, "", 200)
	request("POST", link+"A", "", 404)
	wantCode(t, errOf(h.Get(t.Context(), "acme")), api.CodeOrgNotFound)
	shown := regexp.MustCompile(`#setup=\w+`).FindString(request("POST", link, "", 200))
	emailed := nextLink()
	if shown == "" || !strings.Contains(emailed, shown) {
		t.Errorf("the second email has the link %s", emailed)
	}
	if resp := accept(h.org("acme").URL, emailed); resp.StatusCode != http.StatusCreated {
		t.Errorf("the setup link: %s", resp.Status)
	}
	request("POST", link, "", 404)
	submit("acme", 409)
	submit("second", 200)
	submit("third", 200)
	submit("fourth", 429)
	h.skew.Add(int64(signUpTTL))
	request("POST", nextLink(), "", 404)
}

func TestSetupLink_SurvivesARestartAndWorksOnce(t *testing.T) {
	t.Parallel()
	h, ctx := newHost(t), t.Context()
	lost := must(h.Create(ctx, api.NewOrg{Name: "acme", Admin: "ana+crm@example.com"}))
	link := must(h.Invite(ctx, "acme", "")).Link
	h.stop()
	h.start()
	use := func(link, kind string, want int) {
		t.Helper()
		if resp := accept(lost.URL, link); resp.StatusCode != want || !strings.Contains(link, kind) {
			t.Fatalf("%s: %s, want %s and %d", link, resp.Status, kind, want)
		}
	}
	use(lost.Link, "#setup=", 401)
	use(link, "#setup=", 201)
	use(link, "#setup=", 401)
	use(must(h.Invite(ctx, "acme", "")).Link, "#invitation=", 201)
	must(h.client("acme").Company().Change(ctx, api.CompanyChange{Letterhead: api.Fields{"name": "Acme Ltd"}, Currency: "GBP", Country: "GB"}))
	for _, path := range []string{"/signin", "/portal/api/v1/about", "/forms/contact", "/unsubscribe/test"} {
		if _, body := send("GET", lost.URL+path, ""); !strings.Contains(body, "Acme Ltd") {
			t.Errorf("%s lacks the company's name: %.300s", path, body)
		}
	}
}
