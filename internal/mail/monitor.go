package mail

import (
	"cmp"
	"sync"
	"time"
)

// A Monitor remembers how the SMTP accounts that a node uses have answered. The zero value is ready for concurrent use.
type Monitor struct {
	mu       sync.Mutex
	accounts map[string]*account
}

type account struct {
	Outage
	reservedUntil time.Time
}

// An Outage is a series of attempts in which a server accepted no email.
type Outage struct {
	Since, Last time.Time
	Attempts    int
	Err         error // of the last attempt; nil: there is no outage
}

func (m *Monitor) with(name string, fn func(*account)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.accounts == nil {
		m.accounts = map[string]*account{}
	}
	if m.accounts[name] == nil {
		m.accounts[name] = new(account)
	}
	fn(m.accounts[name])
}

// Observe records the result of [Conn.Send], or an error of [Dial].
func (m *Monitor) Observe(name string, now time.Time, err error) {
	m.with(name, func(a *account) {
		switch OutcomeOf(err) {
		case NotSent, RateLimited:
			a.Outage = Outage{cmp.Or(a.Since, now), now, a.Attempts + 1, err}
		default:
			a.Outage = Outage{}
		}
	})
}

// Outage returns the current outage of an account.
func (m *Monitor) Outage(name string) (o Outage) {
	m.with(name, func(a *account) { o = a.Outage })
	return o
}

// Reserve asks bulk senders not to use an account before a time.
func (m *Monitor) Reserve(name string, until time.Time) {
	m.with(name, func(a *account) {
		if until.After(a.reservedUntil) {
			a.reservedUntil = until
		}
	})
}

// ReservedUntil returns the latest time that was given to Reserve.
func (m *Monitor) ReservedUntil(name string) (until time.Time) {
	m.with(name, func(a *account) { until = a.reservedUntil })
	return until
}
