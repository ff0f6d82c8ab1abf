// Package nodecert keeps a node's certificate valid. A master signs its own. A replica asks a master, directly or
// through relays, and needs an admin's approval if its certificate has expired. The key never changes. See design
// note 0077.
package nodecert

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/server/config"
)

const (
	// checkInterval is how often the certificate is compared with the clock, which can jump.
	checkInterval = 2 * time.Second
	// maxRetryDelay limits the delay after a failed attempt, and so the wait after an approval.
	maxRetryDelay = time.Minute
	// answeredDelay is the delay after a renewal or a final refusal, and between warnings.
	answeredDelay = time.Hour
	// dialTimeout lets a relay pass over several unreachable addresses before its client gives up.
	dialTimeout = 15 * time.Second

	// secretFile holds random bytes from a replica's first attempt until its renewal. They keep an earlier copy of its
	// disk, which has the same key, from using its approval.
	secretFile = "renewal.secret"
	secretSize = 16
)

// A Renewer renews the certificate of the node in Dir. It is safe for concurrent use.
type Renewer struct {
	Cert *auth.NodeCert
	CA   *x509.Certificate
	Dir  string
	Env  config.Env
	// Latest returns the latest time that it may be. It is after Env.Now while the node doubts its system clock.
	Latest func() time.Time
	// Upstreams returns the sync address to which a replica is connected, or "", and those of all its masters and relays.
	Upstreams func() (current string, all []string)
	// OnRemoved is called each time a master answers that the node was removed. It may be nil.
	OnRemoved func() error

	mu     sync.Mutex // held during a renewal
	turn   atomic.Uint32
	answer atomic.Pointer[response] // the masters' last answer; nil after a renewal
}

// Run renews the certificate whenever that is due, until ctx ends.
func (r *Renewer) Run(ctx context.Context) error {
	var delay, wait time.Duration
	var loggedAt time.Time
	for wasValid := true; ; wait -= checkInterval {
		now := r.Latest()
		due := r.Cert.RenewalDue(now)
		if !due || r.Cert.ValidAt(now) != wasValid { // the clock may have been corrected
			delay, wait = 0, 0
		}
		if due && wait <= 0 {
			err := r.Renew(ctx)
			if err != nil && ctx.Err() == nil && time.Since(loggedAt) >= answeredDelay {
				loggedAt = time.Now()
				r.Env.Logger.Warn("failed to renew the node certificate; will retry", "expires_at", r.Cert.ExpiresAt(), "error", err)
			}
			delay = min(max(2*delay, checkInterval), maxRetryDelay)
			if wait = delay; err == nil || isNotMember(crm.CodeOf(err)) {
				wait = answeredDelay
			}
		}
		if wasValid = r.Cert.ValidAt(now); !concurrency.Sleep(ctx, checkInterval) {
			return nil
		}
	}
}

// Renew obtains, saves and starts to use a new certificate. At a replica, the error has code node_removed or not_found
// if the node is not a member, guard_failed if it waits for approval, and unavailable if no master provided a certificate
// that is valid by this node's clock.
func (r *Renewer) Renew(ctx context.Context) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	der, err := r.obtain(ctx)
	if err != nil {
		return err
	}
	now := r.Latest()
	renewed, err := r.Cert.WithRenewedCert(der, r.CA, now)
	if err != nil {
		return renewalError(crm.CodeUnavailable, "the new certificate is not usable; compare this node's clock with the masters'", err)
	}
	// Once the new certificate is in use, renewal is no longer due, so a failed save would not be retried.
	if err := auth.WriteNodeCert(r.Dir, renewed); err != nil {
		return err
	}
	r.Env.Logger.Info("renewed the node certificate", "expires_at", renewed.ExpiresAt())
	r.answer.Store(nil)
	return errors.Join(os.RemoveAll(filepath.Join(r.Dir, secretFile)), r.Cert.Renew(der, r.CA, now))
}

func isNotMember(code crm.Code) bool { return code == crm.CodeRemoved || code == crm.CodeNotFound }

func renewalError(code crm.Code, message string, cause error) error {
	return &crm.Error{Code: code, Op: "renew certificate", Message: message, Err: cause}
}

func (r *Renewer) obtain(ctx context.Context) (certDER []byte, err error) {
	if r.Cert.Identity.Role == auth.RoleMaster {
		ca, err := auth.LoadCA(r.Dir)
		if err != nil {
			return nil, err
		}
		return ca.Reissue(r.Cert.CurrentCert(), r.Env.Now(), r.Latest())
	}
	secret, err := r.secret()
	if err != nil {
		return nil, err
	}
	var failures []error
	for _, addr := range r.addresses() {
		answer, err := r.ask(ctx, addr, secret)
		if err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", addr, err))
			continue
		}
		if previous := r.answer.Swap(&answer); answer.Code != "" && (previous == nil || previous.Code != answer.Code) {
			r.Env.Logger.Warn("the node certificate has expired; call head office and read out the code", "code", answer.Code)
		}
		if answer.Error == crm.CodeRemoved && r.OnRemoved != nil {
			return nil, cmp.Or(r.OnRemoved(), answer.err())
		}
		return answer.Cert, answer.err()
	}
	const message = "no master answered; check the network with `tradepost doctor`, then try again"
	return nil, renewalError(crm.CodeUnavailable, message, errors.Join(failures...))
}

