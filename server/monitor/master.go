package monitor

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/syncstate"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/master"
)

// siteSampleInterval is how often a master observes the replicas.
const siteSampleInterval = 5 * time.Second

// A Master tracks the sync status and traffic of all replicas, at a master.
type Master struct {
	cfg     Config
	master  *master.Master
	reports *ReportCache
	file    statsFile[savedReport]

	mu       sync.Mutex // protects replicas and its values
	replicas map[crm.NodeID]*observedReplica
}

// An observedReplica is what a master concludes from its own sessions with a replica.
type observedReplica struct {
	site        string
	frozen      bool
	rtt         time.Duration
	session     time.Time // start of the last observed session
	recordsLeft int       // as that session last counted them
	sample      syncstate.Sample
	history     syncstate.History
	status      api.SyncStatus
	alert       stallAlert
}

func (r *observedReplica) observe(m master.Member, now time.Time) {
	s := &r.sample
	s.At, s.Connected = now, m.Session
	r.frozen, r.rtt = m.Frozen != "", 0
	if m.Session {
		r.rtt = m.RTT
		switch left := int64(m.RecordsLeft); {
		case m.Cursor != s.Cursor || s.Records.Left == 0 || m.LagRevs == 0:
			s.Records.Left = left
		case left == 0: // the session has not sent a part yet, or has sent the last one
		case left < s.Records.Left:
			s.Records = syncstate.Queue{Left: left, Done: s.Records.Done + s.Records.Left - left}
		case r.status.State == api.SyncOffline || m.Since.Equal(r.session) && m.RecordsLeft > r.recordsLeft:
			s.Records.Left = left // the backlog has grown; otherwise a new session repeats what was lost
		}
		s.Cursor, s.Behind, s.RTT, r.session, r.recordsLeft = m.Cursor, m.LagRevs > 0, m.RTT, m.Since, m.RecordsLeft
	}
	r.status, r.history = syncstate.Next(r.history, *s)
}

// NewMaster returns a monitor of the replicas of node. It fills reports, which must be empty, with those saved in c.Dir.
func NewMaster(c Config, node *master.Master, reports *ReportCache) *Master {
	m := &Master{cfg: c, master: node, reports: reports, file: newStatsFile[savedReport](c, "health.json")}
	m.replicas = map[crm.NodeID]*observedReplica{}
	m.reports.restore(m.file.load())
	return m
}

// Run observes the replicas until ctx ends.
func (m *Master) Run(ctx context.Context) error {
	var saver sync.WaitGroup
	defer saver.Wait()
	saver.Go(func() { m.file.keepSaved(ctx, m.reports.replicaReports) })
	for concurrency.Sleep(ctx, siteSampleInterval) {
		if err := m.observe(ctx); err != nil {
			m.cfg.Logger.Debug("failed to observe the replicas; will retry", "error", err)
		}
	}
	return nil
}

func (m *Master) observe(ctx context.Context) error {
	members, err := m.master.Members(ctx)
	now := m.cfg.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, member := range members {
		if member.Role != auth.RoleReplica || !member.Active {
			delete(m.replicas, member.Node)
			continue
		}
		r := m.replicas[member.Node]
		if r == nil {
			r = &observedReplica{site: member.Site}
			m.replicas[member.Node] = r
		}
		r.observe(member, now)

		// The replica raises its own alert, but that arrives only if its session works.
		stalled := r.status.Stalled
		if reported := m.reports.Health(member.Node).Sync.Stalled; member.Session && slices.Contains(reported, syncstate.Edits) {
			stalled = []string{syncstate.Edits}
		}
		if r.alert.due(len(stalled) > 0, now) {
			raiseStallAlert(m.cfg, member.Node, member.Site, stalled)
		}
	}
	return err
}

// An Observation is a replica's sync status as a master sees it.
type Observation struct {
	Site   string
	Status api.SyncStatus
	Frozen bool
	RTT    time.Duration // 0 without a session at this master
}

// Observed returns a copy of the last observations. It returns none if m is nil, as at a replica.
func (m *Master) Observed() map[crm.NodeID]Observation {
	if m == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	out := map[crm.NodeID]Observation{}
	for id, r := range m.replicas {
		out[id] = Observation{r.site, r.status, r.frozen, r.rtt}
	}
	return out
}
