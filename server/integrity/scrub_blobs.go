package integrity

import (
	"bytes"
	"context"
	"os"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// A blobScrubber verifies all file content in repeated rounds. It uses the settings, the position file and the gauge of
// a scrubber, but its steps are whole blobs.
type blobScrubber struct {
	*scrubber
	blobs *blobsync.Replicator
}

// Run scrubs until ctx ends.
func (s blobScrubber) Run(ctx context.Context) error {
	s.roundEndGauge.SetToCurrentTime()
	for {
		next := time.Now().Add(s.roundDuration)
		if err := s.round(ctx); err == nil {
			s.roundEndGauge.SetToCurrentTime()
		} else if ctx.Err() == nil {
			s.log.Warn("scrub step failed", "file", s.fileName, "error", err)
			next = time.Now().Add(scrubSaveInterval)
		}
		if !concurrency.Sleep(ctx, time.Until(next)) || ctx.Err() != nil {
			return nil
		}
	}
}

// round verifies the blobs after the saved position, in the order of their owners.
func (s blobScrubber) round(ctx context.Context) error {
	position, _ := os.ReadFile(s.positionFile) // without it, some work is repeated
	var left []blob.ID
	total := 0
	for info, err := range s.blobs.Store().List(ctx) {
		if err != nil {
			return err
		}
		if total++; bytes.Compare(info.ID.Owner[:], position) > 0 {
			left = append(left, info.ID)
		}
	}
	slices.SortFunc(left, func(a, b blob.ID) int { return bytes.Compare(a.Owner[:], b.Owner[:]) })
	var read int64
	for _, id := range left {
		readTime := time.Duration(float64(read) / float64(s.maxBytesPerSecond) * float64(time.Second))
		if !concurrency.Sleep(ctx, max(s.roundDuration/time.Duration(total+1), readTime)) {
			return ctx.Err()
		}
		var err error
		read, err = s.verify(ctx, id)
		s.savePosition(id.Owner[:])                      // also after a failure, so that one unreadable blob does not hold up the others
		if err != nil && !blob.IsMissingOrCorrupt(err) { // the replicator reports and replaces those
			return err
		}
	}
	s.savePosition(nil)
	return nil
}

// verify returns the bytes read. In a bucket it checks only the size, because providers charge for downloads.
func (s blobScrubber) verify(ctx context.Context, id blob.ID) (int64, error) {
	if _, ok := s.blobs.Store().(blobsync.SharedStore); ok {
		_, err := s.blobs.Has(ctx, id)
		return 0, err
	}
	return id.Size, s.blobs.Verify(ctx, id)
}
