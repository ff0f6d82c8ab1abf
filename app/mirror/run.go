package mirror

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// pollInterval is how soon a master notices settings that another master has saved.
	pollInterval = time.Second
	behindAfter  = 5 * time.Second
	// saveInterval limits how often the report is replicated while its state stays the same.
	saveInterval = 30 * time.Second
	// alertAfter is the lag at which a failure is added to the admins' review queue.
	alertAfter = 15 * time.Minute
)

// A report is the progress of the mirror.
type report struct {
	api.MirrorProgress
	Since time.Time `json:"since,omitzero"` // when the lag began; zero if it is too short to be replicated
}

func (r report) lag(now time.Time) time.Duration {
	if r.Since.IsZero() {
		return 0
	}
	return max(now.Sub(r.Since), 0).Round(time.Millisecond)
}

// update describes a committed transaction, whose records were read after start.
func (r *report) update(cp *checkpoint, b *batch, start time.Time) {
	r.Tables, r.TablesLeft, r.RowsCopied, r.Warnings, r.Error = len(b.tables), len(cp.Copying), cp.Rows, cp.Warnings, cp.firstFailure()
	if b.partial {
		r.Warnings = append(r.Warnings, "the service account may export only some records, so totals can be incomplete")
	}
	switch {
	case r.Error != "":
		r.State = api.MirrorFailed
	case b.current:
		r.State, r.SyncedAt, r.Since = api.MirrorFollowing, start, start
	case len(cp.Copying) > 0:
		r.State = api.MirrorCopying
	default:
		r.State = api.MirrorBehind
	}
}

func (w *worker) report() report {
	r := *w.latest.Load()
	if r.State == api.MirrorFollowing && r.lag(w.app.Now()) > behindAfter {
		r.State = api.MirrorBehind
	}
	return r
}

// wait reports whether ctx is still active when it is time to read the settings again.
func (s *Service) wait(ctx context.Context) bool {
	select {
	case <-ctx.Done():
	case <-s.saved:
	case <-time.After(pollInterval):
	}
	return ctx.Err() == nil
}

// Run runs the mirror, if there is one, until ctx ends. It is a [queue.Service].
func (s *Service) Run(ctx context.Context, a *app.App) {
	c := &app.Call{App: a, Caller: app.Caller{Actor: app.ClusterActor, Channel: app.System}, Consistency: app.Local}
	for ctx.Err() == nil {
		cfg, err := readSettings(ctx, c)
		if err == nil && cfg.URL != "" {
			s.supervise(ctx, c, cfg)
		} else if s.wait(ctx) && err != nil {
			a.Env().Logger.Warn("failed to read the settings of the PostgreSQL mirror; will retry", "error", err)
		}
	}
}

// supervise runs a worker and replicates its report, until the settings change.
func (s *Service) supervise(ctx context.Context, c *app.Call, cfg settings) {
	w, first := &worker{app: c.App, cfg: cfg, networks: s.networks, budget: maxBudget / 16}, cfg.saved
	if first.State == api.MirrorFollowing {
		first.State, first.Since = api.MirrorBehind, c.App.Now()
	}
	w.latest.Store(&first)
	s.running.Store(w)
	defer s.running.CompareAndSwap(w, nil)
	var working sync.WaitGroup
	defer working.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	working.Go(func() { w.run(ctx) })
	for s.wait(ctx) {
		current, err := readSettings(ctx, c)
		changed := current.edits != cfg.edits || current.URL == "" // a removal that is repeated after a restore is not counted
		if err != nil || changed || current.denied != cfg.denied || current.unconfirmed != cfg.unconfirmed {
			return
		}
		if err := publish(ctx, c, current, w.report()); err != nil && ctx.Err() == nil && crm.CodeOf(err) != crm.CodeGuard {
			c.App.Env().Logger.Warn("failed to save the status of the PostgreSQL mirror; will retry", "error", err)
		}
	}
}

// publish saves the report for the other masters if it has changed. A mirror that keeps up causes no edits.
func publish(ctx context.Context, c *app.Call, cfg settings, r report) error {
	now := c.App.Now()
	if r.State == api.MirrorFailed && r.lag(now) > alertAfter {
		c.App.AlertFailing("the PostgreSQL mirror has stopped; it may still hold erased data; see its page in Settings")
	}
	if r.State == api.MirrorFollowing {
		r.SyncedAt, r.Since = time.Time{}, time.Time{}
	}
	value, recent := jsonValue(r), now.Sub(cfg.record.Stamp.HLC.Time()) < saveInterval
	if value.Equal(cfg.record.Value(crm.MirrorProgress)) || r.State == cfg.saved.State && recent {
		return nil
	}
	if r.State == api.MirrorFailed {
		c.App.Env().Logger.Warn("failed to update the PostgreSQL mirror; will retry", "error", r.Error)
	}
	return queue.Edit(ctx, c, "mirror.status", func(rd *store.Reader, req *crm.Request) error {
		queue.Update(rd, req, cfg.record, queue.Values{crm.MirrorProgress: value})
		return nil
	})
}

// Metrics returns a collector whose values are 0 unless this master runs the mirror.
func (s *Service) Metrics() prometheus.Collector {
	gauge := func(name, help string, value func(*worker) float64) prometheus.Collector {
		return meter.NewFuncCollector(name, help, func(set meter.ReportFunc) {
			if w := s.running.Load(); w != nil {
				set(value(w))
			} else {
				set(0)
			}
		})
	}
	return meter.NewScrape(
		gauge("mirror_failing", "1 if this master runs the PostgreSQL mirror, and its last attempt failed.",
			func(w *worker) float64 { return meter.BoolValue(w.report().State == api.MirrorFailed) }),
		gauge("mirror_lag_seconds", "Time since the PostgreSQL mirror last had every change; 0 unless this master runs it.",
			func(w *worker) float64 { return w.report().lag(w.app.Now()).Seconds() }))
}
