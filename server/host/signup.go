package host

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

// signUpTTL is how long a verification link is valid.
const signUpTTL = time.Hour

// reservedNames could be mistaken for the provider. Only the operator can use them.
var reservedNames = []string{"admin", "api", "app", "autoconfig", "autodiscover", "billing", "help", "imap", "login", "mail", "mta-sts",
	"signin", "signup", "smtp", "status", "support", "wpad", "www"}

type signUpForm struct {
	Name, Email string
	Domain      string
	expiresAt   time.Time
}

func (f signUpForm) newOrg() api.NewOrg {
	return api.NewOrg{Name: f.Name, Admin: f.Email}
}

// A signUp lets visitors create an organization. Nothing is written to disk until the email address is verified.
type signUp struct {
	host                        *Host
	byAddress, byEmail, overall auth.Throttle

	mu      sync.Mutex
	pending map[string]signUpForm // by token; overall limits its size
}

func addSignUpRoutes(mux *http.ServeMux, h *Host) {
	s := &signUp{host: h, pending: map[string]signUpForm{}, byAddress: auth.Throttle{Burst: 5, Every: 10 * time.Minute},
		byEmail: auth.Throttle{Burst: 3, Every: time.Hour}, overall: auth.Throttle{Burst: 100, Every: 30 * time.Second}}
	for path, serve := range map[string]func(*http.Request) page{"/signup": s.form, "/signup/{token}": s.verify} {
		sendPage := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { serve(r).send(w) })
		handler := http.NewCrossOriginProtection().Handler(http.MaxBytesHandler(sendPage, maxBody))
		mux.Handle("GET "+path, handler)
		mux.Handle("POST "+path, handler)
	}
	mux.Handle("GET /{$}", http.RedirectHandler("/signup", http.StatusFound))
}

func (s *signUp) form(r *http.Request) page {
	value := func(name string) string { return strings.TrimSpace(r.PostFormValue(name)) }
	f := signUpForm{Name: strings.ToLower(value("name")), Email: value("email"), Domain: s.host.base.Host}
	p := page{Title: "Create your organization", Form: &f, Button: "Continue"}
	if r.Method == http.MethodPost {
		if p.Err = s.sendLink(r, f); p.Err == nil {
			return page{Title: "Check your email", Text: "We sent a link to " + f.Email + ". Open it within an hour to create your organization."}
		}
	}
	return p
}

func (s *signUp) sendLink(r *http.Request, f signUpForm) error {
	h, now := s.host, s.host.env.Now()
	if _, err := newRecord(h, f.newOrg()); err != nil {
		return err
	}
	if slices.Contains(reservedNames, f.Name) {
		return &crm.Error{Code: crm.CodeExists, Item: f.Name, Message: "this name is reserved; choose another"}
	}
	if o, _ := h.find(f.Name); o != nil {
		return nameTaken(f.Name)
	}
	address := identity.Subnet(httpapi.ClientAddress(r, config.Prefixes(h.settings.TrustedProxies)))
	if s.byAddress.Take(address, now) > 0 || s.byEmail.Take(crm.FoldCase(f.Email), now) > 0 || s.overall.Take("", now) > 0 {
		return &crm.Error{Code: api.CodeRateLimited, Message: "there have been too many sign-ups; try again in an hour"}
	}
	token := rand.Text()
	f.expiresAt = now.Add(signUpTTL)
	s.mu.Lock()
	maps.DeleteFunc(s.pending, func(_ string, f signUpForm) bool { return now.After(f.expiresAt) })
	s.pending[token] = f
	s.mu.Unlock()
	// The email repeats no free text from the form, so that it cannot carry spam.
	subject := "Verify your email address for " + h.base.Hostname()
	text := fmt.Sprintf("Open this link to create the organization %q:\n\n%s/signup/%s\n\n"+
		"The link expires in one hour. If you did not sign up, ignore this email.\n",
		f.Name, h.base, token)
	return s.send(r.Context(), mail.Message{To: []string{f.Email}, Subject: subject, Text: text})
}

func (s *signUp) send(ctx context.Context, msg mail.Message) error {
	sender := &mail.Sender{Settings: s.host.settings.Host.Mail, AllowedNetworks: config.AllNetworks}
	if err := mail.Send(ctx, sender, msg); err != nil {
		s.host.env.Logger.Warn("failed to send a sign-up email", "error", err)
		return &crm.Error{Code: crm.CodeUnavailable, Message: "we could not send the email; check the address, or try again later"}
	}
	return nil
}

// verify creates the organization only on a POST, because mail scanners open links.
func (s *signUp) verify(r *http.Request) page {
	token, p := r.PathValue("token"), page{Title: "Create your organization"}
	s.mu.Lock()
	f := s.pending[token]
	s.mu.Unlock()
	if s.host.env.Now().After(f.expiresAt) {
		message := "this link has expired or was already used. " +
			"If you have created the organization, use the link in our second email. " +
			"Otherwise, sign up again at " + s.host.base.String() + "/signup"
		p.Err = &crm.Error{Code: crm.CodeNotFound, Message: message}
		return p
	}
	if r.Method != http.MethodPost {
		p.Text, p.Button = fmt.Sprintf("Your organization will be at %s.%s, and you will be its admin.", f.Name, f.Domain), "Create organization"
		return p
	}
	created, err := create(r.Context(), s.host, f.newOrg())
	if p.Err = err; err != nil {
		if crm.CodeOf(err) != crm.CodeExists {
			s.host.env.Logger.Error("sign-up failed", "org", f.Name, "error", err)
			p.Err, p.Button = &crm.Error{Code: crm.CodeUnavailable, Message: "we could not create the organization"}, "Try again"
		}
		return p
	}
	s.mu.Lock()
	delete(s.pending, token)
	s.mu.Unlock()
	// The visitor may leave before setting a password. If the email fails, the page still has the link.
	_ = s.send(context.WithoutCancel(r.Context()), mail.Message{To: []string{f.Email}, Subject: "Set up your company",
		Text: fmt.Sprintf("Open this link to set up your company. It works once, within 24 hours:\n\n%s\n", created.Link)})
	return page{Title: "Your organization is ready", Text: "Its address is " + created.URL + ".", Link: created.Link, RecoveryKey: created.RecoveryKey}
}
