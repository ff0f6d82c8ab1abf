package httpapi

import (
	"context"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"net/http"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/webca"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/i18n"
)

// A WebCA returns the certificate of the cluster's web CA, or nil if the node does not have it.
type WebCA func(context.Context) (*x509.Certificate, error)

func (ca WebCA) routes() []route {
	if ca == nil {
		return nil
	}
	serve := func(x *exchange, r *http.Request) error { return ca.Serve(x, r) }
	return []route{
		webPage("GET "+webca.PagePath, app.AuditDenials, serve),
		webPage("GET "+webca.FilePath, app.AuditDenials, serve),
	}
}

// Serve sends the certificate for [webca.FilePath], and otherwise the page on how to trust it. The error has code
// not_found if there is no certificate.
func (ca WebCA) Serve(w http.ResponseWriter, r *http.Request) error {
	cert, err := ca(r.Context())
	if err != nil {
		return err
	}
	if cert == nil {
		return &crm.Error{Code: crm.CodeNotFound, Message: "this server does not have the web CA; download it from a master"}
	}
	if r.URL.Path == webca.FilePath {
		w.Header().Set("Content-Type", "application/x-x509-ca-cert") // iOS offers to install this type
		_, err := w.Write(webca.PEM(cert.Raw))
		return err
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	return pageTemplates.ExecuteTemplate(w, "webca.html", struct {
		*i18n.Texts
		Cert         *x509.Certificate
		SHA256, SHA1 string // Windows shows only SHA-1
	}{signInTexts(r), cert, fmt.Sprintf("% X", sha256.Sum256(cert.Raw)), fmt.Sprintf("% X", sha1.Sum(cert.Raw))})
}
