package host

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

// Both organizations have a user with the same email address and password.
func TestIsolation_EveryRoute(t *testing.T) {
	t.Parallel()
	h, ctx := newHost(t), t.Context()
	own, other := h.add("acme"), h.add("globex")
	link := must(h.Invite(ctx, "globex", "")).Link
	if resp := accept(own.BaseURL, link); resp.StatusCode != http.StatusUnauthorized {
		t.Fatalf("another organization's invitation: %s", resp.Status)
	}
	ownCookie, cookie := accept(own.BaseURL, must(h.Invite(ctx, "acme", "")).Link).Cookies()[0], accept(other.BaseURL, link).Cookies()[0]
	users, _, err := other.Records().Page(ctx, "user", client.Query{})
	check(t, err)
	credentials := [][]string{
		{"Authorization", "Bearer " + other.Token},
		{"Authorization", "Bearer " + must(other.Users().CreateToken(ctx, "user", users.Items[0].ID)).Token},
		{"Cookie", cookie.Name + "=" + cookie.Value + "; " + ownCookie.Name + "=" + cookie.Value},
	}
	for _, c := range credentials {
		path := map[string]string{"Cookie": "/api/v1/session", "Authorization": "/api/v1/account"}[c[0]]
		if resp, body := send("GET", other.BaseURL+path, "", c...); resp.StatusCode != http.StatusOK {
			t.Fatalf("%s is not valid at its own organization: %s", c[0], body)
		}
	}
	tried, public := 0, 0
	refuses := func(method, target string, credentials [][]string) {
		for _, c := range credentials {
			if resp, body := send(method, target, "{}", c...); resp.StatusCode != http.StatusUnauthorized {
				t.Errorf("%s %s with a foreign %s: %s %.200s", method, target, c[0], resp.Status, body)
			}
			tried++
		}
	}
	fill := func(path string) string {
		return regexp.MustCompile(`\{.*?\}`).ReplaceAllString(strings.NewReplacer("{entity}", "account", "{$}", "").Replace(path), users.Items[0].ID)
	}
	for pattern := range operations(admin{h.host}) {
		method, path, _ := strings.Cut(pattern, " ")
		refuses(method, h.Client.BaseURL+fill(strings.Replace(path, "{name}", "globex", 1)), credentials)
	}
	refuses("GET", h.Client.BaseURL+"/metrics", credentials)
	credentials = append(credentials, []string{"Authorization", "Bearer " + h.Client.Token})
	routes := must(h.host.find("acme")).status().running.node.HTTP().Routes()
	for pattern, isPublic := range routes {
		method, path, _ := strings.Cut(pattern, " ")
		if !isPublic {
			refuses(method, own.BaseURL+fill(path), credentials)
			continue
		}
		public++
		anonymous, _ := send(method, own.BaseURL+fill(path), "{}")
		for _, c := range credentials {
			if resp, _ := send(method, own.BaseURL+fill(path), "{}", c...); resp.StatusCode < 400 && anonymous.StatusCode >= 400 {
				t.Errorf("%s accepted a foreign %s", pattern, c[0])
			}
		}
	}
	if t.Logf("%d routes, of which %d are public; %d requests to the others and to the host's API", len(routes), public, tried); tried < 800 {
		t.Error("routes are missing")
	}
	wantCode(t, own.Do(ctx, "GET", "/api/v1/status/profile?kind=heap", nil, nil), crm.CodeForbidden)
	_, metrics := send("GET", own.BaseURL+"/metrics", "", "Authorization", "Bearer "+own.Token)
	describesHost := strings.Contains(metrics, "go_goroutines") || strings.Contains(metrics, "disk_free")
	if strings.Contains(metrics, "globex") || describesHost || !strings.Contains(metrics, "build_info") {
		t.Error("an organization's metrics are missing, or describe the shared process")
	}
}

