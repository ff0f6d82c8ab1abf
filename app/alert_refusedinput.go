package app

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
)

// Limits that keep a flood of refused input from filling memory, the audit log or the review queue. All but the first
// apply to each group of refusals with the same channel, source and code.
const (
	maxRefusalGroups     = 500 // further groups have no source
	refusalAuditBurst    = 100
	refusalAuditInterval = time.Minute
	refusalAlertInterval = 24 * time.Hour
)

type refusalKey struct {
	channel, source string
	code            crm.Code
}

type refusalGroup struct {
	api.ChannelRefusal
	audits, alerts *rate.Limiter
}

type refusalLog struct {
	mu     sync.Mutex // guards the map and its counts
	groups map[refusalKey]*refusalGroup
}

func (l *refusalLog) add(key refusalKey, message string, now time.Time) *refusalGroup {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.groups == nil {
		l.groups = map[refusalKey]*refusalGroup{}
	}
	if l.groups[key] == nil && len(l.groups) >= maxRefusalGroups {
		key.source = ""
	}
	g := l.groups[key]
	if g == nil {
		g = &refusalGroup{api.ChannelRefusal{Channel: key.channel, Source: key.source, Code: key.code},
			rate.NewLimiter(rate.Every(refusalAuditInterval), refusalAuditBurst), rate.NewLimiter(rate.Every(refusalAlertInterval), 1)}
		l.groups[key] = g
	}
	g.Count, g.Message, g.Last = g.Count+1, message, now
	return g
}

// RecordRefusal counts input that a channel has refused. Within limits, it also adds it to the audit log and, if alert is
// set, to the review queue. The audit log gets no message, which may quote the input. It does not wait for the disk.
func (a *App) RecordRefusal(channel, source string, code crm.Code, message string, alert bool) {
	now := a.Now()
	a.metrics.refusals.WithLabelValues(channel).Inc()
	g := a.refusals.add(refusalKey{channel, source, code}, message, now)
	if alert && g.alerts.AllowN(now, 1) {
		text := fmt.Sprintf("node %d refused input for %s %s: %s. "+
			"Run `tradepost channel refusals` at that node for the counts",
			a.cfg.Self, channel, source, message)
		a.RaiseAlert(code, text)
	}
	if a.cfg.Audit == nil || !g.audits.AllowN(now, 1) {
		return
	}
	entry := audit.Entry{
		Time:    now,
		Actor:   ClusterActor,
		Kind:    KindAction,
		Action:  channel + ".refuse",
		Outcome: string(code),
		Reason:  source,
	}
	if err := a.cfg.Audit.Add(entry); err != nil {
		a.cfg.Logger.Warn("failed to log a refusal", "channel", channel, "error", err)
	}
}

// Refusals returns what RecordRefusal has counted, latest first.
func (a *App) Refusals() (out []api.ChannelRefusal) {
	a.refusals.mu.Lock()
	defer a.refusals.mu.Unlock()
	for _, g := range a.refusals.groups {
		out = append(out, g.ChannelRefusal)
	}
	slices.SortFunc(out, func(a, b api.ChannelRefusal) int { return b.Last.Compare(a.Last) })
	return out
}
