package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net/http"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// WebCA returns the PEM certificate of the cluster's web CA, which signs for nodes on private networks. It needs no
// token. Ask a master, because whoever controls the node chooses the answer.
func (di Diagnostics) WebCA(ctx context.Context) ([]byte, error) {
	resp, err := di.c.Stream(ctx, "/web-ca.crt")
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(io.LimitReader(resp.Body, api.MaxBody))
}

// TransportWithCA returns a transport for [Client.HTTP] that trusts the PEM certificates as well as the system's CAs, so
// that a [Failover] can use both private and public nodes. The error has code invalid if there is no certificate.
func TransportWithCA(pem []byte) (*http.Transport, error) {
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if !roots.AppendCertsFromPEM(pem) {
		return nil, &crm.Error{Code: crm.CodeInvalid, Message: "not a PEM certificate; download /web-ca.crt from a master"}
	}
	return &http.Transport{Proxy: http.ProxyFromEnvironment, IdleConnTimeout: time.Minute, TLSClientConfig: &tls.Config{RootCAs: roots}}, nil
}
