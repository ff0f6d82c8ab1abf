package replica

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/flow"
	"github.com/tradepost-crm/tradepost/replica/internal/upstream"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	serving "github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// connectLoop runs one session after another until ctx ends.
func (r *Replica) connectLoop(ctx context.Context) error {
	maxDelay := r.cfg.BackoffMin
	for ctx.Err() == nil {
		s, err := r.connectOnce(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if s != nil && !isDivergence(err) {
			maxDelay = r.cfg.BackoffMin
		}
		if isPermanent(err) {
			maxDelay = r.cfg.BackoffMax
		}
		if errors.Is(err, errSwitchingUpstream) {
			continue
		}
		r.updateLink(func(l *link) { l.lastError = err })
		if s != nil && s.state.progressed() && isConnectionLoss(err) {
			r.cfg.Logger.Info("session ended; reconnecting", "error", err)
			continue
		}
		r.backOff(ctx, maxDelay, err)
		maxDelay = min(2*maxDelay, r.cfg.BackoffMax)
	}
	return nil
}

// isConnectionLoss reports whether a session ended because of the network, and not by a decision of either node.
func isConnectionLoss(err error) bool {
	_, isNetErr := errors.AsType[*net.OpError](err)
	return isNetErr || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, errIdleTimeout)
}

// isPermanent reports whether a retry cannot succeed until an operator acts. A refusal caused by the
// master's own state is temporary.
func isPermanent(err error) bool {
	_, refused := errors.AsType[*refusedError](err)
	switch crm.CodeOf(err) {
	case crm.CodeFenced, crm.CodeFrozen:
		return true
	case serving.CodeNotServed, crm.CodeUnavailable, crm.CodeNoLeader, crm.CodeTimeout, crm.CodeStale, crm.CodeInternal, crm.CodeCorrupt, crm.CodeDiskFull:
		return false
	}
	return refused
}

// backOff waits for a random time up to maxDelay (full jitter), so that branches that lost the same master
// do not all reconnect at once.
func (r *Replica) backOff(ctx context.Context, maxDelay time.Duration, cause error) {
	wait := r.randomDelay(maxDelay)
	r.cfg.Logger.Log(ctx, logLevel(cause), "no session with a master", "retry_in", wait, "error", cause)
	select {
	case <-ctx.Done():
	case <-time.After(wait):
	}
}

func (r *Replica) randomDelay(maxDelay time.Duration) time.Duration {
	var b [8]byte
	if _, err := r.cfg.Rand.Read(b[:]); err != nil {
		return maxDelay
	}
	return time.Duration(binary.BigEndian.Uint64(b[:]) % uint64(maxDelay+1))
}

// connectOnce tries each candidate in turn and runs one session with the first that accepts. It returns
// that session after it has ended, or nil if there was none.
func (r *Replica) connectOnce(ctx context.Context) (*session, error) {
	var errs []error
	for _, addr := range r.selector.Ranked(ctx) {
		s, err := r.connect(ctx, addr)
		if NeedsNewHello(err) {
			s, err = r.connect(ctx, addr)
		}
		if err == nil {
			return s, r.runSession(ctx, s)
		}
		r.selector.ConnectFailed(addr)
		errs = append(errs, fmt.Errorf("master %s: %w", addr, err))
		if ctx.Err() != nil || isPermanent(err) {
			break
		}
	}
	if len(errs) == 0 {
		return nil, errors.New("no master address is known")
	}
	return nil, errors.Join(errs...)
}

// runSession runs a session until it ends. A peer that closed the connection may be retried at once, but
// one that timed out is penalized.
func (r *Replica) runSession(ctx context.Context, s *session) error {
	r.mu.Lock()
	rtt := r.link.rtt
	r.mu.Unlock()
	r.selector.SessionStarted(s.addr, rtt)
	err := s.run(ctx)
	switching := errors.Is(err, errSwitchingUpstream)
	if reason := "lost"; ctx.Err() == nil {
		if switching {
			reason = "nearer"
		}
		r.cfg.Metrics.upstreamChanges.WithLabelValues(reason).Inc()
	}
	r.selector.SessionEnded(s.addr, upstream.Ending{
		ConnectionLost: isConnectionLoss(err) && !switching,
		Unhealthy:      errors.Is(err, errIdleTimeout) || errors.Is(err, errIsolated) || isDivergence(err),
	})
	return err
}

