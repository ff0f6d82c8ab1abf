package httpapi_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

// appFiles returns files laid out like a Vite build.
func appFiles() fstest.MapFS {
	return fstest.MapFS{
		"index.html":         {Data: []byte(`<meta name="style-nonce" content="{nonce}">`)},
		"icon.svg":           {Data: []byte("<svg/>")},
		"assets/index-1a.js": {Data: []byte("start()")}, "assets/index-1a.js.br": {Data: []byte("short")},
	}
}

func TestApp(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, withAppFiles)
	page := []string{`content="paWlpaWlpaWlpaWlpaWlpQ"`}
	brotli := map[string]string{"Accept-Encoding": "gzip, deflate, br, zstd"}
	for _, sc := range []scenario{
		{name: "start", path: "/app/", status: 200, want: page,
			wantHeader: map[string]string{"Cache-Control": "no-cache", "Content-Type": "text/html; charset=utf-8"}},
		{name: "root path", path: "/", status: 200, want: page},
		{name: "page of the app", path: "/app/account/" + acmeID, status: 200, want: page},
		{name: "file", path: "/app/icon.svg", status: 200, want: []string{"<svg/>"},
			wantHeader: map[string]string{"Cache-Control": "no-cache", "Content-Type": "image/svg+xml"}},
		{name: "hashed asset", path: "/app/assets/index-1a.js", status: 200, want: []string{"start()"},
			wantHeader: map[string]string{
				"Cache-Control": "public, max-age=31536000, immutable",
				"Content-Type":  "text/javascript; charset=utf-8",
				"Vary":          "Accept-Encoding",
			}},
		{name: "compressed", path: "/app/assets/index-1a.js", header: brotli, status: 200, want: []string{"short"},
			wantHeader: map[string]string{"Content-Encoding": "br", "Content-Type": "text/javascript; charset=utf-8", "Vary": "Accept-Encoding"}},
		{name: "file of an older app", path: "/app/assets/index-0f.js", status: 404, code: "not_found", want: []string{"reload the page"}},
		{name: "unknown path of the portal's API", path: "/portal/api/v1/account/1/history", status: 404, code: "not_found"},
		{name: "path traversal", path: "/app/%2e%2e/app.go", status: 404, code: "not_found"},
		{name: "path traversal with escaped slashes", path: "/app/..%2f..%2fetc/passwd.txt", status: 404, code: "not_found"},
		{name: "directory", path: "/app/assets", status: 200, want: page},
	} {
		sc.method, sc.anonymous = "GET", true
		s.run(t, sc)
	}
}

// The Content-Security-Policy allows style sheets by nonce, and only for the HTML page.
func TestApp_Policy(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, withAppFiles)
	for path, want := range map[string]string{
		"/app/":         "style-src 'self' 'nonce-paWlpaWlpaWlpaWlpaWlpQ'; ",
		"/app/icon.svg": "style-src 'self'; ",
	} {
		resp, _ := s.send(t, scenario{method: "GET", path: path, anonymous: true})
		policy := resp.Header.Get("Content-Security-Policy")
		restrictsScripts := strings.Contains(policy, "script-src 'self'; ")
		requiresTrustedTypes := strings.Contains(policy, "require-trusted-types-for 'script'")
		if !strings.Contains(policy, want) || !restrictsScripts || !requiresTrustedTypes {
			t.Errorf("%s: policy %q, want %q", path, policy, want)
		}
	}
}

func TestApp_NotBuilt(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, func(cfg *httpapi.Config) { cfg.Web = fstest.MapFS{".keep": {}} })
	s.run(t, scenario{name: "start", method: "GET", path: "/app/", anonymous: true,
		status: 404, code: "not_found", want: []string{"built without the web app"}})
}

// withAppFiles serves appFiles with a constant nonce.
func withAppFiles(c *httpapi.Config) {
	c.Web, c.App = appFiles(), app.New(app.Config{Node: c.App.TrustedNode(app.System), Rand: constantRand{}})
}
