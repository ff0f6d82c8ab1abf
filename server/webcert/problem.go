package webcert

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app/webca"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Codes of the problems of a web certificate.
const (
	CodeDates  crm.Code = "web_cert_dates"  // the one in web_cert is not valid, or expires soon
	CodeFailed crm.Code = "web_cert_failed" // the node cannot get or renew one
)

// Problem returns nil if browsers accept the certificates and will continue to, and during the first attempt to get one.
func (l *Listener) Problem() *api.NodeProblem {
	if l.files != nil {
		return datesProblem(l.files.certificate().Leaf, l.Env.Now())
	}
	for _, name := range l.Names() {
		if p := l.problemOf(name); p != nil {
			return p
		}
	}
	return nil
}

// problemOf reports a failed renewal once an admin must act. A branch whose name is only in private DNS never gets an
// ACME certificate, and needs none.
func (l *Listener) problemOf(name string) *api.NodeProblem {
	now := l.Env.Now()
	cert := l.issued(name)
	if cert != nil && datesProblem(cert.Leaf, now) == nil {
		return nil
	}
	for _, r := range l.renewers {
		if err := r.state(name).err; err != nil {
			return &api.NodeProblem{Code: CodeFailed, Remedy: r.remedy(name, err) + " The node keeps trying.",
				Message: fmt.Sprintf("Cannot get a web certificate for %s: %v", name, err)}
		}
	}
	return nil
}

// datesProblem returns the problem with cert, which may be nil. Browsers refuse to load a page with an expired
// certificate, so it warns 14 days ahead, or in the last sixth of a short lifetime.
func datesProblem(cert *x509.Certificate, now time.Time) *api.NodeProblem {
	if cert == nil {
		return nil
	}
	notice := min(14*24*time.Hour, cert.NotAfter.Sub(cert.NotBefore)/6)
	if !now.Before(cert.NotBefore) && cert.NotAfter.Sub(now) > notice {
		return nil
	}
	from, until := cert.NotBefore.UTC().Format(time.RFC3339), cert.NotAfter.UTC().Format(time.RFC3339)
	return &api.NodeProblem{
		Code:    CodeDates,
		Message: fmt.Sprintf("The web certificate is valid only from %s until %s", from, until),
		Remedy:  "If the clock is correct, replace the files at web_cert and web_key. No restart is needed.",
		Params:  map[string]string{"from": from, "until": until},
	}
}

// Lacking returns why the node's URL has no certificate, or nil if it has one or needs none. pending is true while a
// source is at its first attempt.
func (l *Listener) Lacking() (p *api.NodeProblem, pending bool) {
	name := webca.Host(l.Settings.URL)
	if len(l.renewers) == 0 || l.issued(name) != nil {
		return nil, false
	}
	pending = slices.ContainsFunc(l.renewers, func(r *renewer) bool { return r.state(name).err == nil })
	waiting := &api.NodeProblem{Code: CodeFailed, Message: "The node is still requesting a web certificate for " + name,
		Remedy: "Wait for the result."}
	return cmp.Or(l.problemOf(name), waiting), pending
}
