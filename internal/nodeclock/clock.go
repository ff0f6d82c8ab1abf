// Package nodeclock gives a node a time that survives a wrong system clock. See docs/internals/design/0076-wrong-clocks.md.
package nodeclock

import (
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

const (
	// MaxStep is the largest change of the system clock, and so the longest downtime, that needs no confirmation.
	MaxStep = 7 * 24 * time.Hour
	// maxCorroborated is the longest downtime that a less trusted source can confirm.
	maxCorroborated = 90 * 24 * time.Hour
	// floorTolerance is how far the system clock may be behind State.Floor.
	floorTolerance = time.Hour
)

// State is what a Clock keeps across a restart.
type State struct {
	Time        time.Time `json:"time"`                  // the node's time; zero before the first start
	System      time.Time `json:"system"`                // the system clock at Time
	Floor       time.Time `json:"floor"`                 // the last confirmed time, plus the time spent running since
	EstimatedAt time.Time `json:"estimated_at,omitzero"` // when Time was last an estimate

	// Overridden means that a master or a user has set Time. The system clock is then ignored until it is changed.
	Overridden bool `json:"overridden,omitempty"`
	// Rewound is how far [Clock.Rewind] has moved Time since it last came from the system clock or a master.
	Rewound time.Duration `json:"rewound_ns,omitempty"`
	// SetBack is the sum of the steps by which Time has gone back since the saved state, if larger than [crm.MaxClockError].
	// A step across an unknown downtime counts as the most that Time can have been ahead.
	SetBack time.Duration `json:"-"`

	downtimeUnknown bool // Time still continues from the saved state
}

func (s *State) setTime(t time.Time) {
	if step := wallSub(s.Time, t); step > crm.MaxClockError {
		if s.downtimeUnknown {
			step = max(step, wallSub(s.Time, s.Floor))
		}
		s.SetBack += step
	}
	s.Time, s.downtimeUnknown = t, false
	if s.Overridden = s.Estimated(); !s.Overridden {
		s.Rewound = 0
	}
}

// Estimated reports whether the system clock is implausible or overridden, so that Time is an estimate.
func (s State) Estimated() bool { return wallSub(s.Time, s.System) != 0 }

// Uncertain reports whether Time is an estimate that no master or user has set. It can be behind by any downtime.
func (s State) Uncertain() bool { return s.Estimated() && !s.Overridden }

// Latest returns the later of the node's time and the system clock. Use it for a limit that must hold if either is right.
func (s State) Latest() time.Time { return later(s.Time, s.System) }

// A Clock follows the system clock while that is plausible. Otherwise it continues from its last time, until the system
// clock is corrected or confirmed. It is safe for concurrent use.
type Clock struct {
	system, monotonic func() time.Time
	adjusted          chan struct{}

	mu     sync.Mutex // protects the fields below
	state  State
	readAt time.Time // by monotonic
}

// New returns a clock that continues from saved. monotonic measures elapsed time; if it is nil, system does.
func New(saved State, system, monotonic func() time.Time) *Clock {
	c := &Clock{system: system, monotonic: monotonic, state: saved, adjusted: make(chan struct{}, 1)}
	c.state.downtimeUnknown = true
	c.state.System, c.readAt = c.readSources()
	downtime := wallSub(c.state.System, saved.System)
	if saved.Time.IsZero() {
		c.state.Time = later(c.state.System, saved.Floor)
	} else if saved.Estimated() && downtime > 0 && downtime <= MaxStep { // a wrong clock still measures the downtime
		c.state.Time = saved.Time.Add(downtime)
	} else if downtime != 0 {
		c.state.Overridden = false
	}
	return c
}

func (c *Clock) readSources() (system, monotonic time.Time) {
	if system = c.system(); c.monotonic == nil {
		return system, system
	}
	return system, c.monotonic()
}

// advance brings the state up to date. The caller must hold mu.
func (c *Clock) advance() *State {
	system, readAt := c.readSources()
	s, elapsed := &c.state, readAt.Sub(c.readAt)
	if step := wallSub(system, s.System) - elapsed; step.Abs() > crm.MaxClockError {
		s.Overridden = false
	}
	c.readAt, s.System, s.Time, s.Floor = readAt, system, s.Time.Add(elapsed), s.Floor.Add(elapsed)
	if !s.Overridden && wallSub(s.Floor, system) <= floorTolerance && wallSub(system, s.Time) <= MaxStep {
		s.setTime(s.System)
		s.Floor = later(s.Floor, system.Add(-MaxStep))
	} else {
		s.Time, s.EstimatedAt = s.Time.In(system.Location()), s.Time
	}
	return s
}

// adjust applies f to the current state, and returns its result.
func (c *Clock) adjust(f func(*State) bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := *c.advance()
	ok := f(&c.state)
	if wallSub(c.state.Time, before.Time) != 0 {
		select {
		case c.adjusted <- struct{}{}:
		default:
		}
	}
	return ok
}

// Adjusted signals to one receiver that a user or another node has changed the time, so that the state should be saved.
func (c *Clock) Adjusted() <-chan struct{} { return c.adjusted }

// State returns the current state.
func (c *Clock) State() State {
	c.mu.Lock()
	defer c.mu.Unlock()
	return *c.advance()
}

// Now returns the node's time.
func (c *Clock) Now() time.Time { return c.State().Time }

// Latest returns [State.Latest] of the current state.
func (c *Clock) Latest() time.Time { return c.State().Latest() }

// Confirm accepts the system clock if it is within [crm.MaxClockError] of t, the time by an independent source. It
// reports whether it did.
func (c *Clock) Confirm(t time.Time) bool {
	return c.adjust(func(s *State) bool { return s.confirm(t) })
}

// Set takes the time t from a master. It confirms the system clock if that agrees, and otherwise overrides it.
func (c *Clock) Set(t time.Time) {
	c.adjust(func(s *State) bool {
		s.set(t)
		s.Rewound = 0
		return true
	})
}

// Forward moves an estimate forward to t, the time on a user's device, and reports whether it did. A manager can move it
// by up to 90 days. Any other user can move it by up to [MaxStep], unless it is overridden already.
func (c *Clock) Forward(t time.Time, byManager bool) bool {
	return c.adjust(func(s *State) bool {
		step := wallSub(t, s.Time)
		allowed := byManager && step <= maxCorroborated || !s.Overridden && step <= MaxStep
		if !allowed || !s.Estimated() || step < -crm.MaxClockError {
			return false
		}
		s.set(later(t, s.Time))
		return true
	})
}

// Rewind moves the time back to t, the time on a manager's device, and reports whether it did. It removes only time that
// the node did not measure: it stops at the floor, and at [MaxStep] in total.
func (c *Clock) Rewind(t time.Time) bool {
	return c.adjust(func(s *State) bool {
		to := later(t, s.Floor).Round(0)
		step := wallSub(s.Time, to)
		if step <= 0 || step > MaxStep-s.Rewound || wallSub(to, t) > crm.MaxClockError {
			return false
		}
		s.Rewound += step
		s.setTime(to)
		return true
	})
}

func (s *State) set(t time.Time) {
	if t = t.Round(0); s.confirm(t) {
		return
	}
	s.setTime(t)
	if s.Floor.After(t) { // the floor never rises, so that correcting the system clock undoes a wrong t
		s.Floor = t
	}
}

// Corroborate is like Confirm for a less trusted source. It accepts only a system clock that is up to 90 days after the
// estimate, as after a holiday: two computers with flat batteries agree on 1970.
func (c *Clock) Corroborate(t time.Time) (changed bool) {
	return c.adjust(func(s *State) bool {
		downtime := wallSub(s.System, s.Time)
		return downtime > 0 && downtime <= maxCorroborated && s.confirm(t)
	})
}

func (s *State) confirm(t time.Time) bool {
	agrees := wallSub(t, s.System).Abs() <= crm.MaxClockError
	if agrees && s.Estimated() {
		s.EstimatedAt = s.System
	}
	if agrees {
		s.setTime(s.System)
		s.Floor = s.System
	}
	return agrees
}

// Observe takes a measurement of how far another node's time is ahead of this node's. That time confirms the system
// clock or advances an estimate, but never replaces a plausible system clock. Observe reports whether the time changed.
func (c *Clock) Observe(offset, rtt time.Duration) (changed bool) {
	return c.adjust(func(s *State) bool {
		estimated, t := s.Estimated(), s.Time.Round(0).Add(offset)
		if s.confirm(t) {
			return estimated
		}
		if changed = estimated && offset > rtt+time.Second; changed {
			s.Time = t
		}
		return changed
	})
}

// PlausibleFor returns the time since the system clock last appeared to be wrong, or the largest duration.
func (c *Clock) PlausibleFor() time.Duration {
	s := c.State()
	return wallSub(s.Time, s.EstimatedAt)
}

// wallSub returns a-b without the monotonic readings, which hide a change of the clock.
func wallSub(a, b time.Time) time.Duration { return a.Round(0).Sub(b.Round(0)) }

func later(a, b time.Time) time.Time {
	if b.Round(0).After(a) {
		return b
	}
	return a
}
