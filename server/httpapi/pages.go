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

	"github.com/tradepost-crm/tradepost/app"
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

// A pageFunc answers what a browser opens by itself.
type pageFunc func(*exchange, *http.Request) error

// webPage declares a route that is open to anyone and not part of the API.
func webPage(pattern string, audit app.AuditPolicy, serve pageFunc) route {
	return op(pattern, "", anyone, audit, handler{serve: func(x *exchange) error { return serve(x, x.r) }}, "")
}

// pages are what a browser opens by itself.
func (s *Server) pages() (out []route) {
	if s.cfg.Web != nil {
		out = append(out,
			webPage("GET /{$}", app.AuditDenials, toApp),
			webPage("GET /app/{file...}", app.AuditDenials, s.app),
			webPage("GET /portal/{page...}", app.AuditDenials, s.portal))
	}
	if s.cfg.Accounts.Gate != nil {
		out = append(out,
			webPage("GET /signin", app.AuditDenials, s.page("signin.html")),
			webPage("GET /signin/account", app.AuditDenials, s.page("account.html")),
			webPage("GET /signin/page.js", app.AuditDenials, s.pageFile("page.js", "text/javascript; charset=utf-8")),
			webPage("GET /signin/page.css", app.AuditDenials, s.pageFile("page.css", "text/css; charset=utf-8")),
			webPage("GET /signin/openid/{provider}", app.AuditDenials, s.beginOpenID),
			webPage("GET /signin/openid/{provider}/callback", app.AuditSignIn, s.finishOpenID))
	}
	return out
}

func (s *Server) page(name string) pageFunc {
	return func(w *exchange, r *http.Request) error {
		chosen := "" // in the app
		if c, err := r.Cookie("language"); err == nil {
			chosen = c.Value
		}
		data := struct {
			*web.Texts
			Providers any
			Next      string
			Failed    bool
		}{web.SignIn(web.Preferred(chosen, r.Header.Get("Accept-Language"))...), s.cfg.Accounts.Gate.Providers(), next(r.URL.Query().Get("next")), r.URL.Query().Get("failed") != ""}
		var b bytes.Buffer
		if err := pageTemplates.ExecuteTemplate(&b, name, data); err != nil {
			return err
		}
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.Write(b.Bytes())
		return nil
	}
}

// next returns the path where somebody wants to go when he is signed in. It leads to no other site.
func next(path string) string {
	u, err := url.Parse(path)
	if err != nil || u.Host != "" || u.Scheme != "" || !strings.HasPrefix(path, "/") || strings.HasPrefix(path, "//") || strings.ContainsAny(path, "\\\t\r\n") {
		return "/signin/account"
	}
	return path
}

func (s *Server) pageFile(name, media string) pageFunc {
	return func(w *exchange, _ *http.Request) error {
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
func (s *Server) beginOpenID(w *exchange, r *http.Request) error {
	to, secret, err := s.cfg.Accounts.Gate.BeginOpenID(r.Context(), visitorOf(r), r.PathValue("provider"), r.URL.Query().Get("again") != "")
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
func (s *Server) finishOpenID(w *exchange, r *http.Request) error {
	q := r.URL.Query()
	in, err := s.cfg.Accounts.Gate.FinishOpenID(r.Context(), visitorOf(r), r.PathValue("provider"), cookie(r, cookieBegun), q.Get("state"), q.Get("code"))
	if err = s.entered(w, in, err); err != nil {
		if e, ok := errors.AsType[*crm.Error](err); !ok || e.Code != crm.CodeUnauthorized {
			return err
		}
		w.outcome = crm.CodeUnauthorized // the page says it to people
		http.Redirect(w, r, "/signin?failed=openid", http.StatusSeeOther)
		return nil
	}
	http.Redirect(w, r, "/signin/account", http.StatusSeeOther)
	return nil
}