func TestIsolation_Nodes(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	own, foreign := must(auth.ParseJoinString(branchToken(t, h.add("acme")))), must(auth.ParseJoinString(branchToken(t, h.add("globex"))))
	wantCode(t, errOf(h.client("acme").Nodes().Add(t.Context(), api.NewNode{Site: headOffice, Role: "master"})), crm.CodeForbidden)
	foreign.CAPin = own.CAPin
	_, err := server.Join(t.Context(), newSettings(t), must(foreign.Encode()), quiet)
	if err == nil || crm.CodeOf(err) == crm.CodeUnavailable {
		t.Errorf("another organization's join token: %v", err)
	}
	must(server.Join(t.Context(), newSettings(t), must(own.Encode()), quiet))

	dir := must(h.host.find("globex")).nodeDir()
	ca := must(auth.LoadCACert(dir))
	cert := must(auth.LoadNodeCert(dir, ca))
	for addr, protocol := range map[string]string{h.settings.Listen.Sync: auth.ALPNKeys, h.settings.Listen.Raft: auth.ALPNRaft} {
		for name, want := range map[string]string{auth.ClusterServerName(own.CAPin): "unknown certificate authority", "acme.localhost": "EOF", "": "EOF"} {
			cfg := auth.ClientTLS(cert, ca, time.Now, nil, protocol)
			cfg.ServerName, cfg.VerifyConnection = name, nil
			c := tls.Client(must(net.Dial("tcp", addr)), cfg)
			if _, err := c.Read(make([]byte, 1)); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s for server name %q: got %v, want %s", protocol, name, err, want)
			}
			c.Close()
		}
	}
}

func TestIsolation_ProvidersMailServer(t *testing.T) {
	t.Parallel()
	sink := smtpsink.New(t, nil, false, nil)
	h := newHost(t, func(s *config.Settings) {
		s.URL = "http://" + strings.Replace(s.Listen.HTTP, "127.0.0.1", "localhost", 1)
		s.Host.Mail = mail.Settings{Server: sink.Addr, From: "Provider <crm@provider.example>", Plain: true}
	})
	c, ctx := h.add("acme"), t.Context()
	must(c.Company().Change(ctx, api.CompanyChange{Letterhead: api.Fields{"name": "Acme Ltd"}}))
	_, port, _ := net.SplitHostPort(sink.Addr)
	own := api.MailServerInput{MailServer: api.MailServer{From: "eva@globex.example"}, TestTo: "rui@example.com"}
	for _, own.Server = range []string{"10.0.0.1:25", "169.254.169.254:80", "localhost:" + port, sink.Addr} {
		if err := errOf(c.Company().SetMailServer(ctx, own)); !strings.Contains(fmt.Sprint(err), "public address") {
			t.Errorf("%s: got %v, want a refusal", own.Server, err)
		}
	}
	if got := must(c.Company().MailServer(ctx)); !got.Provider || got.MailServer != (api.MailServer{}) {
		t.Errorf("got %+v, want no details of the provider's server", got)
	}
	user := must(c.Records().Create(ctx, "user", api.Fields{"name": "Rui", "email": "rui@example.com"}, 0)).Item.ID
	invite := func() string {
		_, body := send("POST", c.BaseURL+"/api/v1/user/"+user+"/invitation", `{"send_email": true}`, "Authorization", "Bearer "+c.Token)
		return body
	}
	invite()
	if m := sink.Next(t); m.Header.Get("From") != `"Acme Ltd" <crm@provider.example>` || !strings.Contains(m.Text, c.BaseURL+"/signin#") {
		t.Errorf("got %+v, want the company's name and link", m)
	}

	provider := &mail.Sender{Settings: h.settings.Host.Mail, AllowedNetworks: config.AllNetworks}
	node := must(h.host.find("acme")).status().running.node
	withProvider := app.New(app.Config{Node: node.API(), Mail: app.MailConfig{Provider: provider}})
	sender := must(must(company.ReadMail(ctx, withProvider)).Sender(ctx, withProvider))
	check(t, mail.Send(ctx, sender, mail.Message{From: "Eva <eva@globex.example>", To: []string{"rui@example.com"}, Subject: "Hello", Text: "Hello"}))
	if m := sink.Next(t); m.From != "crm@provider.example" || !strings.Contains(m.Header.Get("Reply-To"), "eva@globex.example") {
		t.Errorf("sent from %s with %v", m.From, m.Header)
	}

	own.TestTo = "" // skipping the test must not skip the check
	must(c.Company().SetMailServer(ctx, own))
	if body := invite(); !strings.Contains(body, "network_refused") || sink.UnreadCount() > 0 {
		t.Errorf("got %s, want a refusal", body)
	}
}

