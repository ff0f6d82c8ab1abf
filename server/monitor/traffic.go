package monitor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/traffic"
)

const (
	// trafficDays is the number of days that a trafficLog keeps. It covers a billing month.
	trafficDays = 31
	// statsSaveInterval is the time between saves of a statsFile, and so the most that a crash loses.
	statsSaveInterval = 5 * time.Minute
)

// A trafficLog holds a replica's traffic with other nodes by day. It is safe for concurrent use.
type trafficLog struct {
	*traffic.Counter

	mu             sync.Mutex       // protects the fields below
	days           []api.TrafficDay // oldest first
	received, sent int64            // the part of the Counter that is in days
}

// update adds the traffic since the last call to the day of now, and returns the days, oldest first.
func (l *trafficLog) update(now time.Time) []api.TrafficDay {
	l.mu.Lock()
	defer l.mu.Unlock()
	date := now.UTC().Format(time.DateOnly)
	i, found := slices.BinarySearchFunc(l.days, date, func(d api.TrafficDay, date string) int { return cmp.Compare(d.Date, date) })
	if !found {
		l.days = slices.Insert(l.days, i, api.TrafficDay{Date: date})
	}
	received, sent := l.Total()
	l.days[i].Received += received - l.received
	l.days[i].Sent += sent - l.sent
	l.received, l.sent, l.days = received, sent, l.days[max(0, len(l.days)-trafficDays):]
	return slices.Clone(l.days)
}

// A statsFile keeps statistics across restarts, as a JSON array. A node works without them, so errors are only logged.
type statsFile[T any] struct {
	path string
	log  *slog.Logger
}

func newStatsFile[T any](c Config, name string) statsFile[T] {
	return statsFile[T]{filepath.Join(c.Dir, name), c.Logger}
}

func (f statsFile[T]) load() (items []T) {
	b, err := os.ReadFile(f.path)
	if err == nil {
		err = json.Unmarshal(b, &items)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.log.Warn("cannot read saved statistics; starting without them", "file", f.path, "error", err)
		return nil
	}
	return items
}

// keepSaved saves the current items, if there are any, every statsSaveInterval and when ctx ends.
func (f statsFile[T]) keepSaved(ctx context.Context, current func() []T) {
	for running := true; running; {
		running = concurrency.Sleep(ctx, statsSaveInterval)
		f.save(current())
	}
}

func (f statsFile[T]) save(items []T) {
	if len(items) == 0 {
		return
	}
	b, err := json.Marshal(items)
	if err == nil {
		err = atomicfile.Write(f.path, b, 0o600)
	}
	if err != nil {
		f.log.Warn("failed to save statistics", "file", f.path, "error", err)
	}
}
