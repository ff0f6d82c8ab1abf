package server_test

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/test/certtest"
	"github.com/tradepost-crm/tradepost/test/testport"
)

const nginxMain = `daemon off; master_process off; pid nginx.pid; events {}
http {
	access_log off;
	client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
	%s
}`

// startNginx runs the documented example with other addresses and paths, and returns a configuration that trusts it.
func startNginx(t *testing.T, addr, node string) *tls.Config {
	doc, err := os.ReadFile("../docs/operations/https.md")
	must(t, err)
	dir, example := t.TempDir(), regexp.MustCompile("(?s)```nginx\n(.*?)```").FindStringSubmatch(string(doc))[1]
	trust := &tls.Config{RootCAs: certtest.WriteWebCert(t, dir, 1), ServerName: "crm.example"}
	example = strings.NewReplacer("listen 443", "listen "+addr, "127.0.0.1:8400", node, "/etc/nginx/tradepost", dir).Replace(example)
	must(t, os.WriteFile(filepath.Join(dir, "nginx.conf"), fmt.Appendf(nil, nginxMain, example), 0o600))
	cmd := exec.CommandContext(t.Context(), "nginx", "-p", dir, "-c", "nginx.conf", "-e", "stderr")
	cmd.Stderr = t.Output()
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // it is killed
	servertest.Eventually(t, func() error { _, err := servertest.Handshake(addr, trust); return err })
	return trust
}

func TestNginx_DocumentedExample(t *testing.T) {
	if _, err := exec.LookPath("nginx"); err != nil || testing.Short() {
		t.Skip("needs nginx, and does not run with -short")
	}
	t.Parallel()
	const url, userIP = "https://crm.example", "127.0.0.77"
	ctx, proxy := t.Context(), testport.Reserve(t)
	hq := servertest.NewMaster(t, func(s *config.Settings, _ *config.Env) { s.URL, s.BehindProxy = url, true })
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		if addr != "crm.example:443" {
			return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
		}
		return (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(userIP)}}).DialContext(ctx, network, proxy)
	}
	jar, err := cookiejar.New(nil)
	must(t, err)
	transport := &http.Transport{DialContext: dial, TLSClientConfig: startNginx(t, proxy, hq.HTTPAddr())}
	browser := &client.Client{BaseURL: url, HTTP: &http.Client{Jar: jar, Transport: transport, Timeout: 30 * time.Second}}

	link, _ := server.AwaitStartLink(ctx, hq.Node)
	secret := regexp.MustCompile(`^` + url + `/.*setup=([^&]+)`).FindStringSubmatch(link)[1]
	admin := api.Fields{"secret": secret, "name": "Ana", "email": "ana@example.com", "password": sitePassword}
	must(t, browser.Do(ctx, "POST", "/api/v1/session/setup", admin, nil))
	must(t, browser.Do(ctx, "POST", "/api/v1/session", api.Fields{"email": admin["email"], "password": sitePassword}, nil))
	if sessions, err := browser.Sessions().List(ctx, ""); err != nil || !strings.Contains(fmt.Sprint(sessions), userIP) {
		t.Errorf("got the sessions %+v, %v; want one from %s", sessions, err, userIP)
	}

	changes, err := browser.Stream(ctx, "/api/v1/changes")
	must(t, err)
	defer changes.Body.Close()
	branch := joinWithHTTPS(t, hq, "lisbon", func(_ *config.Settings, env *config.Env) {
		env.Dial = func(ctx context.Context, addr string) (net.Conn, error) { return dial(ctx, "tcp", addr) }
	})()
	branch.Sync(t, hq)
	account := branch.Create(t, "account", api.Fields{"name": "Acme"})
	branch.Sync(t, hq)
	for events := bufio.NewScanner(changes.Body); !strings.Contains(events.Text(), "account"); {
		if !events.Scan() {
			t.Fatalf("the change was not streamed: %v", events.Err())
		}
	}

	content := make([]byte, 5<<20)
	rand.Read(content)
	info := client.FileInfo{Name: "scan.bin", Size: int64(len(content)), ModifiedAt: time.Now()}
	_, err = browser.Files().Attach(ctx, "account", account, info, bytes.NewReader(content))
	must(t, err)
	branch.Sync(t, hq)
	files, err := branch.Client.Files().List(ctx, "account", account)
	must(t, err)
	var received bytes.Buffer
	servertest.Eventually(t, func() error { return branch.Client.Files().Download(ctx, files[0].ID, &received) })
	if !bytes.Equal(received.Bytes(), content) {
		t.Error("the branch has another file")
	}
}
