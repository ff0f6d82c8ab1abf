package mirror

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/crashloop"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// followInterval is the pause between transactions while the mirror is current.
	followInterval = 200 * time.Millisecond
	// idleInterval is the longest pause. An idle mirror must notice changes to the database, and keep it; see takeoverDelay.
	idleInterval  = 2 * time.Second
	maxRetryDelay = 5 * time.Second
	stepTimeout   = 10 * time.Minute

	// The size of a transaction, in bytes, shrinks after a failure or a slow step, so that a bad link still makes progress.
	minBudget = 2 * statementBytes
	maxBudget = 4 << 20
	slowStep  = 10 * time.Second
)

// A worker runs the mirror with one version of the settings. It keeps no position: each step starts from the checkpoint.
type worker struct {
	app      *app.App
	cfg      settings
	networks []netip.Prefix
	latest   atomic.Pointer[report]

	db     *database // nil while disconnected
	budget int
	buf    []byte
	rev    crm.Rev // of the last step
}

func (w *worker) run(ctx context.Context) {
	defer w.disconnect()
	work := crashloop.Work{Name: "the PostgreSQL mirror", Version: fmt.Sprint(w.cfg.edits), Routine: true,
		Resume: "save its settings again, or run `tradepost export mirror set`"}
	for retryDelay := followInterval; ; {
		start, r, more := w.app.Now(), *w.latest.Load(), false
		err := w.app.Env().Background.Do(ctx, work, func(ctx context.Context) (err error) {
			ctx, cancel := context.WithTimeout(ctx, stepTimeout)
			defer cancel()
			more, err = w.step(ctx, &r)
			return err
		})
		pause := followInterval
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			w.disconnect()
			r.State, r.Error = api.MirrorFailed, app.ErrorOf(explain(err)).Message
			pause, retryDelay, w.budget = retryDelay, min(2*retryDelay, maxRetryDelay), max(w.budget/4, minBudget)
		case w.app.Now().Sub(start) > slowStep:
			retryDelay, w.budget = followInterval, max(w.budget/2, minBudget)
		default:
			retryDelay, w.budget = followInterval, min(2*w.budget, maxBudget)
		}
		if w.latest.Store(&r); !more && !sleep(ctx, pause) {
			return
		}
	}
}

// sleep reports whether ctx is still active after d.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

func (w *worker) disconnect() {
	if w.db != nil {
		w.db.close()
	}
	w.db, w.buf = nil, nil
}

func (w *worker) actor() string { return "service_account:" + w.cfg.ServiceAccount }

// read calls fn with what the service account may read. fn must not use the network.
func (w *worker) read(ctx context.Context, fn func(*store.Reader, position) error) error {
	f, err := w.app.Read(ctx, app.Caller{Actor: w.actor(), Channel: app.System}, app.Local, func(rd *store.Reader) error {
		lineage, lineageErr := rd.Lineage()
		end, err := rd.Events().End()
		if err = cmp.Or(lineageErr, err); err != nil {
			return err
		}
		return fn(rd, position{timelinesOf(lineage), end, w.cfg.edits, w.cfg.unconfirmed})
	})
	if err == nil && !f.Connected {
		return &crm.Error{Code: crm.CodeUnavailable, Message: "this master has no contact with a leader"}
	}
	return err
}

// step commits at most one transaction and updates r. It reports whether there is more to do.
func (w *worker) step(ctx context.Context, r *report) (more bool, err error) {
	start, at := w.app.Now(), position{}
	if err := w.read(ctx, func(_ *store.Reader, p position) error { at = p; return nil }); err != nil {
		return false, err
	}
	if r.State == api.MirrorFollowing && at.end.Rev == w.rev && start.Sub(r.SyncedAt).Abs() < idleInterval {
		r.Since, w.buf = start, nil
		return false, nil
	}
	if w.db == nil {
		password, err := w.cfg.password(w.app)
		if err != nil {
			return false, err
		}
		if w.db, err = open(ctx, w.cfg.Mirror, password, w.networks, w.cfg.lineage); err != nil {
			return false, err
		}
	}
	var s databaseState
	b := batch{layout: layout{digest: digest()}, buf: w.buf[:0]}
	err = w.db.transact(ctx, func() error {
		if err := w.db.lock(ctx, at); err != nil {
			return err
		}
		if s, err = w.db.load(ctx); err != nil {
			return err
		}
		if err := w.write(ctx, &s, &b); err != nil {
			return err
		}
		return w.db.save(ctx, stateTable, s.checkpoint)
	})
	if err != nil {
		return false, err
	}
	w.rev, w.buf = s.Rev, b.buf
	if b.current && len(b.tables) == 0 && len(s.Failed) == 0 {
		r.Tables, r.TablesLeft, r.Warnings = 0, 0, nil
		reason := cmp.Or(w.cfg.denied, "the service account may export nothing; give its role the read and export permissions")
		return false, app.Invalid("service_account", "%s", reason)
	}
	r.update(&s.checkpoint, &b, start)
	return !b.current, nil
}

// write migrates tables if any are outdated, and otherwise fills b and writes its rows.
func (w *worker) write(ctx context.Context, s *databaseState, b *batch) error {
	var outdated bool
	s.retry(s.now, s.Edits != w.cfg.edits)
	err := w.read(ctx, func(rd *store.Reader, p position) error {
		v, err := store.NewExportView(rd)
		if err = cmp.Or(err, s.advance(p, s.idle)); err == nil && w.cfg.denied == "" {
			b.layout, err = readLayout(v, p)
		}
		if outdated = s.Layout != b.digest || s.Catalog != s.catalog; err != nil || outdated {
			return err
		}
		return b.read(v, &s.checkpoint, w.budget)
	})
	if err != nil {
		return err
	}
	if outdated { // many tables in one transaction could exceed the server's limit on locks
		return migrate(ctx, w.db, s, b.layout, min(w.budget/minBudget, 64))
	}
	for _, c := range b.changes {
		if log := w.app.Env().Audit; log != nil && c.ids == nil && len(c.rows) > 0 {
			entry := audit.Entry{Time: w.app.Now(), Actor: w.actor(), Kind: app.KindExport, Action: "mirror.copy",
				Route: string(app.System), Entity: c.table.name, Rows: len(c.rows)}
			if err := log.Add(entry); err != nil {
				return err
			}
		}
		if err := s.apply(ctx, w.db, c); err != nil {
			return err
		}
	}
	return nil
}