func TestHostNames(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	c := h.add("acme")
	for host, want := range map[string]int{
		"acme.localhost": 200, "ACME.localhost.:80": 200,
		"acme": 404, "acme.localhost.example.com": 404, "x.acme.localhost": 404,
		"acmelocalhost": 404, "...localhost": 404, "localhost": 404, "127.0.0.1": 404,
	} {
		headers := []string{"Host", host, "X-Forwarded-Host", "acme.localhost", "Authorization", "Bearer " + c.Token}
		if resp, _ := send("GET", c.BaseURL+"/api/v1/account", "", headers...); resp.StatusCode != want {
			t.Errorf("Host %s: %s, want %d", host, resp.Status, want)
		}
	}
	r, w := httptest.NewRequest("GET", "https://acme.localhost/readyz", nil), httptest.NewRecorder()
	r.TLS.ServerName = "globex.localhost"
	if h.host.ServeHTTP(w, r); w.Code != http.StatusMisdirectedRequest {
		t.Errorf("another server name: %d", w.Code)
	}
	for _, name := range []string{"", ".", "..", "../tmp", "a/b", `a\b`, "a.b", "Acme", "-a", "xn--cme-5cd", "a\n", strings.Repeat("a", 41)} {
		wantCode(t, errOf(h.Create(t.Context(), api.NewOrg{Name: name, Admin: "ana@example.com"})), crm.CodeInvalid)
	}
	wantCode(t, errOf(h.Create(t.Context(), api.NewOrg{Name: "acme", Admin: "ana@example.com"})), crm.CodeExists)
	wantCode(t, errOf(h.Create(t.Context(), api.NewOrg{Name: "globex", Admin: "ana"})), crm.CodeInvalid)
	wantCode(t, errOf(Open(h.settings, quiet)), crm.CodeLocked)
	if resp, _ := send("GET", h.Client.BaseURL+"/signup", ""); resp.StatusCode != http.StatusNotFound {
		t.Errorf("sign-up is on by default: %s", resp.Status)
	}
}

func TestCorruptDirectory(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	broken, healthy := h.add("acme"), h.add("globex")
	id := must(addAccount(t, broken))
	for _, file := range []string{"org.json", "node/node.json", "node/ca.crt", "node/master.db", "node/raft/wal-meta.db"} {
		h.stop()
		path := h.settings.Path("orgs", "acme", file)
		content := must(os.ReadFile(path))
		check(t, os.WriteFile(path, content[:min(len(content)/2, 9000)], 0o600))
		h.start()
		wantCode(t, getAccount(t, broken, id), crm.CodeUnavailable)
		if o := h.org("acme"); o.State != api.OrgFailed || o.Reason == "" {
			t.Errorf("with a corrupt %s: %+v", file, o)
		}
		must(addAccount(t, healthy))
		check(t, os.WriteFile(path, content, 0o600))
		must(h.Resume(t.Context(), "acme"))
		check(t, getAccount(t, broken, id))
	}
}

func TestPanic_StopsOnlyItsOrganization(t *testing.T) {
	t.Parallel()
	for _, function := range []string{"(*raftFSM).commitLoop", "(*session).receive", "(*Server).Serve(", "(*keySync).Run"} {
		t.Run(function, func(t *testing.T) {
			slow(t)
			t.Parallel()
			h, office := newHost(t), newSettings(t)
			broken, healthy := h.add("acme"), h.add("globex")
			id := must(addAccount(t, broken))
			must(server.Join(t.Context(), office, branchToken(t, broken), quiet))
			h.panicIn.Store(&function)
			runNode(t, office, quiet)
			await(t, "the organization to fail", func() bool {
				_, _ = addAccount(t, broken)
				return h.org("acme").State == api.OrgFailed
			})
			must(addAccount(t, healthy))
			h.advance(retryDelay, "acme")
			check(t, getAccount(t, broken, id))
		})
	}
}

func TestQuotas_LimitRunningJobs(t *testing.T) {
	slow(t)
	t.Parallel()
	var started atomic.Int32
	release := make(chan struct{})
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		started.Add(1)
		<-release
	}))
	t.Cleanup(receiver.Close)
	finish := sync.OnceFunc(func() { close(release) })
	defer finish()
	h := newHost(t, func(s *config.Settings) { s.EgressAllow, s.Host.Quota.Jobs = []string{"127.0.0.1"}, 2 })
	c := h.add("acme")
	for i := range 5 {
		must(c.Webhooks().Create(t.Context(), api.NewWebhook{Name: fmt.Sprint("hook", i), URL: receiver.URL, Events: []string{"account.*"}}))
	}
	must(addAccount(t, c))
	await(t, "two deliveries to start", func() bool { return started.Load() >= 2 })
	if running := h.advance(0, "acme").Usage.Jobs; running != 2 {
		t.Errorf("%d jobs are running, want 2", running)
	}
	finish()
	await(t, "the other deliveries", func() bool { return started.Load() == 5 })
}

