package integrity

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

const (
	// scrubEntriesPerStep is the number of entries that one step verifies. That takes about a millisecond.
	scrubEntriesPerStep = 1000
	// estimatedEntryBytes is the approximate size of an entry. It is used to estimate the number of steps in
	// the first round.
	estimatedEntryBytes = 128
	// A step is postponed while the store's commit rate is at least busyCommitsPerSecond, but for no longer
	// than maxScrubDelay.
	busyCommitsPerSecond = 50
	maxScrubDelay        = time.Hour
	// maxScrubBytesPerSecond allows a round over 2.6 TiB in a day. Smaller files are read more slowly.
	maxScrubBytesPerSecond = 32 << 20
	// scrubSaveInterval is how often the position in the current round is saved.
	scrubSaveInterval = 5 * time.Minute
)

// A scrubber verifies one file in repeated rounds, so that corruption is found before the data is needed.
// It spreads each round over many small steps.
type scrubber struct {
	fileName          string
	step              ScrubStep
	stats             func() store.Stats // returns the file's statistics
	roundDuration     time.Duration      // target duration of a round
	maxBytesPerSecond int64              // read rate limit
	positionFile      string             // file that preserves the position in a round across restarts
	log               *slog.Logger
	roundEndGauge     prometheus.Gauge // when the last round ended
}

// Run scrubs until ctx ends. A failed step is retried after the usual pause.
func (s *scrubber) Run(ctx context.Context) error {
	position, err := os.ReadFile(s.positionFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.log.Warn("failed to read the scrub position; starting a new round", "file", s.fileName, "error", err)
	}
	savedAt, findings, stepsPerRound, stepsTaken := time.Now(), 0, 0, 0
	// initialize to the start time, so that a first round that never finishes shows up as an old timestamp
	s.roundEndGauge.Set(float64(savedAt.Unix()))
	ranFromStart := len(position) == 0 // this process has run the round from its start
	for s.wait(ctx, s.stepInterval(stepsPerRound)) {
		next, n, err := s.step(ctx, position, scrubEntriesPerStep)
		if err != nil {
			if ctx.Err() == nil {
				s.log.Warn("scrub step failed", "file", s.fileName, "error", err)
			}
			continue
		}
		position, findings, stepsTaken = next, findings+n, stepsTaken+1
		if len(position) == 0 {
			if ranFromStart {
				stepsPerRound = stepsTaken
			}
			s.roundEndGauge.Set(float64(time.Now().Unix()))
			s.log.Info("scrub round completed", "file", s.fileName, "findings", findings, "steps", stepsTaken)
			findings, stepsTaken, ranFromStart = 0, 0, true
		}
		if len(position) == 0 || time.Since(savedAt) > scrubSaveInterval {
			savedAt = time.Now()
			s.savePosition(position)
		}
	}
	s.savePosition(position)
	return nil
}

// stepInterval returns the time between steps. If stepsPerRound is 0, it is estimated from the file size.
func (s *scrubber) stepInterval(stepsPerRound int) time.Duration {
	size := s.stats().Bytes
	if stepsPerRound == 0 {
		stepsPerRound = int(size / (scrubEntriesPerStep * estimatedEntryBytes))
	}
	stepsPerRound = max(stepsPerRound, 1)
	bytesPerStep := float64(size) / float64(stepsPerRound)
	minPause := time.Duration(bytesPerStep / float64(s.maxBytesPerSecond) * float64(time.Second))
	return max(s.roundDuration/time.Duration(stepsPerRound), minPause)
}

// wait sleeps for pause, and then until the store is no longer busy, for at most maxScrubDelay. It returns
// false when ctx ends.
func (s *scrubber) wait(ctx context.Context, pause time.Duration) bool {
	const sampleInterval = time.Second
	start := time.Now()
	if !concurrency.Sleep(ctx, pause-sampleInterval) {
		return false
	}
	for {
		before := s.stats().Commits
		if !concurrency.Sleep(ctx, sampleInterval) {
			return false
		}
		if s.stats().Commits-before < busyCommitsPerSecond || time.Since(start) > pause+maxScrubDelay {
			return true
		}
	}
}

// savePosition saves the position in the round. If it is lost, some work is repeated.
func (s *scrubber) savePosition(position []byte) {
	err := os.WriteFile(s.positionFile, position, 0o600)
	if len(position) == 0 {
		err = os.Remove(s.positionFile)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.log.Warn("failed to save the scrub position", "file", s.fileName, "error", err)
	}
}

// A ScrubStep verifies up to budget entries of a database from a position, which is empty at the start of a round. It
// returns the next position, which is empty at the end, and the number of findings.
type ScrubStep func(ctx context.Context, from []byte, budget int) (next []byte, findings int, err error)

// Scrubbers creates the loops that verify a node's files in repeated rounds. Each runs until its context ends.
type Scrubbers struct {
	settings config.Settings
	round    time.Duration
	log      *slog.Logger
	roundEnd *prometheus.GaugeVec
}

// NewScrubbers registers the scrubbers' metric. round is the duration of a round; 0 means a day.
func NewScrubbers(s config.Settings, round time.Duration, registry prometheus.Registerer, log *slog.Logger) *Scrubbers {
	roundEnd := meter.Gauges("scrub_round_timestamp_seconds",
		"Unix time when the last scrub round completed, or when scrubbing started if none has.", "db")
	registry.MustRegister(roundEnd)
	return &Scrubbers{s, cmp.Or(round, 24*time.Hour), log, roundEnd}
}

// Database returns the loop for a database. name labels its metric and names its position file.
func (s *Scrubbers) Database(name string, step ScrubStep, stats func() store.Stats) func(context.Context) error {
	db := s.newScrubber(name)
	db.step, db.stats = step, stats
	return db.Run
}

// Blobs returns the loop for file content.
func (s *Scrubbers) Blobs(blobs *blobsync.Replicator) func(context.Context) error {
	return blobScrubber{s.newScrubber(datadir.BlobsDir), blobs}.Run
}

func (s *Scrubbers) newScrubber(name string) *scrubber {
	return &scrubber{
		fileName:          name,
		roundDuration:     s.round,
		maxBytesPerSecond: maxScrubBytesPerSecond,
		positionFile:      s.settings.DataPath(name + ".scrub"),
		log:               s.log,
		roundEndGauge:     s.roundEnd.WithLabelValues(name),
	}
}
