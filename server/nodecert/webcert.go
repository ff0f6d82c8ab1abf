package nodecert

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// A WebRequest asks for a certificate from the web CA. The zero value asks only for the CA's own.
type WebRequest struct {
	Host string `json:"host,omitempty"`
	CSR  []byte `json:"csr,omitempty"` // DER
}

// WebCerts answers a [WebRequest].
type WebCerts struct {
	Cert []byte `json:"cert,omitempty"` // PEM
	CA   []byte `json:"ca"`             // DER
}

// FetchWebCerts asks a master, through the renewal tunnel, so that no relay can change the request or the answer. The
// node's certificate must be valid. The error has code unavailable unless a master refused.
func (r *Renewer) FetchWebCerts(ctx context.Context, request WebRequest) (WebCerts, error) {
	var failures []error
	for _, addr := range r.addresses() {
		answer, err := r.askWebCerts(ctx, addr, request)
		if answer.Error != "" {
			err = &crm.Error{Code: answer.Error, Message: answer.Message}
		}
		if err == nil || isNotMember(answer.Error) || answer.Error == crm.CodeForbidden || answer.Error == crm.CodeInvalid {
			return answer.Web, err
		}
		failures = append(failures, fmt.Errorf("%s: %w", addr, err))
	}
	return WebCerts{}, &crm.Error{Code: crm.CodeUnavailable, Message: "no master answered", Err: errors.Join(failures...)}
}

func (r *Renewer) askWebCerts(ctx context.Context, addr string, request WebRequest) (answer response, err error) {
	ctx, cancel := context.WithTimeout(ctx, maxExchangeTime)
	defer cancel()
	tunnel, err := r.dial(ctx, addr, auth.ALPNRenewTunnel)
	if err != nil {
		return answer, err
	}
	defer closeWhenDone(ctx, tunnel)()
	config := auth.ClientTLS(r.Cert, r.CA, r.Env.Now, auth.ExpectMaster, auth.ALPNWebCert)
	config.CurvePreferences = []tls.CurveID{tls.X25519} // nothing here is secret, and this is the smallest
	c := tls.Client(tunnel, config)
	if err := json.NewEncoder(c).Encode(request); err != nil {
		return answer, err
	}
	err = json.NewDecoder(io.LimitReader(c, maxExchangeBytes)).Decode(&answer)
	return answer, err
}

func (is Issuer) webCerts(ctx context.Context, c *tls.Conn) (WebCerts, error) {
	var request WebRequest
	if err := json.NewDecoder(io.LimitReader(c, maxExchangeBytes)).Decode(&request); err != nil {
		return WebCerts{}, err
	}
	id, err := auth.PeerIdentity(c.ConnectionState())
	if err != nil {
		return WebCerts{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, decisionTimeout)
	defer cancel()
	return is.WebCerts(ctx, id, request)
}
