package httpapi

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"io"
	"io/fs"
	"mime"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
)

// redirectToApp handles GET / by redirecting to the web app.
func redirectToApp(x *exchange, r *http.Request) error {
	http.Redirect(x, r, "/app/", http.StatusFound)
	return nil
}

// serveWebApp serves the web app's files under /app/. The app does its own routing, so a path that is not
// a file gets index.html.
func (s *Server) serveWebApp(x *exchange, r *http.Request) error {
	return s.serveFile(x, r, r.PathValue("file"), "index.html")
}

// servePortal serves the customer portal's page under /portal/. Its scripts are under /app/, with those of
// the web app.
func (s *Server) servePortal(x *exchange, r *http.Request) error {
	if strings.HasPrefix(r.PathValue("page"), "api/") {
		return &crm.Error{Code: crm.CodeNotFound, Item: app.Truncate(r.URL.Path), Message: "unknown path in the portal API"}
	}
	return s.serveFile(x, r, "", "portal.html")
}

// serveFile sends the named file of the web app. If the name has no extension and no such file exists, it
// sends the file fallbackPage instead.
func (s *Server) serveFile(x *exchange, r *http.Request, name, fallbackPage string) error {
	b, err := fs.ReadFile(s.cfg.Web, name)
	if err != nil && filepath.Ext(name) == "" {
		name = fallbackPage
		b, err = fs.ReadFile(s.cfg.Web, name)
	}
	switch self := s.serving.self.Load(); {
	case name == fallbackPage && !self.Serves(discovery.Application):
		return s.redirectToServingNode(x)
	case errors.Is(err, fs.ErrNotExist) && name == fallbackPage:
		return &crm.Error{Code: crm.CodeNotFound, Item: "app", Message: "this binary was built without the web app; run `make` to build both"}
	case err != nil:
		return &crm.Error{Code: crm.CodeNotFound, Item: r.URL.Path, Message: "file not found in the web app; reload the page"}
	}
	cacheControl := "no-cache"
	if strings.HasPrefix(name, "assets/") {
		cacheControl = "public, max-age=31536000, immutable" // asset names contain a content hash
	}
	if filepath.Ext(name) == ".html" {
		b = addStyleNonce(x.Header(), b, s.cfg.App.Env().Rand)
	}
	x.Header().Set("Cache-Control", cacheControl)
	x.Header().Set("Content-Type", cmp.Or(mime.TypeByExtension(filepath.Ext(name)), "application/octet-stream"))
	if compressed, err := fs.ReadFile(s.cfg.Web, name+".br"); err == nil {
		x.Header().Set("Vary", "Accept-Encoding")
		if acceptsBrotli(r.Header) {
			x.Header().Set("Content-Encoding", "br")
			b = compressed
		}
	}
	x.Write(b)
	return nil
}

// acceptsBrotli reports whether the client accepts Brotli. Browsers offer it over TLS and to localhost,
// always without a q-value.
func acceptsBrotli(h http.Header) bool {
	return slices.ContainsFunc(strings.Split(h.Get("Accept-Encoding"), ","), func(coding string) bool { return strings.TrimSpace(coding) == "br" })
}

// addStyleNonce puts a fresh nonce into the page and its Content-Security-Policy, so that the app's
// components can create style sheets. It also allows the app's only Trusted Types policy, which rejects
// any text that could be markup.
func addStyleNonce(h http.Header, page []byte, rand io.Reader) []byte {
	var b [16]byte
	if _, err := io.ReadFull(rand, b[:]); err != nil {
		panic("httpapi: cannot generate a nonce: " + err.Error())
	}
	nonce := base64.RawURLEncoding.EncodeToString(b[:])
	appDirectives := strings.NewReplacer(
		"style-src 'self'", "style-src 'self' 'nonce-"+nonce+"'",
		"trusted-types 'none'", "trusted-types default",
	)
	policy := appDirectives.Replace(h.Get("Content-Security-Policy"))
	h.Set("Content-Security-Policy", policy)
	return bytes.ReplaceAll(page, []byte("{nonce}"), []byte(nonce))
}