func (r *Renewer) secret() ([]byte, error) {
	path := filepath.Join(r.Dir, secretFile)
	secret, err := os.ReadFile(path)
	if len(secret) == secretSize || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return secret, err
	}
	secret = make([]byte, secretSize)
	rand.Read(secret)
	return secret, atomicfile.Write(path, secret, 0o600)
}

// addresses returns the current upstream, followed by the others. These take turns to be first, because one that accepts a
// connection may have no route to the leader.
func (r *Renewer) addresses() []string {
	current, all := r.Upstreams()
	first := int((r.turn.Add(1) - 1) % uint32(max(1, len(all))))
	others := slices.DeleteFunc(slices.Concat(all[first:], all[:first]), func(addr string) bool { return addr == current })
	if current == "" {
		return others
	}
	return slices.Insert(others, 0, current)
}

func (r *Renewer) dial(ctx context.Context, addr string, protocols ...string) (*tls.Conn, error) {
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		return r.Env.Dial(ctx, addr)
	}
	return peer.Dial(ctx, dial, addr, auth.RenewalTLS(r.Cert, r.CA, protocols...))
}

// ask returns the decision of the master at addr, or of one that the relay at addr reaches.
func (r *Renewer) ask(ctx context.Context, addr string, secret []byte) (answer response, err error) {
	ctx, cancel := context.WithTimeout(ctx, maxExchangeTime)
	defer cancel()
	c, err := r.dial(ctx, addr, auth.ALPNRenew, auth.ALPNRenewTunnel)
	if err != nil {
		return answer, err
	}
	defer closeWhenDone(ctx, c)()
	if c.ConnectionState().NegotiatedProtocol == auth.ALPNRenewTunnel {
		c = tls.Client(c, auth.RenewalTLS(r.Cert, r.CA, auth.ALPNRenew))
		if err := c.HandshakeContext(ctx); err != nil {
			return answer, fmt.Errorf("the relay reached no master: %w", err)
		}
	}
	id, err := auth.PeerIdentity(c.ConnectionState())
	if err := cmp.Or(err, auth.ExpectMaster(id)); err != nil {
		return answer, err
	}
	if _, err := c.Write(secret); err != nil {
		return answer, err
	}
	if err := json.NewDecoder(io.LimitReader(c, maxExchangeBytes)).Decode(&answer); err != nil {
		return answer, err
	}
	if !isNotMember(answer.Error) && answer.Error != crm.CodeGuard { // another master may do better
		err = answer.err()
	}
	return answer, err
}

// Problem returns nil while the certificate is valid by the node's clock. Its parameter "state" is clock, connecting,
// waiting, duplicate or removed. While it is waiting, "code" is what head office must compare.
func (r *Renewer) Problem() *api.NodeProblem {
	now := r.Latest()
	if r.Cert.ValidAt(now) {
		return nil
	}
	cert, answer := r.Cert.CurrentCert(), cmp.Or(r.answer.Load(), &response{})
	p := &api.NodeProblem{Code: auth.CodeCertExpired, Blocking: true,
		Message: "This node cannot sync, because its certificate expired on " + cert.NotAfter.Format(time.DateOnly)}
	isEarly := now.Before(cert.NotBefore)
	if isEarly {
		p.Code = auth.CodeCertNotYetValid
		p.Message = "This node cannot sync, because its certificate is not valid until " + cert.NotBefore.Format(time.DateOnly)
	}
	var state string
	switch {
	case answer.Code != "":
		state, p.Remedy = "waiting", "Call head office, and ask an administrator to approve the code "+answer.Code+"."
	case isNotMember(answer.Error):
		state, p.Remedy = "removed", "Head office has removed this node; "+crm.ReplaceNodeAdvice+"."
	case answer.Error == crm.CodeGuard:
		state, p.Remedy = "duplicate", "Tell head office that another computer has asked to reconnect as this node."
	case isEarly || answer.Cert != nil || r.Cert.ValidAt(r.Env.Now()):
		state, p.Remedy = "clock", "Correct the clock of this machine. If it is right, check the network and the masters' clocks."
	default:
		state, p.Remedy = "connecting", "Check the clock and the network. The node keeps its edits, and asks for a new certificate."
	}
	p.Params = map[string]string{"state": state, "code": answer.Code}
	return p
}
