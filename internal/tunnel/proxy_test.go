package tunnel_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/tradepost-crm/tradepost/internal/tunnel"
	"github.com/tradepost-crm/tradepost/test/testport"
)

func TestEnvironmentProxy(t *testing.T) {
	t.Setenv("HTTPS_PROXY", "http://proxy:3128")
	t.Setenv("NO_PROXY", ".internal")
	for url, want := range map[string]string{"https://hq.example.com": "http://proxy:3128", "https://hq.internal": "", "https://[::1]": ""} {
		if got := tunnel.EnvironmentProxy(url); got != want {
			t.Errorf("%s: got %q, want %q", url, got, want)
		}
	}
}

func portOf(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }

func startTinyproxy(t *testing.T, settings string) (addr string) {
	if _, err := exec.LookPath("tinyproxy"); err != nil || testing.Short() {
		t.Skip("needs tinyproxy")
	}
	addr, file := testport.Reserve(t), filepath.Join(t.TempDir(), "tinyproxy.conf")
	must(0, os.WriteFile(file, fmt.Appendf(nil, "Listen 127.0.0.1\nPort %s\nLogLevel Info\n%s\n", portOf(addr), settings), 0o600))
	cmd := exec.CommandContext(t.Context(), "tinyproxy", "-d", "-c", file)
	log := must(cmd.StdoutPipe())
	must(0, cmd.Start())
	var reading sync.WaitGroup
	t.Cleanup(func() { reading.Wait(); _ = cmd.Wait() })
	for lines := bufio.NewScanner(log); lines.Scan(); {
		if strings.Contains(lines.Text(), "Accepting connections") {
			reading.Go(func() { _, _ = io.Copy(io.Discard, log) })
			return addr
		}
	}
	t.Fatal("tinyproxy did not start")
	return ""
}

func TestTinyproxy(t *testing.T) {
	web, down := testport.Reserve(t), testport.Reserve(t)
	proxy := startTinyproxy(t, fmt.Sprintf("BasicAuth ana s3cret\nTimeout 2\nConnectPort %s\nConnectPort %s", portOf(web), portOf(down)))
	serveEcho(t, must(net.Listen("tcp", "127.0.0.1:0")), must(net.Listen("tcp", web)))
	dialer := func(login, master string) *tunnel.Dialer {
		return tunnel.NewDialer(func(ctx context.Context, addr string) (net.Conn, error) {
			if addr != proxy {
				return lackDNS(ctx, addr)
			}
			return net.Dial("tcp", addr)
		}, "http://"+login+proxy, map[string]string{syncAddr: "https://" + master})
	}
	wantAdvice(t, dialer("", web), syncAddr, "it needs a user name and password")
	wantAdvice(t, dialer("ana:s3cr@", web), syncAddr, "it rejected the user name or password")
	wantAdvice(t, dialer("ana:s3cret@", "127.0.0.1:1"), syncAddr, "allow CONNECT to 127.0.0.1:1")
	wantAdvice(t, dialer("ana:s3cret@", down), syncAddr, "it cannot reach "+down)

	d := dialer("ana:s3cret@", web)
	c := must(connect(t, d, syncAddr))
	must(0, echo(c))
	if _, err := c.Read(make([]byte, 1)); err == nil || !strings.Contains(err.Error(), "raise the idle timeout of the proxy") {
		t.Errorf("an idle tunnel ended with %v", err)
	}
	must(0, echo(must(connect(t, d, syncAddr))))
}