func TestQuotas(t *testing.T) {
	t.Parallel()
	h, ctx := newHost(t), t.Context()
	c := h.add("acme")
	accept(c.BaseURL, must(h.Invite(ctx, "acme", "")).Link)
	must(h.Edit(ctx, "acme", api.OrgChange{Users: new(3), Jobs: new(1), StorageMB: new(4)}))
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() {
			_, _ = c.Records().Create(ctx, "user", api.Fields{"name": "Rui", "email": fmt.Sprint(i, "@example.com"), "roles": []string{"sales"}}, 0)
		})
	}
	if wg.Wait(); h.advance(0, "acme").Usage.Users != 3 {
		t.Errorf("after concurrent edits: %+v", h.org("acme").Usage)
	}
	inactive := must(c.Records().Create(ctx, "user", api.Fields{
		"name": "Eva", "email": "eva@example.com", "roles": []string{"sales"}, "active": false,
	}, 0)).Item
	wantCode(t, errOf(c.Records().Patch(ctx, "user", inactive.ID, inactive.ETag, api.Fields{"active": true}, 0)), api.CodeOrgQuota)

	must(c.Imports().Upload(ctx, "a.csv", strings.NewReader("name\nAcme\n")))
	wantCode(t, errOf(c.Imports().Upload(ctx, "b.csv", strings.NewReader("name\nGlobex\n"))), api.CodeOrgQuota)

	account, spare := must(addAccount(t, c)), must(c.Records().Create(ctx, "account", api.Fields{"name": "Spare"}, 0)).Item
	info := client.FileInfo{ModifiedAt: time.Now(), Name: "large.bin", Size: 4 << 20}
	_, err := c.Files().Attach(ctx, "account", account, info, bytes.NewReader(make([]byte, 4<<20)))
	wantCode(t, err, api.CodeOrgQuota)
	files, _, err := c.Records().Page(ctx, "file", client.Query{})
	if len(files.Items) > 0 {
		t.Error("a refused upload was stored in part")
	}
	for i := 0; i < 16 && err == nil; i++ {
		content := make([]byte, 1<<19)
		rand.Read(content)
		info := client.FileInfo{ModifiedAt: time.Now(), Name: fmt.Sprint(i, ".bin"), Size: 1 << 19}
		_, err = c.Files().Attach(ctx, "account", account, info, bytes.NewReader(content))
	}
	wantCode(t, err, api.CodeOrgQuota)
	must(h.Edit(ctx, "acme", api.OrgChange{StorageMB: new(int(h.advance(0, "acme").Usage.StorageBytes >> 20))}))
	wantCode(t, errOf(addAccount(t, c)), api.CodeOrgQuota)
	must(c.Records().Delete(ctx, "account", spare.ID, spare.ETag, 0))
	if resp := accept(c.BaseURL, must(h.Invite(ctx, "acme", "")).Link); resp.StatusCode != http.StatusCreated {
		t.Errorf("sign-in with full storage: %s", resp.Status)
	}
	must(h.Edit(ctx, "acme", api.OrgChange{StorageMB: new(0), RequestsPerSecond: new(1)}))
	must(addAccount(t, c))

	o := must(h.host.find("acme"))
	o.reads.ReserveN(time.Now(), requestBurst)
	o.reads.ReserveN(time.Now(), requestBurst)
	wantCode(t, getAccount(t, c, account), api.CodeRateLimited)
	wantCode(t, c.Do(ctx, "POST", "/api/v1/mutations/preview", struct{}{}, nil), api.CodeRateLimited)
	must(addAccount(t, c)) // edits have their own quota
	_, metrics := send("GET", h.Client.BaseURL+"/metrics", "", "Authorization", "Bearer "+h.Client.Token)
	for _, want := range []string{`org_requests_total{org="acme",result="rate_limited"} 2`, `org_usage{org="acme",resource="users"} 3`, "disk_free_bytes"} {
		if !strings.Contains(metrics, want) {
			t.Errorf("the metrics lack %s", want)
		}
	}

	o.update(func(s *status) { s.Quota.StorageMB = 1 }) // as if replicas had sent too much
	if got := h.advance(0, "acme"); got.State != api.OrgSuspended {
		t.Errorf("far above the quota: %+v", got)
	}
	wantCode(t, errOf(h.Resume(ctx, "acme")), api.CodeOrgQuota)
	h.awaitSeries(`org_auto_suspended{org="acme"} 1`)
	must(h.Suspend(ctx, "acme"))
	h.awaitSeries(`org_auto_suspended{org="acme"} 0`)
}
