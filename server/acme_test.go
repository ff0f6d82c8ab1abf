package server_test

import (
	"crypto/tls"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/test/acmetest"
	"github.com/tradepost-crm/tradepost/test/testport"
)

// startPebble returns Pebble, and the option of a node that uses it. Pebble can reach only the node's HTTPS port, or
// only its port 80 if plain, the address that stands for that port, is not empty.
func startPebble(t *testing.T, host, plain string) (*acmetest.Server, servertest.Option) {
	web := testport.Reserve(t)
	ports := acmetest.Config{TLSPort: nodeurl.Port("//" + web), HTTPPort: "1"}
	if plain != "" {
		ports = acmetest.Config{TLSPort: "1", HTTPPort: nodeurl.Port("//" + plain)}
	}
	pebble := acmetest.Start(t, ports)
	return pebble, func(s *config.Settings, env *config.Env) {
		s.Listen.HTTP = web
		servertest.WithHTTPS(host)(s, env)
		s.ACME.Directory, env.ACMERoots = pebble.Directory, pebble.Roots
		listen := env.ListenHTTP
		env.ListenHTTP = func(addr string) (net.Listener, error) {
			if plain != "" && strings.HasSuffix(addr, ":80") {
				return net.Listen("tcp", plain)
			}
			return listen(addr)
		}
	}
}

func TestACME_UnreachableServerDoesNotStopTheNode(t *testing.T) {
	t.Parallel()
	hq := servertest.NewMaster(t, servertest.WithHTTPS("hq1.example.com"))
	awaitWebCertProblem(t, hq, "allow outbound HTTPS")
	getAnonymously(t, hq, "/readyz")
	_, err := servertest.Handshake(hq.HTTPAddr(), &tls.Config{ServerName: "hq1.example.com", InsecureSkipVerify: true})
	must(t, err) // as a branch's tunnel does
}

func TestACME_RetriesAfterWrongDNSAndRenews(t *testing.T) {
	t.Parallel()
	pebble, withACME := startPebble(t, "hq1.example.com", "")
	clock := servertest.NewClock(time.Now())
	hq := servertest.NewMaster(t, withACME, servertest.WithClock(clock))
	awaitWebCertProblem(t, hq, "DNS records (A and AAAA) of hq1.example.com")
	pebble.AddName(t, "hq1.example.com", "127.0.0.1")
	cert := awaitWebCert(t, hq, pebble.Roots, nil)
	if p := webCertProblem(t, hq); p != "" {
		t.Errorf("the problem remains: %s", p)
	}

	keys, err := filepath.Glob(hq.Settings.Path("web/account/acme/*/users/*/*.key"))
	must(t, err)
	must(t, os.Truncate(keys[0], 10))
	hq.Restart(t)
	if saved, err := browse(hq, pebble.Roots); !cert.Equal(saved) {
		t.Fatalf("the certificate did not survive a restart: %v", err)
	}
	clock.Advance(61 * 24 * time.Hour)
	awaitWebCert(t, hq, pebble.Roots, cert)
}

func TestACME_Port80ValidatesAndRedirects(t *testing.T) {
	t.Parallel()
	plain := testport.Reserve(t)
	pebble, withACME := startPebble(t, "hq1.example.com", plain)
	pebble.AddName(t, "hq1.example.com", "127.0.0.1")
	hq := servertest.NewMaster(t, withACME)
	awaitWebCert(t, hq, pebble.Roots, nil)
	r, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+plain+"/signin?next=/app", nil)
	must(t, err)
	r.Host = "attacker.example.net"
	resp, err := new(http.Transport).RoundTrip(r)
	must(t, err)
	defer resp.Body.Close()
	if got, want := resp.Header.Get("Location"), hq.Settings.URL+"/signin?next=/app"; got != want {
		t.Errorf("redirected to %q, want %q", got, want)
	}
}

func TestACME_BranchUsesTheWebCAUnlessItHasAPublicCertificate(t *testing.T) {
	t.Parallel()
	pebble, withACME := startPebble(t, "lisbon.example.com", "")
	clock := servertest.NewClock(time.Now())
	hq := servertest.NewMaster(t, servertest.WithHTTPS("hq1.example.com"), servertest.WithClock(clock))
	branch := joinWithHTTPS(t, hq, "lisbon", withACME)()
	branch.Sync(t, hq)
	roots := webRoots(t, hq)
	awaitWebCert(t, branch, roots, nil)
	if p := webCertProblem(t, branch); p != "" {
		t.Errorf("a name in private DNS is a problem: %s", p)
	}
	pebble.AddName(t, "lisbon.example.com", "127.0.0.1")
	awaitWebCert(t, branch, pebble.Roots, nil)

	hq.Stop()
	clock.Advance(91 * 24 * time.Hour)
	awaitWebCert(t, branch, roots, nil)
}
