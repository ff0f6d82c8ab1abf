package nodecert

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/flow"
	"github.com/tradepost-crm/tradepost/internal/nodeclock"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/server/config"
)

// Limits of an exchange, whose client may be a removed or stolen node.
const (
	maxExchangeTime     = 5 * time.Minute
	maxExchangeBytes    = 64 << 10 // in each direction; enough for the disk keys of about 500 roots
	maxExchangesPerNode = 4        // at a time; this also ends a loop of relays
	decisionTimeout     = 20 * time.Second
)

// A response is a master's answer. The request for a renewal is the content of secretFile.
type response struct {
	Cert    []byte   `json:"cert,omitempty"` // DER; empty if Error is set
	Error   crm.Code `json:"error,omitempty"`
	Message string   `json:"message,omitempty"`
	Code    string   `json:"code,omitempty"` // set while the request waits for approval

	DiskKeys json.RawMessage `json:"disk_keys,omitempty"` // an encoded ring; only for auth.ALPNDiskKeys
	Time     time.Time       `json:"time,omitzero"`       // only for auth.ALPNTime
	Web      WebCerts        `json:"web,omitzero"`        // only for auth.ALPNWebCert
}

func (r response) err() error {
	if r.Error == "" {
		return nil
	}
	return renewalError(r.Error, r.Message, nil)
}

// A Server serves the renewals of replicas, at a master or a relay.
type Server struct {
	handle func(context.Context, *tls.Conn) error
	log    *slog.Logger

	mu   sync.Mutex // protects open
	open map[auth.Identity]int
}

// Serve serves a connection that was authenticated with [auth.RenewalTLS], and closes it.
func (s *Server) Serve(ctx context.Context, c *tls.Conn) {
	ctx, cancel := context.WithTimeout(ctx, maxExchangeTime)
	defer cancel()
	defer closeWhenDone(ctx, c)()
	flow.Of(c).SetTimeout(peer.Timeout)
	id, err := auth.PeerIdentity(c.ConnectionState())
	defer s.count(id, -1)
	if s.count(id, 1) > maxExchangesPerNode {
		err = errors.New("too many connections")
	}
	if err == nil {
		err = s.handle(ctx, c)
	}
	if err != nil {
		s.log.Debug("failed to serve a certificate renewal", "peer", id, "error", err)
	}
}

func (s *Server) count(id auth.Identity, change int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open[id] += change
	return s.open[id]
}

// closeWhenDone closes c when ctx ends or closeNow is called.
func closeWhenDone(ctx context.Context, c *tls.Conn) (closeNow func()) {
	stop := context.AfterFunc(ctx, func() { c.NetConn().Close() })
	return func() {
		stop()
		c.NetConn().Close()
	}
}

// An Authorizer is [fleet.AuthorizeRenewal] for one master.
type Authorizer func(context.Context, fleet.Renewal) (from time.Time, code string, err error)

// An Issuer is a master that gives replicas their certificates and disk keys.
type Issuer struct {
	Cert      *auth.NodeCert
	CA        *auth.CA
	Env       config.Env
	Authorize Authorizer
	Clock     *nodeclock.Clock
	// DiskKeys returns the disk keys of a node whose certificate is valid, or an error unless it is a member.
	DiskKeys func(auth.Identity) (*fieldcrypt.Ring, error)
	// WebCerts authorizes and answers the request of a node whose certificate is valid.
	WebCerts func(context.Context, auth.Identity, WebRequest) (WebCerts, error)
}

// NewServer returns the Server of the master.
func (is Issuer) NewServer() *Server {
	return &Server{handle: is.handle, log: is.Env.Logger, open: map[auth.Identity]int{}}
}

func (is Issuer) handle(ctx context.Context, c *tls.Conn) (err error) {
	if c.ConnectionState().NegotiatedProtocol == auth.ALPNRenewTunnel {
		protocols := []string{auth.ALPNRenew, auth.ALPNTime, auth.ALPNDiskKeys, auth.ALPNWebCert}
		c = tls.Server(c, auth.ServerTLS(is.Cert, is.CA.Cert, is.Env.Now, protocols...))
		if err := c.HandshakeContext(ctx); err != nil {
			return err
		}
	}
	var answer response
	switch state := c.ConnectionState(); state.NegotiatedProtocol {
	case auth.ALPNDiskKeys:
		answer, err = is.diskKeys(state)
	case auth.ALPNWebCert:
		answer.Web, err = is.webCerts(ctx, c)
	case auth.ALPNTime:
		if now := is.Clock.State(); !now.Estimated() {
			answer.Time = now.Time.UTC()
		}
	default:
		secret := make([]byte, secretSize)
		if _, err := io.ReadFull(c, secret); err != nil {
			return err
		}
		answer, err = is.decide(ctx, state, secret)
	}
	if err != nil {
		answer = response{Error: crm.CodeOf(err), Message: err.Error()}
	}
	return errors.Join(err, json.NewEncoder(c).Encode(answer))
}

func (is Issuer) decide(ctx context.Context, state tls.ConnectionState, secret []byte) (response, error) {
	ctx, cancel := context.WithTimeout(ctx, decisionTimeout)
	defer cancel()
	id, err := auth.PeerIdentity(state)
	if err != nil {
		return response{}, err
	}
	old := state.PeerCertificates[0]
	request := fmt.Sprintf("%x", sha256.Sum256(append(secret, old.Raw...)))
	from, code, err := is.Authorize(ctx, fleet.Renewal{Node: id, ExpiresAt: old.NotAfter, Request: request})
	if err != nil {
		return response{}, err
	}
	if code != "" {
		return response{Error: crm.CodeGuard, Code: code, Message: "the certificate has expired; ask head office to approve the code " + code}, nil
	}
	is.Env.Logger.Info("renewing the certificate of a replica", "peer", id)
	der, err := is.CA.Reissue(old, from, from)
	return response{Cert: der}, err
}

// NewRelay returns the Server of the relay whose own certificate r renews. It copies bytes between a replica and an
// upstream, so it needs neither a valid certificate nor a sync session.
func NewRelay(r *Renewer) *Server {
	return &Server{log: r.Env.Logger, open: map[auth.Identity]int{}, handle: func(ctx context.Context, down *tls.Conn) error {
		var failures []error
		for _, addr := range r.addresses() {
			up, err := r.dial(ctx, addr, auth.ALPNRenewTunnel)
			if err == nil {
				forward(ctx, down, up)
				return nil
			}
			failures = append(failures, err)
		}
		return errors.Join(failures...)
	}}
}

// forward copies in both directions until one ends. The endpoints notice and report any failure.
func forward(ctx context.Context, down, up *tls.Conn) {
	pipe := func(to, from *tls.Conn) {
		defer closeWhenDone(ctx, to)()
		_, _ = io.CopyN(to, from, maxExchangeBytes)
	}
	var wg sync.WaitGroup
	wg.Go(func() { pipe(up, down) })
	pipe(down, up)
	wg.Wait()
}
