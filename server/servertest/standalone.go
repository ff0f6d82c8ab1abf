package servertest

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

// A Standalone is a single master with a mail server. It may connect to servers on the loopback interface, and its
// clock moves only with [Standalone.Advance].
type Standalone struct {
	*Node
	Mail *smtpsink.Sink

	elapsed atomic.Int64 // nanoseconds
}

// NewStandalone starts a Standalone in real time, and makes the test parallel.
func NewStandalone(t *testing.T) *Standalone {
	t.Helper()
	t.Parallel()
	m, start := &Standalone{Mail: smtpsink.New(t, nil, false, nil)}, time.Now()
	m.Node = NewMaster(t, func(s *config.Settings, env *config.Env) {
		s.EgressAllow = []string{"127.0.0.1"}
		env.Now = func() time.Time { return start.Add(time.Duration(m.elapsed.Load())) }
	})
	m.SetMailServer(t, m.Mail.Addr, "crm@example.com")
	return m
}

// Advance moves the clock forward, and creates an account so that the job queue notices at once.
func (m *Standalone) Advance(t testing.TB, d time.Duration) {
	t.Helper()
	m.elapsed.Add(int64(d))
	m.Create(t, "account", api.Fields{"name": "Acme"})
}
