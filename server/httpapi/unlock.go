package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/webca"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/internal/i18n"
)

// UnlockPath is the page on which a user unlocks a replica's keys.
const UnlockPath = "/signin/unlock"

// maxUnlockForm is the size limit of the unlock form, in bytes.
const maxUnlockForm = 16 << 10

// An Unlocker unlocks a replica's sealed keys. It limits and audits the attempts of each IP address itself.
type Unlocker interface {
	Status() api.SealedKeys
	Unlock(ctx context.Context, address string, in api.UnlockRequest) error
}

func (s *Server) unlock(x *exchange, in api.UnlockRequest) error {
	return s.cfg.Unlocker.Unlock(x.ctx(), clientIP(x.r), in)
}

func (s *Server) unlockPage(x *exchange, r *http.Request) error {
	_, err := serveUnlockPage(x, r, s.cfg.Unlocker, nil)
	return err
}

// serveUnlockPage shows the form, handles its submission, and reports whether the node is unlocked. It needs no records.
func serveUnlockPage(w http.ResponseWriter, r *http.Request, keys Unlocker, problem *api.NodeProblem) (unlocked bool, _ error) {
	data := struct {
		*i18n.Texts
		api.SealedKeys
		Form    api.UnlockRequest
		Error   *crm.Error
		Problem *api.NodeProblem // with the certificate, or nil
	}{Texts: signInTexts(r), Problem: problem}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	if r.Method == http.MethodPost {
		r.Body = http.MaxBytesReader(w, r.Body, maxUnlockForm)
		err := r.ParseForm()
		if form := r.PostForm; err == nil {
			data.Form = api.UnlockRequest{Email: form.Get("email"), Password: form.Get("password"), UnlockKey: form.Get("unlock_key")}
			err = keys.Unlock(r.Context(), clientIP(r), data.Form)
		}
		if unlocked = err == nil; !unlocked {
			data.Error = new(app.ErrorOf(err))
			w.WriteHeader(http.StatusBadRequest)
		}
	}
	data.SealedKeys = keys.Status()
	data.Locked = data.Locked && !unlocked
	return !data.Locked, pageTemplates.ExecuteTemplate(w, "unlock.html", data)
}

// ServeUntilUnlocked serves only the unlock page and the web CA, for a node whose encrypted directory is locked. When
// a user has unlocked it or ctx ends, it closes the listener and returns.
func ServeUntilUnlocked(ctx context.Context, listener net.Listener, keys Unlocker, ca WebCA,
	certProblem func() *api.NodeProblem, proxies []netip.Prefix) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	serve := func(w http.ResponseWriter, r *http.Request) {
		SetSecurityHeaders(w.Header(), r)
		trustedProxies(proxies).resolveClientAddr(r)
		switch {
		case r.URL.Path == UnlockPath:
			if unlocked, _ := serveUnlockPage(w, r, keys, certProblem()); unlocked { // an error means that the client is gone
				stop()
			}
		case r.URL.Path == webca.PagePath || r.URL.Path == webca.FilePath:
			if err := ca.Serve(w, r); err != nil {
				http.Error(w, err.Error(), ProblemOf(err).Status)
			}
		case r.URL.Path == "/livez": // a proxy must keep sending users to the unlock page
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(api.ProbeResult{Status: "live"})
		case r.URL.Path == "/signin/page.css":
			w.Header().Set("Cache-Control", "max-age=3600") // the last page needs it while nothing listens
			http.ServeFileFS(w, r, pageFiles, "page/page.css")
		case strings.Contains(r.Header.Get("Accept"), "text/html"):
			http.Redirect(w, r, UnlockPath, http.StatusSeeOther)
		default:
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusServiceUnavailable)
			_ = json.NewEncoder(w).Encode(api.Problem{Status: http.StatusServiceUnavailable, Code: fscrypt.CodeLocked,
				Detail: "this node's data is locked; a site manager can unlock it at " + UnlockPath})
		}
	}
	handler := http.NewCrossOriginProtection().Handler(http.HandlerFunc(serve))
	server := &http.Server{Handler: handler, ReadTimeout: 30 * time.Second, WriteTimeout: time.Minute}
	done := make(chan error, 1)
	go func() { done <- server.Serve(listener) }()
	select {
	case err := <-done:
		return errors.Join(err, server.Close())
	case <-ctx.Done():
	}
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_ = server.Shutdown(grace) // Close ends the connections that remain
	if err := <-done; !errors.Is(err, http.ErrServerClosed) {
		return errors.Join(err, server.Close())
	}
	return server.Close()
}
