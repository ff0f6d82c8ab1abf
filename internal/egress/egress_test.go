package egress

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestGuard(t *testing.T) {
	check := newAddressCheck([]netip.Prefix{netip.MustParsePrefix("10.2.0.0/16"), netip.MustParsePrefix("fd00:2::/32")})
	for addr, want := range map[string]bool{
		"93.184.215.14:443": true, "[2606:2800:21f:cb07:6820:80da:af6b:8b2c]:8443": true,
		"10.2.3.4:443": true, "[fd00:2::7]:443": true, // allowed
		"127.0.0.1:8400": false, "[::1]:8400": false, "0.0.0.0:80": false, "[::]:80": false,
		"10.3.0.1:443": false, "172.16.0.1:443": false, "192.168.1.1:80": false, "[fd00:3::1]:443": false,
		"169.254.169.254:80": false, "[fe80::1]:80": false, "[fd00:ec2::254]:80": false,
		"100.64.0.1:80": false, "224.0.0.1:80": false, "[ff02::1]:80": false, "255.255.255.255:80": false,
		"[::ffff:127.0.0.1]:80": false, "[::ffff:169.254.169.254]:80": false, // loopback and metadata addresses in IPv4-mapped IPv6 form
		"[64:ff9b::7f00:1]:80": false, "[64:ff9b::a9fe:a9fe]:80": false, "[64:ff9b:1::a00:1]:80": false, // NAT64
		"[2002:7f00:1::]:80": false, "[2001:0:7f00:1::]:80": false, // 6to4, Teredo
	} {
		network := "tcp4"
		if strings.HasPrefix(addr, "[") {
			network = "tcp6"
		}
		err := check(network, addr, nil)
		if want != (err == nil) || err != nil && crm.CodeOf(err) != CodeRefused {
			t.Errorf("%s: %v", addr, err)
		}
	}
}

func TestClient(t *testing.T) {
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/elsewhere":
			http.Redirect(w, r, "http://127.0.0.2/", http.StatusFound)
		case "/round":
			http.Redirect(w, r, "/round", http.StatusFound)
		case "/endless":
			for _, err := w.Write(nil); err == nil; _, err = w.Write(make([]byte, 1<<16)) {
			}
		}
	}))
	defer site.Close()
	t.Setenv("HTTP_PROXY", site.URL) // a proxy would bypass the address check
	get := func(c *http.Client, url string) error {
		resp, err := c.Get(url)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		_, err = io.Copy(io.Discard, resp.Body)
		return err
	}

	publicOnly := Client(nil)
	localhostURL := strings.Replace(site.URL, "127.0.0.1", "localhost", 1)
	for _, url := range []string{site.URL, localhostURL, "http://2130706433/", "http://169.254.169.254/latest/meta-data/"} {
		if err := get(publicOnly, url); err == nil || strings.HasPrefix(url, "http://1") && crm.CodeOf(err) != CodeRefused {
			t.Errorf("%s: %v", url, err)
		}
	}
	withLoopback := Client([]netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")})
	if err := get(withLoopback, site.URL); err != nil {
		t.Errorf("an allowed network: %v", err)
	}
	if err := get(withLoopback, site.URL+"/elsewhere"); crm.CodeOf(err) != CodeRefused {
		t.Errorf("a redirect to another network: %v", err)
	}
	for path, want := range map[string]string{"/round": "too many redirects", "/endless": "too large"} {
		if err := get(withLoopback, site.URL+path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func FuzzCompressedResponse(f *testing.F) {
	var bomb bytes.Buffer
	z := gzip.NewWriter(&bomb)
	_, _ = z.Write(bytes.Repeat([]byte("["), 2*maxBody))
	_ = z.Close()
	f.Add(bomb.Bytes())
	echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("Content-Encoding", "gzip")
		_, _ = w.Write(body)
	}))
	defer echo.Close()
	client := Client([]netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")})
	f.Fuzz(func(t *testing.T, body []byte) {
		resp, err := client.Post(echo.URL, "", bytes.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if n, _ := io.Copy(io.Discard, resp.Body); n > maxBody {
			t.Errorf("read %d bytes", n)
		}
	})
}
