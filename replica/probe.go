package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/store"
)

// errSwitchingUpstream ends a session because another node is nearer.
var errSwitchingUpstream = errors.New("switching to a nearer upstream")

// errIsolated ends a session with a master that has lost contact with the leader.
var errIsolated = errors.New("the master has lost contact with the leader; trying another one")

// shouldLeaveIsolated reports whether to disconnect from a master whose last contact with the leader was
// ageMillis ago. It never interrupts a catch-up.
func (r *Replica) shouldLeaveIsolated(ageMillis uint32) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.selector.ShouldLeave(time.Duration(ageMillis)*time.Millisecond) && !r.pos.hasStaged()
}

// Upstreams returns the upstream addresses without duplicates: the configured ones, then those from the
// last Welcome, then those in the membership records.
func (r *Replica) Upstreams() []string {
	r.mu.Lock()
	fromWelcome := r.link.masters
	r.mu.Unlock()
	var fromMembership []string
	err := r.base.View(func(tx *store.Tx) error {
		membership, err := r.membership.At(tx)
		if err == nil {
			fromMembership = membership.CandidateAddresses(0, r.cfg.ID.Node)
		}
		return err
	})
	if err != nil {
		r.cfg.Logger.Debug("failed to read upstream addresses from the base", "error", err)
	}
	var out []string
	for _, addr := range slices.Concat(r.cfg.Masters(), fromWelcome, fromMembership) {
		if addr != "" && !slices.Contains(out, addr) {
			out = append(out, addr)
		}
	}
	return out
}

// probeLoop probes the candidates, and ends the session when one is clearly nearer than the current
// upstream.
func (r *Replica) probeLoop(ctx context.Context) error {
	for r.selector.ProbeNext(ctx) {
		r.switchIfNearer(ctx)
	}
	return nil
}

// switchIfNearer ends the session if the selector prefers another upstream. It never interrupts a
// catch-up.
func (r *Replica) switchIfNearer(ctx context.Context) {
	target := func() (s *session, to string) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if s = r.link.session; s != nil && !r.pos.hasStaged() && r.pos.rev > 0 {
			to = r.selector.SwitchTarget()
		}
		return s, to
	}
	s, to := target()
	if to == "" {
		return
	}
	nearer := r.selector.IsNearer(ctx, to, s.addr)
	if current, still := target(); current != s || still == "" || !nearer {
		return
	}
	r.selector.RecordSwitch()
	r.cfg.Logger.Info("switching to a nearer upstream", "from", s.addr, "to", to)
	s.requestClose(errSwitchingUpstream)
}
