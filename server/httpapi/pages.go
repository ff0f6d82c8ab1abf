package httpapi

import (
	"bytes"
	"cmp"
	"embed"
	"encoding/base64"
	"errors"
	"html/template"
	"net/http"
	"net/url"
	"strings"

	"rsc.io/qr"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/web"
)

// The pages are plain, for a node must let people in before any program of theirs is there.
// All that they do goes through the API.

//go:embed page
var pageFiles embed.FS

var pageTemplates = template.Must(template.ParseFS(pageFiles, "page/*.html"))

// pages are what a browser opens by itself.
func (s *Server) pages() []route {
	app := []route{
		{method: "GET", path: "/{$}", open: true, handle: toApp},
		{method: "GET", path: "/app/{file...}", open: true, handle: s.app},
		{method: "GET", path: "/portal/{page...}", open: true, handle: s.portal},
	}
	if s.cfg.Web == nil {
		app = nil
	}
	if s.cfg.Gate == nil {
		return app
	}
	return append(app, []route{
		{method: "GET", path: "/signin", open: true, handle: s.page("signin.html")},
		{method: "GET", path: "/signin/account", open: true, handle: s.page("account.html")},
		{method: "GET", path: "/signin/page.js", open: true, handle: s.pageFile("page.js", "text/javascript; charset=utf-8")},
		{method: "GET", path: "/signin/page.css", open: true, handle: s.pageFile("page.css", "text/css; charset=utf-8")},
		{method: "GET", path: "/signin/openid/{provider}", open: true, handle: s.beginOpenID},
		{method: "GET", path: "/signin/openid/{provider}/callback", open: true, handle: s.finishOpenID},
	}...)
}

func (s *Server) page(name string) handler {
	return func(w http.ResponseWriter, r *http.Request, _ Caller) error {
		chosen := "" // in the app
		if c, err := r.Cookie("language"); err == nil {
			chosen = c.Value
		}
		data := struct {
			*web.Texts
			Providers any
			Next      string
			Failed    bool
		}{web.SignIn(languages(r, chosen)...), s.cfg.Gate.Providers(), next(r.URL.Query().Get("next")), r.URL.Query().Get("failed") != ""}
		var b bytes.Buffer
		if err := pageTemplates.ExecuteTemplate(&b, name, data); err != nil {
			return err
		}
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.Write(b.Bytes())
		return nil
	}
}

// languages returns those that somebody reads, the best first: the chosen one, then the browser's.
func languages(r *http.Request, chosen string) []string {
	return append([]string{chosen}, strings.FieldsFunc(r.Header.Get("Accept-Language"), func(c rune) bool { return c == ',' || c == ' ' || c == ';' })...)
}

// next returns the path where somebody wants to go when he is signed in. It leads to no other site.
func next(path string) string {
	u, err := url.Parse(path)
	if err != nil || u.Host != "" || u.Scheme != "" || !strings.HasPrefix(path, "/") || strings.HasPrefix(path, "//") || strings.ContainsAny(path, "\\\t\r\n") {
		return "/signin/account"
	}
	return path
}

func (s *Server) pageFile(name, media string) handler {
	return func(w http.ResponseWriter, _ *http.Request, _ Caller) error {
		b, err := pageFiles.ReadFile("page/" + name)
		if err != nil {
			return err
		}
		w.Header().Set("Cache-Control", "no-cache")
		w.Header().Set("Content-Type", media)
		w.Write(b)
		return nil
	}
}

func pictured(t auth.TOTP, email string) (api.PicturedTOTP, error) {
	code, err := qr.Encode(t.URL(email), qr.M)
	if err != nil {
		return api.PicturedTOTP{}, err
	}
	return api.PicturedTOTP{Secret: string(t), Picture: "data:image/png;base64," + base64.StdEncoding.EncodeToString(code.PNG())}, nil
}

// beginOpenID answers GET /signin/openid/{provider}?again= by sending the browser to the provider.
func (s *Server) beginOpenID(w http.ResponseWriter, r *http.Request, _ Caller) error {
	to, secret, err := s.cfg.Gate.BeginOpenID(r.Context(), visitorOf(r), r.PathValue("provider"), r.URL.Query().Get("again") != "")
	if code := crm.CodeOf(err); code == crm.CodeUnavailable || code == egress.CodeRefused {
		s.log.Warn("nobody can sign in by an OpenID provider", "provider", r.PathValue("provider"), "error", cmp.Or(errors.Unwrap(err), err))
	}
	if err != nil {
		return err
	}
	setCookie(w, r, cookieBegun, secret)
	http.Redirect(w, r, to, http.StatusSeeOther)
	return nil
}

// finishOpenID answers GET /signin/openid/{provider}/callback, to which the provider has sent the
// browser back.
func (s *Server) finishOpenID(w http.ResponseWriter, r *http.Request, _ Caller) error {
	q := r.URL.Query()
	in, err := s.cfg.Gate.FinishOpenID(r.Context(), visitorOf(r), r.PathValue("provider"), cookie(r, cookieBegun), q.Get("state"), q.Get("code"))
	if err = s.entered(w, r, in, err); err != nil {
		if e, ok := errors.AsType[*crm.Error](err); !ok || e.Code != crm.CodeUnauthorized {
			return err
		}
		w.(*recorder).look.entry.Outcome = string(crm.CodeUnauthorized) // the page says it to people
		http.Redirect(w, r, "/signin?failed=openid", http.StatusSeeOther)
		return nil
	}
	http.Redirect(w, r, "/signin/account", http.StatusSeeOther)
	return nil
}
