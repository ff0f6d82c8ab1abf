package nodeclock_test

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/internal/nodeclock"
)

const day = 24 * time.Hour

var start = time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)

// A machine has a system clock that is ahead of the true time by skew.
type machine struct {
	*nodeclock.Clock
	now  time.Time
	skew time.Duration
}

func newMachine() *machine {
	m := &machine{now: start}
	m.boot(nodeclock.State{Floor: start})
	return m
}

func (m *machine) boot(saved nodeclock.State) {
	m.Clock = nodeclock.New(saved, func() time.Time { return m.now.Add(m.skew) }, func() time.Time { return m.now })
}

func (m *machine) restart(downtime, skew time.Duration) {
	saved := m.State()
	m.now, m.skew = m.now.Add(downtime), skew
	m.boot(saved)
}

func (m *machine) want(t *testing.T, step string, ahead time.Duration, estimated bool) {
	t.Helper()
	if s := m.State(); s.Time.Sub(m.now) != ahead || s.Estimated() != estimated {
		t.Errorf("%s, skew %v: ahead by %v, estimated %t; want %v, %t", step, m.skew, s.Time.Sub(m.now), s.Estimated(), ahead, estimated)
	}
}

func TestClock_IgnoresImplausibleSystemClock(t *testing.T) {
	for _, skew := range []time.Duration{time.Unix(-1, 0).Sub(start), -7 * 365 * day, -5 * day, 100 * day, 20 * 365 * day} {
		m := newMachine()
		m.now, m.skew = m.now.Add(time.Minute), skew
		m.want(t, "jump", 0, true)
		m.skew = 0
		m.want(t, "jump corrected", 0, false)

		m.restart(time.Hour, skew)
		m.now = m.now.Add(30 * day)
		m.want(t, "boot", -time.Hour, true)
		m.restart(day, skew)
		m.want(t, "second boot", -time.Hour, true)
		if m.Confirm(m.now) || m.Corroborate(m.now.Add(skew)) || m.Observe(-60*day, 0) || !m.Observe(time.Hour, 0) {
			t.Errorf("skew %v: want only the plausible time of another node to be accepted", skew)
		}
		m.want(t, "contact", 0, true)
		m.now, m.skew = m.now.Add(time.Hour), 0
		m.want(t, "boot corrected", 0, false)
		if d := m.PlausibleFor(); d != time.Hour {
			t.Errorf("skew %v: plausible for %v, want an hour", skew, d)
		}
	}
}

func TestClock_FollowsSmallErrorAndItsCorrection(t *testing.T) {
	m := newMachine()
	m.restart(day, 3*day)
	m.now = m.now.Add(30 * day)
	m.Observe(-3*day, 0)
	m.want(t, "boot", 3*day, false)
	m.skew = 0
	m.want(t, "corrected", 0, false)
}

func TestClock_LongDowntimeNeedsConfirmation(t *testing.T) {
	for name, confirm := range map[string]func(*machine){
		"by a user": func(m *machine) { m.Confirm(m.now.Add(time.Minute)) },
		"by a node": func(m *machine) { m.Observe(540*day, 0) },
	} {
		m := newMachine()
		m.restart(540*day, 0)
		m.want(t, "boot", -540*day, true)
		confirm(m)
		m.want(t, name, 0, false)
	}
}

func TestClock_CorrectionUndoesFalseTimeOfAnotherNode(t *testing.T) {
	m := newMachine()
	m.Observe(200*day, 0)
	m.want(t, "plausible clock", 0, false)
	m.restart(0, -7*365*day)
	m.Observe(200*day, 0)
	m.skew = 0
	m.want(t, "corrected", 0, false)
	if got := m.State().SetBack; got != 200*day {
		t.Errorf("set back by %v, want 200 days", got)
	}
}

func TestClock_RewindIsLimited(t *testing.T) {
	m := newMachine()
	m.now = m.now.Add(day)
	for range 100 {
		m.Rewind(m.Now().Add(-time.Minute))
	}
	m.want(t, "uptime", 0, false)
	for range 10 {
		m.restart(day, 0)
		m.Rewind(m.Now().Add(-day))
	}
	m.want(t, "downtime", -nodeclock.MaxStep, true)
}