// connect dials addr and performs the handshake.
func (r *Replica) connect(ctx context.Context, addr string) (*session, error) {
	// The first attempts pass over a hung upstream quickly. If none answered in time, the link itself may be slow.
	timeout := r.cfg.DialTimeout
	r.mu.Lock()
	if errors.Is(r.link.lastError, flow.ErrStalled) {
		timeout *= 3
	}
	r.mu.Unlock()
	transport, err := r.dial(ctx, addr, r.cfg.TLS, timeout)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = transport.Close() })
	s, err := r.handshake(transport, addr)
	if !stop() && err == nil {
		s.finish()
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = transport.Close() // it may be closed already
		return nil, err
	}
	flow.Of(transport).SetTimeout(0) // the session has its own
	return s, nil
}

// dial opens a transport to a node that serves replicas. The transport has a [flow.Conn] with the given timeout.
func (r *Replica) dial(ctx context.Context, addr string, config *tls.Config, timeout time.Duration) (net.Conn, error) {
	dialCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	raw, err := r.cfg.Dial(dialCtx, addr)
	if err != nil {
		return nil, err
	}
	if raw = flow.Watch(raw, timeout); config == nil {
		return raw, nil
	}
	c := tls.Client(raw, config)
	if err := c.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("tls: %w", err), raw.Close())
	}
	id, err := auth.PeerIdentity(c.ConnectionState())
	if err == nil {
		err = r.VerifyUpstream(id, addr)
	}
	if err != nil {
		return nil, errors.Join(err, raw.Close())
	}
	return c, nil
}

// VerifyUpstream accepts a master, or a relay that the membership records allow to serve this node. Until the
// node has those records, it accepts a relay at a configured address. A refusal has code forbidden.
func (r *Replica) VerifyUpstream(id auth.Identity, addr string) error {
	if id.Role == auth.RoleMaster {
		return nil
	}
	trusted := false
	err := r.base.View(func(tx *store.Tx) error {
		membership, err := r.membership.At(tx)
		if err != nil {
			return err
		}
		if _, known := membership.Nodes[r.cfg.ID.Node]; !known {
			trusted = slices.Contains(r.cfg.Masters(), addr)
			return nil
		}
		trusted = membership.MayServe(crm.NodeID(id.Node), r.cfg.ID.Node) && membership.Nodes[crm.NodeID(id.Node)].Site == id.Site
		return nil
	})
	if err == nil && !trusted {
		message := fmt.Sprintf("peer %s is neither a master nor a relay that is allowed to serve this node", id)
		err = &crm.Error{Code: crm.CodeForbidden, Op: "connect", Item: addr, Message: message}
	}
	return err
}

// handshake sends Hello on a transport and processes the reply.
func (r *Replica) handshake(transport net.Conn, addr string) (*session, error) {
	hello, err := r.Hello()
	if err != nil {
		return nil, err
	}
	conn := syncproto.NewConn(transport)
	conn.SetMaxVersion(r.cfg.Protocol)
	sentAt := r.cfg.Now()
	if err := conn.Send(hello); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	f, err := conn.Receive()
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	state, err := r.StartSession(hello, f, sentAt)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	s := newSession(state, conn, transport, addr)
	var l link
	r.updateLink(func(now *link) { now.session, now.addr, l = s, addr, *now })
	r.cfg.Logger.Info("session with a master", "address", addr, "head", l.head, "rtt", l.rtt, "offset", l.clockOffset)
	return s, nil
}

// logLevel returns the log level for the end of a session. A WAN outage is routine; an error that needs an
// operator is not.
func logLevel(err error) slog.Level {
	if isPermanent(err) {
		return slog.LevelError
	}
	return slog.LevelInfo
}
