package reports

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/store"
)

// KeepWarm loads the report columns that the file at path lists, and then rewrites the list whenever a report
// adds a column, so that reports are fast after a restart. It also loads the columns that reports have deferred.
// The list has entity and field IDs, and no record values. A failure only delays the first report, so it is
// logged. KeepWarm returns nil when ctx ends.
func (s *Service) KeepWarm(ctx context.Context, path string) error {
	log := s.app.Env().Logger
	saved, err := s.preload(ctx, path)
	if err != nil && ctx.Err() == nil {
		log.Warn("failed to preload report columns; reports will load them on demand", "path", path, "error", err)
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.app.Columns().KeysChanged():
		}
		if err := s.load(ctx, s.app.Columns().Deferred()); err != nil && ctx.Err() == nil {
			log.Warn("failed to load report columns in the background; reports will load them on demand", "error", err)
		}
		keys := s.app.Columns().Keys()
		if ctx.Err() != nil || slices.Equal(keys, saved) { // a load that the shutdown interrupted must not shorten the list
			continue
		}
		if err := writeColumnKeys(path, keys); err != nil {
			log.Warn("failed to save the list of report columns; the first report after a restart may be slow", "path", path, "error", err)
			continue
		}
		saved = keys
	}
}

// preload loads the columns that the file at path lists, if it exists, and returns the list.
func (s *Service) preload(ctx context.Context, path string) (keys []store.ColumnKey, err error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(b, &keys)
	}
	if err != nil {
		return nil, err
	}
	return keys, s.load(ctx, keys)
}

func (s *Service) load(ctx context.Context, keys []store.ColumnKey) error {
	if len(keys) == 0 {
		return nil
	}
	// The cache is shared by all callers. Each report applies its caller's permissions when it runs.
	_, err := s.app.TrustedNode(app.System).Read(ctx, app.Local, func(rd *store.Reader) error {
		return s.app.Columns().Preload(ctx, rd, keys)
	})
	return err
}

func writeColumnKeys(path string, keys []store.ColumnKey) error {
	b, err := json.Marshal(keys)
	if err != nil {
		return err
	}
	return atomicfile.Write(path, b, 0o600)
}

// CacheStats returns the statistics of the column cache.
func (s *Service) CacheStats() store.ColumnStats { return s.app.Columns().Stats() }
