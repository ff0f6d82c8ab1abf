package nodecert

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"time"

	"github.com/tradepost-crm/tradepost/internal/auth"
)

// maxTimeDelay limits the error that a relay can cause by delaying the answer.
const maxTimeDelay = 30 * time.Second

// MasterTime returns the time at a master, or zero if that master doubts its own clock. It uses the renewal tunnel, so
// no relay can change the answer, and the certificates need not be valid by either clock.
func (r *Renewer) MasterTime(ctx context.Context) (time.Time, error) {
	failures := []error{errors.New("no master answered")}
	for _, addr := range r.addresses() {
		t, err := r.askTime(ctx, addr)
		if err == nil {
			return t, nil
		}
		failures = append(failures, err)
	}
	return time.Time{}, errors.Join(failures...)
}

func (r *Renewer) askTime(ctx context.Context, addr string) (t time.Time, err error) {
	ctx, cancel := context.WithTimeout(ctx, maxExchangeTime)
	defer cancel()
	tunnel, err := r.dial(ctx, addr, auth.ALPNRenewTunnel)
	if err != nil {
		return t, err
	}
	defer closeWhenDone(ctx, tunnel)()
	c := tls.Client(tunnel, auth.RenewalTLS(r.Cert, r.CA, auth.ALPNTime))
	if err := c.HandshakeContext(ctx); err != nil {
		return t, err
	}
	id, err := auth.PeerIdentity(c.ConnectionState())
	if err := cmp.Or(err, auth.ExpectMaster(id)); err != nil {
		return t, err
	}
	defer time.AfterFunc(maxTimeDelay, cancel).Stop()
	var answer response
	err = json.NewDecoder(io.LimitReader(c, maxExchangeBytes)).Decode(&answer)
	return answer.Time, err
}
