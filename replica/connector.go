package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/flow"
	"github.com/tradepost-crm/tradepost/replica/internal/upstream"
	"github.com/tradepost-crm/tradepost/syncproto"
	serving "github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A connector keeps a session running with the best upstream.
type connector struct {
	cfg        *Config
	state      *state
	dialer     *dialer
	selector   *upstream.Selector
	handshaker *handshaker

	relay *relay // nil if this node is not a relay

	sentRevocations revocationTarget            // the last upstream that received them; owned by connectLoop
	lastSentOptOut  map[revocationTarget]string // of each interrupted attempt; owned by connectLoop
	pushStalled     bool                        // the last session sent edits and made no progress; owned by connectLoop
}

// connectLoop runs one session after another until ctx ends.
func (c *connector) connectLoop(ctx context.Context) error {
	maxDelay := c.cfg.BackoffMin
	for ctx.Err() == nil {
		s, err := c.connectOnce(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if s != nil && !isDivergence(err) {
			maxDelay = c.cfg.BackoffMin
		}
		if isPermanent(err) {
			maxDelay = c.cfg.BackoffMax
		}
		if errors.Is(err, errSwitchingUpstream) {
			continue
		}
		c.state.updateLink(func(l *link) { l.lastError = err })
		if s != nil && s.progressed() && isConnectionLoss(err) {
			c.cfg.Logger.Info("session ended; reconnecting", "error", err)
			continue
		}
		c.backOff(ctx, maxDelay, err)
		maxDelay = min(2*maxDelay, c.cfg.BackoffMax)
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
	case crm.CodeFenced, crm.CodeFrozen, crm.CodeEditsMissing:
		return true
	case serving.CodeNotServed, crm.CodeUnavailable, crm.CodeNoLeader, crm.CodeTimeout, crm.CodeStale, crm.CodeInternal, crm.CodeCorrupt, crm.CodeDiskFull:
		return false
	}
	return refused
}

// backOff waits for a random time up to maxDelay (full jitter), so that branches that lost the same master
// do not all reconnect at once.
func (c *connector) backOff(ctx context.Context, maxDelay time.Duration, cause error) {
	wait := c.cfg.randomDelay(maxDelay)
	c.cfg.Logger.Log(ctx, logLevel(cause), "no session with a master", "retry_in", wait, "error", cause)
	select {
	case <-ctx.Done():
	case <-time.After(wait):
	}
}

// connectOnce tries each candidate in turn and runs one session with the first that accepts. It returns
// that session after it has ended, or nil if there was none.
func (c *connector) connectOnce(ctx context.Context) (*session, error) {
	var errs []error
	for _, addr := range c.selector.Ranked(ctx) {
		s, err := c.connect(ctx, addr)
		if unsent, ok := errors.AsType[*unsentRevocationsError](err); ok {
			if err = cmp.Or(unsent.refusal, c.sendRevocations(ctx, unsent)); err == nil {
				s, err = c.connect(ctx, addr)
			}
		}
		if NeedsNewHello(err) {
			s, err = c.connect(ctx, addr)
		}
		if err == nil {
			return s, c.runSession(ctx, s)
		}
		c.selector.ConnectFailed(addr)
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
func (c *connector) runSession(ctx context.Context, s *session) error {
	c.selector.SessionStarted(s.addr, c.state.currentLink().rtt)
	if c.relay != nil {
		defer c.relay.openLink(s.addr)()
	}
	// A connection that has room for one large edit or record may break each time that both are sent, so they take turns.
	s.sender.receiveFirst = c.pushStalled && c.state.currentLink().head > c.state.position().rev
	err := s.run(ctx)
	c.pushStalled = s.sender.highestSentSeq > s.sender.startSeq && !s.progressed()
	switching := errors.Is(err, errSwitchingUpstream)
	if reason := "lost"; ctx.Err() == nil {
		if switching {
			reason = "nearer"
		}
		c.cfg.Metrics.upstreamChanges.WithLabelValues(reason).Inc()
	}
	c.selector.SessionEnded(s.addr, upstream.Ending{
		ConnectionLost: isConnectionLoss(err) && !switching,
		Unhealthy:      errors.Is(err, errIdleTimeout) || errors.Is(err, errIsolated) || isDivergence(err),
	})
	return err
}

// connect dials addr and performs the handshake.
func (c *connector) connect(ctx context.Context, addr string) (*session, error) {
	// The first attempts pass over a hung upstream quickly. If none answered in time, the link itself may be slow.
	timeout := c.cfg.DialTimeout
	if errors.Is(c.state.currentLink().lastError, flow.ErrStalled) {
		timeout *= 3
	}
	transport, err := c.dialer.dial(ctx, addr, c.cfg.TLS, timeout)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = transport.Close() })
	s, err := c.handshake(transport, addr)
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

// handshake sends Hello on a transport and processes the reply.
func (c *connector) handshake(transport net.Conn, addr string) (*session, error) {
	hello, err := c.handshaker.hello()
	if err != nil {
		return nil, err
	}
	conn := syncproto.NewConn(transport)
	conn.SetMaxVersion(c.cfg.Protocol)
	sentAt := c.cfg.Now()
	if err := conn.Send(hello); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	f, err := conn.Receive()
	if err == nil {
		err = c.checkRevocations(addr, f)
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	started, err := c.handshaker.startSession(hello, f, sentAt)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	s := newSession(started, conn, transport, addr)
	var l link
	c.state.updateLink(func(now *link) { now.session, now.addr, l = s, addr, *now })
	c.cfg.Logger.Info("session with a master", "address", addr, "head", l.head, "rtt", l.rtt, "offset", l.clockOffset)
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
