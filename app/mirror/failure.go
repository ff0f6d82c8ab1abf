package mirror

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
)

// maxTablePause limits the time between attempts at a table that keeps failing. Each attempt copies it again.
const maxTablePause = 5 * time.Minute

// A failure is an error in one table, such as a row that violates the company's index. The table then gets only
// deletions until the next attempt, and the other tables continue.
type failure struct {
	Message string    `json:"message"`
	Since   time.Time `json:"since"`
	RetryAt time.Time `json:"retry_at"` // zero during an attempt
	Foreign bool      `json:"foreign"`  // the table is not the mirror's, so it gets no deletions either
}

func (cp *checkpoint) paused(table string) bool { return !cp.Failed[table].RetryAt.IsZero() }

func (cp *checkpoint) fail(table string, cause error, foreign bool, now time.Time) {
	f, known := cp.Failed[table]
	if !known {
		f.Since = now
	}
	f.Message, f.Foreign = table+": "+app.ErrorOf(explain(cause)).Message, foreign
	f.RetryAt = now.Add(min(max(now.Sub(f.Since), maxRetryDelay), maxTablePause))
	if cp.Failed == nil {
		cp.Failed = map[string]failure{}
	}
	cp.Failed[table] = f
}

// retry schedules a migration and a copy of the failed tables that are due, or of all. It forgets the failures of those
// whose copy has finished.
func (cp *checkpoint) retry(now time.Time, all bool) {
	for name, f := range cp.Failed {
		if _, copying := cp.Copying[name]; !cp.paused(name) && !copying {
			delete(cp.Failed, name)
		} else if cp.paused(name) && (all || now.After(f.RetryAt)) {
			f.RetryAt = time.Time{}
			cp.Failed[name], cp.Layout = f, ""
			cp.startCopy(name)
		}
	}
}

// firstFailure returns the message of a failed table, or "".
func (cp *checkpoint) firstFailure() string {
	if len(cp.Failed) == 0 {
		return ""
	}
	return cp.Failed[slices.Min(slices.Collect(maps.Keys(cp.Failed)))].Message
}

// isolate runs the statements for one table. If they fail but the transaction can continue, it undoes them, records the
// failure and returns nil.
func (s *databaseState) isolate(ctx context.Context, db *database, table string, fn func() error) error {
	if err := db.exec(ctx, "SAVEPOINT before_table"); err != nil {
		return err
	}
	err := fn()
	if err == nil || db.exec(ctx, "ROLLBACK TO before_table") != nil {
		return err
	}
	if !s.paused(table) {
		s.fail(table, err, false, s.now)
	}
	return nil
}

// apply writes a change, or only its deletions and erasures if the table has failed.
func (s *databaseState) apply(ctx context.Context, db *database, c *change) (err error) {
	name := c.table.name
	if !s.paused(name) {
		err = s.isolate(ctx, db, name, func() error { return db.apply(ctx, c) })
	}
	if err != nil || !s.paused(name) || s.Failed[name].Foreign || c.removed == nil {
		return err
	}
	return s.isolate(ctx, db, name, func() error { return db.apply(ctx, &change{table: c.table, ids: c.removed}) })
}
