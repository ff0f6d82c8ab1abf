package replica

import (
	"context"
	"errors"
	"time"
)

// errSwitchingUpstream ends a session because another node is nearer.
var errSwitchingUpstream = errors.New("switching to a nearer upstream")

// errIsolated ends a session with a master that has lost contact with the leader.
var errIsolated = errors.New("the master has lost contact with the leader; trying another one")

// shouldLeaveIsolated reports whether to disconnect from a master whose last contact with the leader was
// ageMillis ago. It never interrupts a catch-up.
func (s *session) shouldLeaveIsolated(ageMillis uint32) (leave bool) {
	s.state.view(func(p position, _ *link) {
		leave = s.selector.ShouldLeave(time.Duration(ageMillis)*time.Millisecond) && !p.hasStaged()
	})
	return leave
}

// probeLoop probes the candidates, and ends the session when one is clearly nearer than the current
// upstream.
func (c *connector) probeLoop(ctx context.Context) error {
	for c.selector.ProbeNext(ctx) {
		c.switchIfNearer(ctx)
	}
	return nil
}

// switchIfNearer ends the session if the selector prefers another upstream. It never interrupts a
// catch-up.
func (c *connector) switchIfNearer(ctx context.Context) {
	target := func() (s *session, to string) {
		c.state.view(func(p position, l *link) {
			if s = l.session; s != nil && !p.hasStaged() && p.rev > 0 {
				to = c.selector.SwitchTarget()
			}
		})
		return s, to
	}
	s, to := target()
	if to == "" {
		return
	}
	nearer := c.selector.IsNearer(ctx, to, s.addr)
	if current, still := target(); current != s || still == "" || !nearer {
		return
	}
	c.selector.RecordSwitch()
	c.cfg.Logger.Info("switching to a nearer upstream", "from", s.addr, "to", to)
	s.requestClose(errSwitchingUpstream)
}
