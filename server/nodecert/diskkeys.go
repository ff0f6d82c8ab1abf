package nodecert

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/server/config"
)

// FetchDiskKeys returns a ring with only a replica's disk keys, from the master at addr or one that the relay at addr
// reaches. It uses the renewal tunnel, so no relay can read them. The certificate must be valid.
func FetchDiskKeys(ctx context.Context, env config.Env, addr string, cert *auth.NodeCert, ca *x509.Certificate) (*fieldcrypt.Ring, error) {
	ctx, cancel := context.WithTimeout(ctx, maxExchangeTime)
	defer cancel()
	tunnel, err := peer.Dial(ctx, env.Dial, addr, auth.RenewalTLS(cert, ca, auth.ALPNRenewTunnel))
	if err != nil {
		return nil, err
	}
	defer closeWhenDone(ctx, tunnel)()
	c := tls.Client(tunnel, auth.ClientTLS(cert, ca, env.Now, auth.ExpectMaster, auth.ALPNDiskKeys))
	var answer response
	if err := json.NewDecoder(io.LimitReader(c, maxExchangeBytes)).Decode(&answer); err != nil {
		return nil, err
	}
	if answer.Error != "" {
		return nil, &crm.Error{Code: answer.Error, Message: answer.Message}
	}
	return fieldcrypt.Decode(answer.DiskKeys)
}

func (is Issuer) diskKeys(state tls.ConnectionState) (response, error) {
	id, err := auth.PeerIdentity(state)
	if err != nil {
		return response{}, err
	}
	ring, err := is.DiskKeys(id)
	if err != nil {
		return response{}, err
	}
	return response{DiskKeys: ring.Encode()}, nil
}
