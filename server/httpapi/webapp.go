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
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
)

// toApp answers GET / for who types the node's address.
func toApp(w *exchange, r *http.Request) error {
	http.Redirect(w, r, "/app/", http.StatusFound)
	return nil
}

// app answers GET /app/… with a file of the browser app. The app knows its pages itself, so every
// path that is no file's gets index.html.
func (s *Server) app(w *exchange, r *http.Request) error {
	return s.file(w, r, r.PathValue("file"), "index.html")
}

// portal answers GET /portal/… with the page for customers. Its scripts are below /app/, beside those of the app.
func (s *Server) portal(w *exchange, r *http.Request) error {
	if strings.HasPrefix(r.PathValue("page"), "api/") {
		return &crm.Error{Code: crm.CodeNotFound, Item: app.Truncate(r.URL.Path), Message: "the portal's API has no such path"}
	}
	return s.file(w, r, "", "portal.html")
}

// file answers with a file of the browser app, or with the page where there is none of that name.
func (s *Server) file(w *exchange, r *http.Request, name, page string) error {
	b, err := fs.ReadFile(s.cfg.Web, name)
	if err != nil && filepath.Ext(name) == "" {
		name = page
		b, err = fs.ReadFile(s.cfg.Web, name)
	}
	switch own := s.serving.own.Load(); {
	case name == page && !own.Serves(discovery.Application):
		return s.sendOn(w)
	case errors.Is(err, fs.ErrNotExist) && name == page:
		return &crm.Error{Code: crm.CodeNotFound, Item: "app", Message: "this program was built without the browser app; `make` builds both"}
	case err != nil:
		return &crm.Error{Code: crm.CodeNotFound, Item: r.URL.Path, Message: "the browser app has no such file; load the page anew"}
	}
	kept := "no-cache"
	if strings.HasPrefix(name, "assets/") {
		kept = "public, max-age=31536000, immutable" // their names say what is in them
	}
	if filepath.Ext(name) == ".html" {
		b = admitStyles(w.Header(), b, s.cfg.App.Env().Rand)
	}
	w.Header().Set("Cache-Control", kept)
	w.Header().Set("Content-Type", cmp.Or(mime.TypeByExtension(filepath.Ext(name)), "application/octet-stream"))
	if small, err := fs.ReadFile(s.cfg.Web, name+".br"); err == nil {
		w.Header().Set("Vary", "Accept-Encoding")
		if takesBrotli(r.Header) {
			w.Header().Set("Content-Encoding", "br")
			b = small
		}
	}
	w.Write(b)
	return nil
}

// takesBrotli: browsers take it from their own machine and over TLS. They weigh it with nothing.
func takesBrotli(h http.Header) bool {
	return slices.ContainsFunc(strings.Split(h.Get("Accept-Encoding"), ","), func(coding string) bool { return strings.TrimSpace(coding) == "br" })
}

// admitStyles lets the app make style sheets, which its components do: those that bear the word that is
// drawn for this answer. Its one policy of Trusted Types takes no text that could be markup.
func admitStyles(h http.Header, page []byte, rand io.Reader) []byte {
	var b [16]byte
	if _, err := io.ReadFull(rand, b[:]); err != nil {
		panic("httpapi: no randomness: " + err.Error())
	}
	nonce := base64.RawURLEncoding.EncodeToString(b[:])
	policy := strings.NewReplacer("style-src 'self'", "style-src 'self' 'nonce-"+nonce+"'", "trusted-types 'none'", "trusted-types default").Replace(h.Get("Content-Security-Policy"))
	h.Set("Content-Security-Policy", policy)
	return bytes.ReplaceAll(page, []byte("{nonce}"), []byte(nonce))
}
